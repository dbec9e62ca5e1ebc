#include "core/kv/topics/computed_puts.hpp"

#include <algorithm>

#include "core/kv/topics/keys.hpp"

namespace paxledger::kv {
namespace {

constexpr std::uint64_t kSameValue = 0;
constexpr std::uint64_t kOwnValue = 1;
constexpr std::uint64_t kFirstCarried = 2;

bool has_message(std::string_view key) {
  const std::string_view rest = key.substr(topic_of(key).size() + kTopicInfix.size());
  return rest.starts_with("message/") || rest.starts_with("delayed/");
}

}  // namespace

std::string encode_puts(std::span<const Change> changes, Carried messages) {
  std::string puts;
  Entry last;
  std::size_t next = 0;  // messages are put in their order
  for (const Change& change : changes) {
    if (!change.is_computed || change.after.get() == nullptr) continue;
    const Entry put = change.after->entry();
    const std::string_view rest = put.key.substr(shared_prefix_size(put.key, last.key));
    append_varint(puts, put.key.size() - rest.size());
    append_varint_sized(puts, rest);
    if (has_message(put.key)) {
      while (next < messages.size() && messages[next] != put.value) ++next;
      invariant(next < messages.size(), "a command carries the messages that it puts");
      append_varint(puts, kFirstCarried + next++);
      append_varint(puts, put.lease.value());
    } else if (put.value == last.value && put.lease == last.lease) {
      append_varint(puts, kSameValue);
    } else {
      append_varint(puts, kOwnValue);
      append_varint_sized(puts, put.value);
      append_varint(puts, put.lease.value());
    }
    last = put;
  }
  return puts;
}

void visit_puts(std::string_view puts, const AccessVisitor& visit, Carried messages) {
  std::string key;
  KeyAccess put{.kind = KeyAccess::Kind::put, .is_computed = true};
  for (ByteReader in(puts); !in.empty();) {
    key.resize(std::min<std::size_t>(key.size(), in.varint()));
    put.key = key.append(in.varint_sized());
    const std::uint64_t tag = in.varint();
    if (tag >= kFirstCarried + messages.size()) return;
    if (tag != kSameValue) {
      put.value = tag == kOwnValue ? in.varint_sized() : messages[tag - kFirstCarried];
      put.lease = LeaseId(in.varint());
    }
    if (!in.failed()) visit(put);
  }
}

}  // namespace paxledger::kv
