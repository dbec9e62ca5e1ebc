#include "core/kv/topics/publishing.hpp"

#include "base/try.hpp"
#include "core/kv/commands/operations.hpp"
#include "core/kv/topics/large_messages.hpp"

namespace paxledger::kv {
namespace {

bool is_part(const Publication& message) {
  return message.topic.ends_with(kPartsName);
}

std::string message_text(const Publication& message, const TextContext& context) {
  std::string text = context.show(topic_of(message.topic));
  if (is_part(message))
    return text + " a part of " + std::to_string(message.value.size()) + " bytes";
  if (message.is_large) {
    const std::uint64_t size = Manifest::parse(message.value).value_or(Manifest()).size;
    text += " a message of " + std::to_string(size) + " bytes";
  } else {
    text += " \"" + context.show(message.value) + "\"";
  }
  if (message.delay_ms != 0) text += " in " + std::to_string(message.delay_ms) + " ms";
  return message.id.empty() ? text : text + " with id " + context.show(message.id);
}

}  // namespace

bool has_valid_options(std::uint64_t delay_ms, std::string_view id, std::uint64_t id_ms) {
  return delay_ms <= kLeaseMillisecondsMax && id.size() <= kLabelBytesMax &&
         (id.empty() ? id_ms == 0 : check_ttl(id_ms).ok());
}

Result<void> check_publishing_transaction(std::string_view transaction,
                                          const std::set<std::string_view>& topics) {
  RETURN_IF_ERROR(check_transaction(transaction));
  if (topics.empty()) return {};
  bool interferes = false;
  Transaction{transaction}.accesses([&](const KeyAccess& step) {
    if (step.kind == KeyAccess::Kind::read || (!step.to && !group_of(step.key).empty())) return;
    const auto above = topics.upper_bound(step.key);
    interferes = interferes || (step.to && step.kind == KeyAccess::Kind::put) ||
                 (above != topics.begin() && step.key.starts_with(*std::prev(above))) ||
                 (above != topics.end() && step.keys().range().contains(*above));
  });
  if (!interferes) return {};
  return Error{
      ErrorCode::bad_request,
      "a transaction that publishes cannot write other keys of that topic, nor numbered ones"};
}

std::string text_of_publishing(std::string_view transaction,
                               const std::vector<Publication>& messages, std::size_t count,
                               const TextContext& context) {
  std::string text = transaction.empty() ? "" : Transaction{transaction}.text(context);
  if (!text.empty() && count > 0) text += "; ";
  const std::size_t shown = std::min(messages.size(), context.items_max);
  for (std::size_t i = 0; i < shown; ++i)
    text += (i == 0 ? "publish " : ", ") + message_text(messages[i], context);
  if (shown == count) return text;
  return text + ", … " + std::to_string(count - shown) + " more";
}

Fields fields_of_publishing(std::string_view transaction,
                            const std::vector<Publication>& messages) {
  std::vector<Fields> list;
  for (const Publication& each : messages) {
    Fields& message =
        list.emplace_back(Fields{{"topic", topic_of(each.topic)}, {"value", each.value}});
    if (each.delay_ms != 0) message.emplace_back("delay_ms", each.delay_ms);
    if (!each.id.empty()) message.insert(message.end(), {{"id", each.id}, {"id_ms", each.id_ms}});
    if (each.is_large) message.emplace_back("large", true);
    if (is_part(each)) message.emplace_back("part", true);
  }
  Fields fields = transaction.empty() ? Fields() : Transaction{transaction}.fields();
  fields.emplace_back("messages", std::move(list));
  return fields;
}

}  // namespace paxledger::kv
