#include "client/bus/message_reads.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/topics/large_messages.hpp"
#include "network/wire/unpack.hpp"

namespace paxledger::client {
namespace {

// A page ends after the large message with which all of them have reached this size.
constexpr std::uint64_t kLargeMessageBytesGoal = std::uint64_t{4} << 20;

// A page as a node gives it, with manifests in place of large messages.
struct NodePage {
  LoadedMessages loaded;
  Revision present;
};

Async<Result<NodePage>> request_page(const AsyncCalls& calls, const kv::MessageQuery& query,
                                     Duration wait, const CallOptions& call) {
  const Outcome outcome = co_await calls.messages(query, wait, call);
  if (outcome.reason == Reason::node_too_old)
    co_return Error{ErrorCode::overloaded, outcome.message, outcome.reason};
  if (!outcome.ok()) co_return outcome.error();
  CO_ASSIGN_OR_RETURN(page, kv::decode_message_page(outcome.value.view()));
  NodePage found{{std::move(page), {}}, outcome.revision};
  found.loaded.owners.push_back(outcome.value);
  co_return std::move(found);
}

// Adds those of the numbers after `all.page.through` that are kept. It leaves manifests as they
// are.
Async<Result<void>> add_kept(const AsyncCalls& calls, kv::MessageQuery query,
                             const std::vector<kv::NumberRange>& numbers, const CallOptions& call,
                             LoadedMessages& all) {
  const Duration no_wait = Duration::zero();
  for (;;) {
    query.after = all.page.through;
    const auto rest = std::ranges::upper_bound(numbers, query.after, {}, &kv::NumberRange::last);
    if (rest == numbers.end()) co_return Result<void>();
    query.only.assign(rest,
                      rest + std::min<std::ptrdiff_t>(numbers.end() - rest, wire::kArrayItemsMax));
    query.kept_through = query.only.back().last;
    CO_ASSIGN_OR_RETURN(found, co_await request_page(calls, query, no_wait, call));
    const kv::MessagePage& page = found.loaded.page;
    all.page.messages.insert(all.page.messages.end(), page.messages.begin(), page.messages.end());
    all.page.through = page.through;
    all.page.dropped_through = page.dropped_through;
    all.owners.push_back(found.loaded.owners.front());
    if (page.through >= found.present) co_return Result<void>();
    if (page.through <= query.after)
      co_return Error{ErrorCode::bad_request, "the node gave an empty page of messages"};
  }
}

// --- large messages -----------------------------------------------------------------------------

// Returns the parts that the history has. `parts` rise.
Async<Result<LoadedMessages>> read_dropped_parts(const AsyncCalls& calls, kv::MessageQuery query,
                                                 const std::vector<kv::NumberRange>& parts,
                                                 const CallOptions& call) {
  const Duration no_wait = Duration::zero();
  LoadedMessages all;
  query.count_max = 1;  // The parts of other messages may lie in between.
  for (const kv::NumberRange part : parts) {
    query.after = kv::number_before(part.first);
    CO_ASSIGN_OR_RETURN(found, co_await request_page(calls, query, no_wait, call));
    const std::vector<kv::PagedMessage>& first = found.loaded.page.messages;
    if (first.empty() || first.front().number != part.first) break;
    all.page.messages.push_back(first.front());
    all.owners.push_back(found.loaded.owners.front());
  }
  co_return std::move(all);
}

Error malformed_message(const kv::PagedMessage& message) {
  return {ErrorCode::bad_request, "the parts of message " + std::to_string(message.number.value()) +
                                      " of the topic \"" + printable(message.topic) +
                                      "\" do not match its manifest"};
}

// `parts` has one message for each part of the manifest, by rising numbers.
Result<SharedBytes> join_parts(const kv::PagedMessage& message, const kv::Manifest& manifest,
                               const std::vector<kv::PagedMessage>& parts) {
  std::string whole;
  whole.reserve(manifest.size);
  for (const Revision number : manifest.parts) {
    const auto part = std::ranges::lower_bound(parts, number, {}, &kv::PagedMessage::number);
    if (part == parts.end() || part->value.size() > manifest.size - whole.size())
      return malformed_message(message);
    whole += part->value;
  }
  if (whole.size() != manifest.size) return malformed_message(message);
  return SharedBytes(std::move(whole));
}

// Returns the value of a large message. Returns nothing if it was dropped, and `only_if_kept`
// holds.
Async<Result<std::optional<SharedBytes>>> read_large(const AsyncCalls& calls,
                                                     const kv::PagedMessage& message,
                                                     bool only_if_kept, const CallOptions& call) {
  const std::optional<kv::Manifest> manifest = kv::Manifest::parse(message.value);
  if (!manifest) co_return malformed_message(message);
  std::vector<kv::NumberRange> numbers;
  for (const Revision part : manifest->parts) numbers.push_back({part, part});
  std::ranges::sort(numbers, {}, &kv::NumberRange::first);

  const kv::MessageQuery query{.topic = std::string(message.topic), .of_parts = true};
  Result<LoadedMessages> parts = LoadedMessages();
  LoadedMessages& kept = *parts;
  CO_RETURN_IF_ERROR(co_await add_kept(calls, query, numbers, call, kept));
  if (kept.page.messages.size() != numbers.size()) {
    if (only_if_kept) co_return std::optional<SharedBytes>();
    parts = co_await read_dropped_parts(calls, query, numbers, call);
  }
  if (!parts && parts.error().code == ErrorCode::pruned) {
    co_return Error{ErrorCode::pruned,
                    "the history no longer has all parts of message " +
                        std::to_string(message.number.value()) + "; continue after that number",
                    Reason::none, message.number.value()};
  }
  if (!parts) co_return parts.error();
  if (parts->page.messages.size() != numbers.size()) co_return malformed_message(message);
  CO_ASSIGN_OR_RETURN(whole, join_parts(message, *manifest, parts->page.messages));
  co_return std::optional(std::move(whole));
}

// Replaces each manifest by its message. With `may_end_early`, the page ends where its large
// messages have become too large, or before one that cannot be read.
Async<Result<void>> complete_large(const AsyncCalls& calls, LoadedMessages& loaded,
                                   bool only_if_kept, bool may_end_early, const CallOptions& call) {
  std::vector<kv::PagedMessage>& messages = loaded.page.messages;
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < messages.size(); ++i) {
    kv::PagedMessage& message = messages[i];
    if (!message.is_large) continue;
    Result<std::optional<SharedBytes>> whole = Error{ErrorCode::too_large, "the page is full"};
    if (!may_end_early || bytes < kLargeMessageBytesGoal)
      whole = co_await read_large(calls, message, only_if_kept, call);
    if (!whole && (!may_end_early || i == 0)) co_return whole.error();
    if (!whole) {
      loaded.page.through = messages[i - 1].number;
      messages.resize(i);
    } else if (*whole) {
      message.value = loaded.owners.emplace_back(std::move(**whole)).view();
      message.is_large = false;
      bytes += message.value.size();
    } else {
      loaded.page.dropped_through = std::max(loaded.page.dropped_through, message.number);
    }
  }
  std::erase_if(messages, [](const kv::PagedMessage& each) { return each.is_large; });
  co_return Result<void>();
}

}  // namespace

