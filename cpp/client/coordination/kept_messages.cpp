#include "client/coordination/kept_messages.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/topics/keys.hpp"

namespace paxledger::client {

Async<Result<void>> KeptMessages::list_topic(std::string_view name) {
  constexpr std::uint32_t kKeysAtOnce = 4096;
  const std::string& prefix = prefixes_.emplace_back(kv::TopicKeys(name).message_prefix());
  StateReader::Wanted wanted{
      {kv::with_number(prefix, after_.next()), kv::with_number(prefix, through_.next())},
      kKeysAtOnce};
  for (;;) {
    CO_ASSIGN_OR_RETURN(found, co_await state_.first(wanted));
    for (const kv::ScanItem& item : found.items) {
      const Revision number = kv::number_in(item.key.view());
      if (item.key.size() == prefix.size() + kv::kNumberDigits && number > after_) {
        unread_.push_back({number, prefixes_.size() - 1});
      }
    }
    if (!found.more || found.items.empty()) co_return Result<void>();
    wanted.range.from = std::string(found.items.back().key.view()) + '\0';
  }
}

Async<Result<void>> KeptMessages::list() {
  prefixes_.clear();
  unread_.clear();
  if (is_prefix_) {
    CO_ASSIGN_OR_RETURN(page, co_await state_.topics(topic_));
    for (const kv::TopicStatus& topic : page.topics) {
      CO_RETURN_IF_ERROR(co_await list_topic(topic.name));
    }
  } else {
    CO_RETURN_IF_ERROR(co_await list_topic(topic_));
  }
  std::ranges::sort(unread_, std::greater(), &Listed::number);
  is_listed_ = true;
  co_return Result<void>();
}

Async<Result<FeedBatch>> KeptMessages::next() {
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
