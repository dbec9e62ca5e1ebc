#include "core/kv/changes/diff.hpp"

#include "base/byte_reader.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::kv {
namespace {

constexpr std::string_view kAnswerDomain = "paxledger/answer/1";

void append_moment(std::string& out, const Moment& moment) {
  out += static_cast<char>((moment.revision ? 1 : 0) + (moment.time ? 2 : 0));
  append_le(out, moment.revision.value_or(Revision()).value());
  append_le(out, moment.time.value_or(Timestamp()).microseconds());
}

Moment read_moment(ByteReader& in) {
  const auto has = in.number<std::uint8_t>();
  Moment moment{in.id<Revision>(), Timestamp(in.number<std::uint64_t>())};
  if ((has & 1) == 0) moment.revision.reset();
  if ((has & 2) == 0) moment.time.reset();
  return moment;
}

void append_place(std::string& out, const std::optional<PastPlace>& place) {
  if (!place) return;
  append_le(out, place->revision.value());
  append_sized(out, place->key);
}

PastPlace read_place(ByteReader& in) {
  return {in.id<Revision>(), std::string(in.sized())};
}

void append_side(std::string& out, const std::optional<Difference::Before>& side) {
  out += static_cast<char>(side.has_value());
  if (!side) return;
  for (const std::uint64_t number :
       {side->created.value(), side->revision.value(), side->version, side->lease.value()}) {
    append_le(out, number);
  }
  append_sized(out, side->value.view());
}

bool read_flag(ByteReader& in) {
  const auto flag = in.number<std::uint8_t>();
  if (flag > 1) in.fail();
  return flag == 1;
}

SharedBytes share(const SharedBytes& all, std::string_view part) {
  if (part.empty()) return {};
  return all.slice(static_cast<std::size_t>(part.data() - all.view().data()), part.size());
}

std::optional<Difference::Before> read_side(ByteReader& in, const SharedBytes& rows) {
  if (!read_flag(in)) return std::nullopt;
  Difference::Before side{
      {}, in.id<Revision>(), in.id<Revision>(), in.number<std::uint64_t>(), in.id<LeaseId>()};
  side.value = share(rows, in.sized());
  return side;
}

}  // namespace

std::string encode_diff_query(const DiffQuery& query) {
  std::string out(1, static_cast<char>((query.every_change ? 1 : 0) + (query.user ? 2 : 0) +
                                       (query.signs ? 4 : 0) + (query.from ? 8 : 0) +
                                       (query.tally_depth ? 16 : 0)));
  append_sized(out, query.range.from);
  append_sized(out, query.range.to);
  append_moment(out, query.since);
  append_moment(out, query.until);
  append_sized(out, query.user.value_or(""));
  append_le(out, query.limit);
  append_place(out, query.from);
  if (query.tally_depth) append_le(out, *query.tally_depth);
  return out;
}

Result<DiffQuery> decode_diff_query(std::string_view bytes) {
  ByteReader in(bytes);
  const auto flags = in.number<std::uint8_t>();
  DiffQuery query{{std::string(in.sized()), std::string(in.sized())},
                  read_moment(in),
                  read_moment(in),
                  std::string(in.sized()),
                  (flags & 1) != 0,
                  in.number<std::uint64_t>(),
                  (flags & 4) != 0};
  if ((flags & 2) == 0) query.user.reset();
  if ((flags & 8) != 0) query.from = read_place(in);
  if ((flags & 16) != 0) query.tally_depth = in.number<std::uint8_t>();
  if (encode_diff_query(query) != bytes || (query.user && query.every_change) ||
      (query.signs && query.from) ||
      (query.tally_depth && (query.user || query.every_change || query.signs))) {
    return Error{ErrorCode::bad_request, "malformed question about changes"};
  }
  return query;
}

std::string encode_diff_page(const DiffPage& page) {
  std::string out;
  append_le(out, page.since.value());
  append_le(out, page.until.value());
  out += static_cast<char>(page.next.has_value());
  append_place(out, page.next);
  return out.append(page.body.view());
}

Result<DiffPage> decode_diff_page(const SharedBytes& bytes) {
  ByteReader in(bytes.view());
  DiffPage page{in.id<Revision>(), in.id<Revision>()};
  if (read_flag(in)) page.next = read_place(in);
  page.body = share(bytes, in.rest());
  if (in.failed()) return Error{ErrorCode::bad_request, "malformed page of changes"};
  return page;
}

void append_row(std::string& rows, const Difference& difference) {
  const PastChange& last = difference.last;
  append_sized(rows, last.key.view());
  append_le(rows, last.revision.value());
  append_le(rows, last.time.microseconds());
  append_sized(rows, last.user);
  rows += static_cast<char>(last.expired);
  append_side(rows, difference.before);
  std::optional<Difference::Before> after;
  if (last.value) after = {*last.value, last.created, last.revision, last.version, last.lease};
  append_side(rows, after);
}

Result<std::vector<Difference>> decode_rows(const SharedBytes& rows) {
  std::vector<Difference> differences;
  ByteReader in(rows.view());
  while (!in.empty()) {
    auto& [before, last] = differences.emplace_back();
    last.key = share(rows, in.sized());
    last.revision = in.id<Revision>();
    last.time = Timestamp(in.number<std::uint64_t>());
    last.user = in.sized();
    last.expired = read_flag(in);
    before = read_side(in, rows);
    if (const auto after = read_side(in, rows)) {
      if (after->revision != last.revision) in.fail();
      last.value = after->value;
      last.created = after->created;
      last.version = after->version;
      last.lease = after->lease;
    }
  }
  if (in.failed()) return Error{ErrorCode::bad_request, "malformed rows of changes"};
  return differences;
}

AnswerDigest::AnswerDigest(DiffQuery question, Revision since, Revision until) {
  question.signs = false;
  question.from.reset();
  std::string bytes = encode_diff_query(question);
  append_le(bytes, since.value());
  append_le(bytes, until.value());
  digest_ = ledger::tagged_sha256(kAnswerDomain, {Digest().view(), bytes});
}

void AnswerDigest::add(const Difference& row) {
  std::string bytes;
  append_row(bytes, row);
  digest_ = ledger::tagged_sha256(kAnswerDomain, {digest_.view(), bytes});
}

}  // namespace paxledger::kv
