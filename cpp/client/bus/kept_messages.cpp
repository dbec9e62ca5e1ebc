#include "client/bus/kept_messages.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/topics/keys.hpp"

namespace paxledger::client {

kv::KeyRange KeptMessages::range_of(const std::string& prefix) const {
  return {kv::with_number(prefix, after_.next()), kv::with_number(prefix, through_.next())};
}

Revision KeptMessages::number_of(const kv::ScanItem& item, const std::string& prefix) const {
  if (item.key.size() != prefix.size() + kv::kNumberDigits) return {};
  const Revision number = kv::number_in(item.key.view());
  return number > after_ ? number : Revision(0);
}

Async<Result<FeedBatch>> KeptMessages::next() {
  return is_prefix_ ? next_of_prefix() : next_of_topic();
}

// --- one topic ----------------------------------------------------------------------------------

Async<Result<FeedBatch>> KeptMessages::next_of_topic() {
  const std::string prefix = kv::TopicKeys(topic_).message_prefix();
  StateReader::Wanted wanted{range_of(prefix), kMessagesAtOnce, false};
  if (!next_key_.empty()) wanted.range.from = next_key_;
  CO_ASSIGN_OR_RETURN(found, co_await state_.first(wanted));

  FeedBatch batch;
  batch.messages.reserve(found.items.size());
  for (const kv::ScanItem& item : found.items) {
    const Revision number = number_of(item, prefix);
    if (number == Revision(0)) continue;
    place_ = number;
    batch.messages.push_back({number, kv::topic_of(item.key.view()), item.value.view()});
  }
  if (!found.items.empty()) {
    batch.pages.push_back(found.items.front().key);  // All items are parts of one reply.
    next_key_ = std::string(found.items.back().key.view()) + '\0';
  }
  batch.through = found.more && !found.items.empty() ? place_ : through_;
  co_return std::move(batch);
}

// --- a prefix of topics -------------------------------------------------------------------------

Async<Result<void>> KeptMessages::list_topic(std::string_view name) {
  constexpr std::uint32_t kKeysAtOnce = 4096;
  const std::string& prefix = prefixes_.emplace_back(kv::TopicKeys(name).message_prefix());
  StateReader::Wanted wanted{range_of(prefix), kKeysAtOnce};
  for (;;) {
    CO_ASSIGN_OR_RETURN(found, co_await state_.first(wanted));
    for (const kv::ScanItem& item : found.items) {
      const Revision number = number_of(item, prefix);
      if (number != Revision(0)) unread_.push_back({number, prefixes_.size() - 1});
    }
    if (!found.more || found.items.empty()) co_return Result<void>();
    wanted.range.from = std::string(found.items.back().key.view()) + '\0';
  }
}

Async<Result<void>> KeptMessages::list() {
  prefixes_.clear();
  unread_.clear();
  CO_ASSIGN_OR_RETURN(page, co_await state_.topics(topic_));
  for (const kv::TopicStatus& topic : page.topics) {
    CO_RETURN_IF_ERROR(co_await list_topic(topic.name));
  }
  std::ranges::sort(unread_, std::greater(), &Listed::number);
  is_listed_ = true;
  co_return Result<void>();
}

Async<Result<FeedBatch>> KeptMessages::next_of_prefix() {
  constexpr std::size_t kValuesAtOnce = 512;
  if (!is_listed_) CO_RETURN_IF_ERROR(co_await list());
  FeedBatch batch{.through = through_};
  if (unread_.empty()) co_return std::move(batch);

  std::vector<std::string> keys;
  for (auto each = unread_.rbegin(); each != unread_.rend() && keys.size() < kValuesAtOnce;
       ++each) {
    keys.push_back(kv::with_number(prefixes_[each->topic], each->number));
  }
  CO_ASSIGN_OR_RETURN(items, co_await state_.page_of(keys));
  for (const std::optional<kv::ScanItem>& item : items) {
    const Revision number = unread_.back().number;
    unread_.pop_back();
    batch.through = unread_.empty() ? through_ : number;
    if (!item) continue;
    // The key and the value are parts of one reply.
    if (batch.pages.empty()) batch.pages.push_back(item->key);
    batch.messages.push_back({number, kv::topic_of(item->key.view()), item->value.view()});
  }
  co_return std::move(batch);
}

}  // namespace paxledger::client
