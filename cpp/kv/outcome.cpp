#include "kv/outcome.hpp"

#include "base/byte_reader.hpp"

namespace paxledger::kv {
namespace {

constexpr unsigned kHasUser = 16;
constexpr unsigned kHasStep = 32;
constexpr unsigned kHasChanges = 64;
constexpr unsigned kIsRepeated = 128;

}  // namespace

std::string Outcome::text() const {
  if (repeated) return "repeat, no effect";
  if (code == ErrorCode::not_found) return "not found";
  if (code != ErrorCode::ok) return "refused: " + std::string(to_string(code));
  std::string text = succeeded() ? "" : "conditions failed";
  if (revision == Revision(0)) return succeeded() ? "ok" : text;
  text += (text.empty() ? "revision " : "; revision ") + std::to_string(revision.value());
  return changes > 1 ? text + ", " + std::to_string(changes) + " keys" : text;
}

std::uint64_t OutcomeWriter::add_user(std::string_view name) {
  append_varint_sized(users_, name);
  return user_count_++;
}

void OutcomeWriter::add(ErrorCode code, Revision revision, std::uint64_t changes,
                        std::uint64_t user, bool repeated, std::string_view choices) {
  const std::uint64_t step = revision.value() - revision_.value();
  revision_ = revision;
  const bool has_changes = !choices.empty() || changes != (step == 0 ? 0 : 1);
  outcomes_ += static_cast<char>(static_cast<unsigned>(code) | (user == kNoUser ? 0 : kHasUser) |
                                 (step == 0 ? 0 : kHasStep) | (has_changes ? kHasChanges : 0) |
                                 (repeated ? kIsRepeated : 0));
  if (user != kNoUser) append_varint(outcomes_, user);
  if (step != 0) append_varint(outcomes_, step);
  if (!has_changes) return;
  append_varint(outcomes_, changes);
  append_varint_sized(outcomes_, choices);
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
    outcome.code = static_cast<ErrorCode>(head % kHasUser);
    outcome.repeated = (head & kIsRepeated) != 0;
    if (outcome.code > ErrorCode::pruned) in.fail();
    if ((head & kHasUser) != 0) {
      const std::uint64_t user = in.varint();
      user < users.size() ? void(outcome.user = users[user]) : in.fail();
    }
    if ((head & kHasStep) != 0) {
      outcome.revision = revision = Revision(revision.value() + in.varint());
      outcome.changes = 1;
    }
    if ((head & kHasChanges) != 0) {
      outcome.changes = in.varint();
      outcome.choices = in.varint_sized();
    }
  }
  if (in.failed()) return Error{ErrorCode::damaged, "the outcomes of a block are malformed"};
  return outcomes;
}

Revision revision_before(std::string_view outcomes) {
  return Revision(ByteReader(outcomes).varint());
}

}  // namespace paxledger::kv
