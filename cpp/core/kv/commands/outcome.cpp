#include "core/kv/commands/outcome.hpp"

#include "base/byte_reader.hpp"
#include "base/try.hpp"

namespace paxledger::kv {
namespace {

constexpr unsigned kOkWithLease = 15;
constexpr unsigned kHasUser = 16;
constexpr unsigned kHasStep = 32;
constexpr unsigned kHasChanges = 64;
constexpr unsigned kIsRepeated = 128;
constexpr char kNoteOfValue = 2;  // choices are 0 or 1
constexpr char kNoteOfPuts = 3;

// Returns whether it is well-formed.
bool read_note(std::string_view note, Outcome& outcome) {
  if (!note.starts_with(kNoteOfValue) && !note.starts_with(kNoteOfPuts)) {
    outcome.choices = note;
    return true;
  }
  ByteReader in(note.substr(1));
  if (note.starts_with(kNoteOfPuts)) {
    outcome.choices = in.varint_sized();
    outcome.puts = in.rest();
  } else {
    outcome.kept_lease = LeaseId(in.varint());
    outcome.value = in.rest();
  }
  return !in.failed();
}

}  // namespace

std::string Outcome::note_of(std::string_view value, LeaseId kept_lease) {
  std::string note{kNoteOfValue};
  append_varint(note, kept_lease.value());
  return note.append(value);
}

std::string Outcome::note_of_puts(std::string_view choices, std::string_view puts) {
  if (puts.empty()) return std::string(choices);
  std::string note{kNoteOfPuts};
  append_varint_sized(note, choices);
  return note.append(puts);
}

std::string Outcome::text() const {
  if (repeated) return "repeat, no effect";
  if (code == ErrorCode::not_found) return "not found";
  if (code != ErrorCode::ok) return "refused: " + std::string(to_string(code));
  std::string text = succeeded() ? "" : "conditions failed";
  if (revision == Revision(0) && lease != kNoLease) return "lease " + std::to_string(lease.value());
  if (revision == Revision(0)) return succeeded() ? "ok" : text;
  text += (text.empty() ? "revision " : "; revision ") + std::to_string(revision.value());
  if (changes > 1) text += ", " + std::to_string(changes) + " keys";
  if (!value.empty()) text += ", value " + printable(value);
  return lease == kNoLease ? text : text + ", lease " + std::to_string(lease.value());
}

std::uint64_t OutcomeWriter::add_user(std::string_view name) {
  append_varint_sized(users_, name);
  return user_count_++;
}

void OutcomeWriter::add(ErrorCode code, Revision revision, std::uint64_t changes,
                        std::uint64_t user, bool repeated, std::string_view note, LeaseId lease) {
  const std::uint64_t step = revision.value() - revision_.value();
  revision_ = revision;
  const bool has_changes = !note.empty() || changes != (step == 0 ? 0 : 1);
  outcomes_ += static_cast<char>((lease == kNoLease ? static_cast<unsigned>(code) : kOkWithLease) |
                                 (user == kNoUser ? 0 : kHasUser) | (step == 0 ? 0 : kHasStep) |
                                 (has_changes ? kHasChanges : 0) | (repeated ? kIsRepeated : 0));
  if (lease != kNoLease) append_varint(outcomes_, lease.value());
  if (user != kNoUser) append_varint(outcomes_, user);
  if (step != 0) append_varint(outcomes_, step);
  if (!has_changes) return;
  append_varint(outcomes_, changes);
  append_varint_sized(outcomes_, note);
}

std::string OutcomeWriter::finish() const {
  std::string bytes;
  append_varint(bytes, before_.value());
  append_varint(bytes, user_count_);
  bytes += users_;
  bytes += outcomes_;
  return bytes;
}

Result<std::vector<Outcome>> decode_outcomes(std::string_view bytes) {
  ByteReader in(bytes);
  Revision revision(in.varint());
  std::vector<std::string_view> users;
  for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    users.push_back(in.varint_sized());
  }
  std::vector<Outcome> outcomes;
  while (!in.empty()) {
    const unsigned head = in.number<std::uint8_t>();
    Outcome& outcome = outcomes.emplace_back();
    if (head % kHasUser == kOkWithLease) {
      outcome.lease = LeaseId(in.varint());
    } else {
      outcome.code = static_cast<ErrorCode>(head % kHasUser);
    }
    outcome.repeated = (head & kIsRepeated) != 0;
    if (outcome.code > ErrorCode::pruned) in.fail();
    if ((head & kHasUser) != 0) {
      const std::uint64_t user = in.varint();
      if (user < users.size()) {
        outcome.user = users[user];
      } else {
        in.fail();
      }
    }
    if ((head & kHasStep) != 0) {
      outcome.revision = revision = Revision(revision.value() + in.varint());
      outcome.changes = 1;
    }
    if ((head & kHasChanges) != 0) {
      outcome.changes = in.varint();
      if (!read_note(in.varint_sized(), outcome)) in.fail();
    }
  }
  if (in.failed()) return Error{ErrorCode::damaged, "the outcomes of a block are malformed"};
  return outcomes;
}

Result<std::string> without_puts(std::string_view outcomes) {
  ASSIGN_OR_RETURN(decoded, decode_outcomes(outcomes));
  Revision revision = revision_before(outcomes);
  OutcomeWriter writer(revision);
  for (const Outcome& each : decoded) {
    if (each.revision != Revision(0)) revision = each.revision;
    const auto user = each.user.empty() ? OutcomeWriter::kNoUser : writer.add_user(each.user);
    const std::string note =
        each.value.empty() ? each.choices : Outcome::note_of(each.value, each.kept_lease);
    writer.add(each.code, revision, each.changes, user, each.repeated, note, each.lease);
  }
  return writer.finish();
}

Revision revision_before(std::string_view outcomes) {
  return Revision(ByteReader(outcomes).varint());
}

}  // namespace paxledger::kv