// --- pages --------------------------------------------------------------------------------------

Async<Result<LoadedMessages>> read_messages(AsyncCalls calls, kv::MessageQuery query, Duration wait,
                                            CallOptions call) {
  CO_ASSIGN_OR_RETURN(found, co_await request_page(calls, query, wait, call));
  const bool only_if_kept = query.reads_kept();
  if (!query.without_values)
    CO_RETURN_IF_ERROR(co_await complete_large(calls, found.loaded, only_if_kept, true, call));
  co_return std::move(found.loaded);
}

Async<Result<LoadedMessages>> read_kept_messages(AsyncCalls calls, std::string topic,
                                                 std::vector<kv::NumberRange> numbers,
                                                 SharedBytes first_page, CallOptions call) {
  LoadedMessages all;
  if (!first_page.empty()) {
    CO_ASSIGN_OR_RETURN(page, kv::decode_message_page(first_page.view()));
    all.page = std::move(page);
    all.owners.push_back(std::move(first_page));
  }
  const kv::MessageQuery query{std::move(topic)};
  CO_RETURN_IF_ERROR(co_await add_kept(calls, query, numbers, call, all));
  CO_RETURN_IF_ERROR(co_await complete_large(calls, all, true, false, call));
  co_return std::move(all);
}

// --- without the bytes --------------------------------------------------------------------------

Async<Result<std::vector<kv::NumberRange>>> read_kept_numbers(AsyncCalls calls, std::string topic,
                                                              std::vector<kv::NumberRange> numbers,
                                                              CallOptions call) {
  for (kv::NumberRange& range : numbers)
    range = range.intersection({Revision(1), Revision(wire::kPositionMax)});
  std::erase_if(numbers, [](kv::NumberRange range) { return range.empty(); });
  const kv::MessageQuery query{.topic = std::move(topic), .without_values = true};
  LoadedMessages all;
  CO_RETURN_IF_ERROR(co_await add_kept(calls, query, numbers, call, all));
  std::vector<kv::NumberRange> kept;
  for (const kv::PagedMessage& message : all.page.messages) {
    if (kept.empty() || kept.back().last.next() != message.number) kept.push_back({message.number});
    kept.back().last = message.number;
  }
  co_return std::move(kept);
}

Async<Result<MessagesAhead>> look_ahead(AsyncCalls calls, kv::MessageQuery query,
                                        CallOptions call) {
  query.count_max = 1;
  query.without_values = true;
  const Duration no_wait = Duration::zero();
  CO_ASSIGN_OR_RETURN(found, co_await request_page(calls, query, no_wait, call));
  const kv::MessagePage& page = found.loaded.page;
  const kv::PagedMessage first = page.messages.empty() ? kv::PagedMessage() : page.messages.front();
  co_return MessagesAhead{first.number,
                          first.time_ms,
                          page.through,
                          page.dropped_through,
                          page.later,
                          found.present,
                          std::max(page.dropped_through, page.began)};
}

Async<Result<MessagesAhead>> look_at_kept(AsyncCalls calls, std::string topic, Revision place,
                                          CallOptions call) {
  return look_ahead(calls,
                    {.topic = std::move(topic), .after = place, .kept_through = kv::kNumberMax},
                    std::move(call));
}

}  // namespace paxledger::client
