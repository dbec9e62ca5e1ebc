#include "sim/checks/message_pages.hpp"

#include <algorithm>
#include <functional>

namespace paxledger::sim {
namespace {

using IsWanted = std::function<bool(Revision, const MessageList::Message&)>;

std::string compare_bytes(const MessageList& messages, const kv::MessagePage& page,
                          const IsWanted& is_wanted, bool has_values = true) {
  Revision before;
  for (const kv::PagedMessage& given : page.messages) {
    const std::string what = "gives message " + std::to_string(given.number.value());
    const auto found = messages.all().find(given.number.value());
    if (found == messages.all().end()) return what + ", which was never published";
    const MessageList::Message& message = found->second;
    if (given.topic != kv::topic_of(message.list) ||
        given.value != (has_values ? message.value : "") || given.is_large != message.is_large) {
      return what + " with another topic or other bytes";
    }
    if (given.number <= std::exchange(before, given.number)) return what + " out of order";
    if (!is_wanted(given.number, message)) return what + ", which was not asked for";
  }
  return {};
}

}  // namespace

std::string compare_messages(const MessageList& messages, const kv::MessageQuery& query,
                             std::string_view bytes) {
  const auto page = kv::decode_message_page(bytes);
  if (!page) return "gives a malformed page";
  const IsWanted is_wanted = [&](Revision number, const MessageList::Message& message) {
    const std::string_view topic = kv::topic_of(message.list);
    const auto has_it = [number](kv::NumberRange range) { return range.contains(number); };
    return (query.is_prefix ? topic.starts_with(query.topic) : topic == query.topic) &&
           message.list.ends_with(kv::kPartsName) == query.of_parts && number > query.after &&
           number <= page->through &&
           (query.only.empty() || std::ranges::any_of(query.only, has_it));
  };
  if (std::string wrong = compare_bytes(messages, *page, is_wanted, !query.without_values);
      !wrong.empty())
    return wrong;
  if (query.count_max == 0) return {};

  const bool reads_kept = query.after < query.kept_through;
  for (const auto& [number, message] : messages.all()) {
    if (!is_wanted(Revision(number), message) || (reads_kept && !messages.keeps(number))) continue;
    if (!std::ranges::binary_search(page->messages, Revision(number), {},
                                    &kv::PagedMessage::number))
      return "leaves out message " + std::to_string(number);
  }
  return {};
}

std::string compare_taken(const MessageList& messages, const kv::Take::Taken& taken) {
  if (taken.page.empty()) return {};
  const auto page = kv::decode_message_page(taken.page);
  if (!page) return "gives a malformed page";
  return compare_bytes(messages, *page, [&taken](Revision number, const MessageList::Message&) {
    return std::ranges::any_of(
        taken.given, [number](const auto& given) { return given.numbers.contains(number); });
  });
}

}  // namespace paxledger::sim
