// In the tree:  kResultPrefix session sequence  →  order:u64 value
//               kResultLimitKey                 →  bytes:u64          absent: kBytesMax
#include "core/kv/sessions/kept_values.hpp"

#include <string>

#include "core/kv/state_keys.hpp"

namespace paxledger::kv {
namespace {

std::string key_of_result(std::pair<SessionId, Sequence> key) {
  return numbered_key(numbered_key(kResultPrefix, key.first.value()), key.second.value());
}

std::uint64_t memory_of_results(const Tree& tree) {
  return Tree::memory_of(tree.totals(KeyRange::of_prefix(kResultPrefix)));
}

}  // namespace

void KeptValues::keep(SessionId session, Sequence sequence, std::uint64_t order,
                      SharedBytes value) {
  bytes_ += kValueBytes + value.size();
  by_order_.emplace_hint(by_order_.end(), order, Key{session, sequence});
  values_.emplace(Key{session, sequence}, Value{order, std::move(value)});
  trim();
}

void KeptValues::set_limit(Tree& tree, std::uint64_t bytes) {
  limit_ = bytes;
  std::string value;
  append_le(value, limit_);
  tree.put({kResultLimitKey, value});
  trim();
}

void KeptValues::trim() {
  while (bytes_ > limit_) erase(values_.find(by_order_.begin()->second));
}

std::optional<SharedBytes> KeptValues::find(SessionId session, Sequence sequence) const {
  const auto found = values_.find({session, sequence});
  return found == values_.end() ? std::nullopt : std::optional(found->second.bytes);
}

void KeptValues::forget(SessionId session, Sequence through) {
  auto value = values_.lower_bound({session, Sequence(0)});
  while (value != values_.end() && value->first <= Key{session, through}) value = erase(value);
}

void KeptValues::forget_all() {
  while (!values_.empty()) erase(values_.begin());
}

KeptValues::Values::iterator KeptValues::erase(Values::iterator value) {
  if (value->second.order <= saved_order_) erased_.push_back(value->first);
  bytes_ -= kValueBytes + value->second.bytes.size();
  by_order_.erase(value->second.order);
  return values_.erase(value);
}

void KeptValues::save(Tree& tree) {
  for (const Key& key : std::exchange(erased_, {})) tree.remove(key_of_result(key));
  for (auto next = by_order_.upper_bound(saved_order_); next != by_order_.end(); ++next) {
    saved_order_ = next->first;
    std::string bytes;
    append_le(bytes, saved_order_);
    SharedBytes& value = values_.at(next->second).bytes;
    const std::string key = key_of_result(next->second);
    tree.put({key, bytes.append(value.view())});
    value = tree.share_value(*tree.find(key)).slice(sizeof saved_order_);  // one copy is enough
  }
  bytes_in_tree_ = memory_of_results(tree);
}

bool KeptValues::load(const Tree& tree) {
  if (const auto limit = tree.find(kResultLimitKey))
    limit_ = ByteReader(limit->value).number<std::uint64_t>();
  bytes_in_tree_ = memory_of_results(tree);
  for (auto cursor = tree.walk(KeyRange::of_prefix(kResultPrefix));
       const auto entry = cursor.next();) {
    const Key key{SessionId(number_of(entry->key.substr(0, kResultPrefix.size() + 8))),
                  Sequence(number_of(entry->key))};
    ByteReader in(entry->value);
    const auto order = in.number<std::uint64_t>();
    if (in.failed() || entry->key != key_of_result(key) || by_order_.contains(order)) return false;
    keep(key.first, key.second, order, tree.share_value(*entry).slice(sizeof order));
    saved_order_ = std::max(saved_order_, order);
  }
  return true;
}

void KeptValues::hash_into(StateHasher& hasher) const {
  for (const auto& [key, value] : values_) hasher.add(key.first, key.second, value.bytes);
}

}  // namespace paxledger::kv
