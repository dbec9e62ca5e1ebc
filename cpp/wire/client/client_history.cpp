#include "wire/client/client_history.hpp"

#include <string>

namespace paxledger::wire {
namespace {

void put_place(Packer& out, const std::optional<kv::PastPlace>& place) {
  out.array(place ? 2 : 0);
  if (!place) return;
  out.id(place->revision);
  out.bytes(place->key);
}

std::optional<kv::PastPlace> get_place(Unpacker& in) {
  const std::size_t fields = in.array(2);
  if (fields == 1) in.fail("a revision and a key, or nothing");
  if (fields < 2) return std::nullopt;
  return kv::PastPlace{in.position<Revision>(), std::string(in.bytes_view())};
}

}  // namespace

void put_optional(Packer& out, std::optional<std::uint64_t> number) {
  out.array(number ? 1 : 0);
  if (number) out.number(*number);
}

std::optional<std::uint64_t> get_optional(Unpacker& in) {
  if (in.array(1) == 0) return std::nullopt;
  return in.number();
}

void put(Packer& out, const kv::PastQuery& query) {
  out.bytes(query.range.from);
  out.bytes(query.range.to);
  put_place(out, query.from);
  put_optional(out, query.time ? std::optional(query.time->microseconds()) : std::nullopt);
  out.id(query.after);
  out.number(query.count_max);
  out.boolean(query.is_lookup);
}

kv::PastQuery get_past_query(Unpacker& in) {
  kv::PastQuery query{{std::string(in.bytes_view()), std::string(in.bytes_view())}, get_place(in)};
  if (const auto time = get_optional(in)) query.time = Timestamp(*time);
  query.after = in.position<Revision>();
  query.count_max = in.integer<std::uint32_t>();
  query.is_lookup = in.boolean();
  return query;
}

void put(Packer& out, const kv::PastPage& page) {
  put_place(out, page.next);
  out.array(page.changes.size());
  for (const kv::PastChange& change : page.changes) {
    out.array(10);
    out.bytes(change.key.view());
    out.bytes(change.value.value_or(SharedBytes()).view());
    out.id(change.revision);
    out.id(change.created);
    out.number(change.version);
    out.id(change.height);
    out.number(change.time.microseconds());
    out.bytes(change.user);
    out.id(change.lease);
    out.boolean(change.expired);
  }
}

kv::PastPage get_past_page(Unpacker& in) {
  kv::PastPage page{.next = get_place(in)};
  for (std::size_t left = in.array(); left > 0 && !in.failed(); --left) {
    in.array_of(10);
    kv::PastChange& change = page.changes.emplace_back(
        kv::PastChange{in.bytes(), in.bytes(), in.position<Revision>(), in.position<Revision>(),
                       in.number(), in.position<Height>(), Timestamp(in.number()),
                       std::string(in.bytes_view()), in.id<LeaseId>(), in.boolean()});
    if (change.version == 0) change.value.reset();
  }
  return page;
}

void put(Packer& out, const kv::ChangeQuery& query) {
  out.bytes(query.range.from);
  out.bytes(query.range.to);
  put_place(out, query.from);
  out.boolean(query.previous);
}

kv::ChangeQuery get_change_query(Unpacker& in) {
  return {
      {std::string(in.bytes_view()), std::string(in.bytes_view())}, get_place(in), in.boolean()};
}

void put(Packer& out, const kv::ChangePage& page) {
  out.bytes(page.changes.view());
  put_place(out, page.next);
}

kv::ChangePage get_change_page(Unpacker& in) {
  kv::ChangePage page{in.bytes(), get_place(in).value_or(kv::PastPlace())};
  if (page.next.revision == Revision(0)) in.fail("the next place");
  return page;
}

}  // namespace paxledger::wire
