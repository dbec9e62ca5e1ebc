#include "client/keys/likely_mistakes.hpp"

#include <charconv>

#include "client/keys/writes.hpp"
#include "client/transport/async_calls.hpp"
#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::client {
namespace {

constexpr std::uint32_t kCheckedKeysAtOnce = 16'384;

bool is_unpadded_number(std::string_view text) {
  const auto is_digit_at = [&text](std::size_t index) {
    return index < text.size() && text[index] >= '0' && text[index] <= '9';
  };
  if (text.starts_with('-')) text.remove_prefix(1);
  if (!is_digit_at(0) || (text.starts_with('0') && is_digit_at(1))) return false;
  double number = 0;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, number).ptr == end;
}

// Returns a text such as "the topic 'orders'", or nothing for an ordinary key.
std::optional<std::string> topic_or_lock_of(std::string_view key) {
  const std::size_t end_of_name = key.find('#');
  if (end_of_name == std::string_view::npos) return std::nullopt;
  const std::string_view name = key.substr(0, end_of_name);
  const std::string_view rest = key.substr(end_of_name);
  if (rest.starts_with("#lock/")) return "the lock " + in_quotes(name);
  if (rest.starts_with("#topic/") || rest.starts_with("#subscriber/") ||
      rest.starts_with("#reply/")) {
    return "the topic " + in_quotes(name);
  }
  return std::nullopt;
}

Async<Outcome> check_one_deletion(Client& client, RangeDeletion deletion, CallOptions call) {
  const AsyncCalls calls(client);
  for (kv::KeyRange& rest = deletion.range;;) {
    const kv::Step read{.keys = kv::Keys::of(rest), .keys_only = true, .limit = kCheckedKeysAtOnce};
    const wire::ViewRequest request{
        .transaction = SharedBytes(kv::TransactionWriter().then(read).encode()), .is_page = true};
    Outcome outcome = co_await calls.view(request, call);
    if (!outcome.ok()) co_return std::move(outcome);
    const auto results = kv::decode_results(request.transaction.view(), outcome.value.view());
    if (!results) co_return Outcome::of(results.error());

    const kv::StepResult& page = results->results.front();
    const std::vector<kv::Entry> entries = page.decode_entries();
    for (const kv::Entry& entry : entries) {
      const std::optional<std::string> owner = topic_or_lock_of(entry.key);
      if (!owner) continue;
      co_return Outcome::of({ErrorCode::bad_request,
                             "the deletion would take " + *owner +
                                 " along, which no undo brings back; nothing was written. Narrow "
                                 "the range, or " +
                                 deletion.way_to_insist});
    }
    if (!page.more || entries.empty()) co_return Outcome();
    rest.from = std::string(entries.back().key) + '\0';
  }
}

}  // namespace

Result<void> check_deletion_is_bounded(const kv::KeyRange& range,
                                       std::optional<std::string_view> prefix,
                                       std::string_view way_to_insist) {
  const bool has_empty_prefix = prefix && prefix->empty();
  if (!has_empty_prefix && range != kv::KeyRange()) return {};
  return Error{ErrorCode::bad_request,
               "an empty prefix or start matches all keys; to delete them all, " +
                   std::string(way_to_insist)};
}

Result<void> check_ordered_operand(std::string_view operand, std::string_view way_to_insist) {
  if (!is_unpadded_number(operand)) return {};
  return Error{ErrorCode::bad_request,
               "cannot order a value against the number " + printable(operand) +
                   ": values are ordered as bytes, so 10 is less than 9. Read the value and "
                   "compare it yourself, or " +
                   std::string(way_to_insist)};
}

Async<Outcome> check_spares_topics_and_locks(Client& client, std::vector<RangeDeletion> deletions,
                                             CallOptions call) {
  for (RangeDeletion& deletion : deletions) {
    Outcome outcome = co_await check_one_deletion(client, std::move(deletion), call);
    if (!outcome.ok()) co_return std::move(outcome);
  }
  co_return Outcome();
}

}  // namespace paxledger::client
