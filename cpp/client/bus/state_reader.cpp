#include "client/bus/state_reader.hpp"

#include "base/try.hpp"
#include "client/bus/topics.hpp"

namespace paxledger::client {

Async<Result<std::vector<StateReader::Found>>> StateReader::read(
    const kv::TransactionWriter& gets) {
  const AsyncCalls calls(background_);
  const wire::ViewRequest request{
      .transaction = SharedBytes(gets.encode()), .revision = revision_, .is_page = true};
  const Outcome outcome = co_await calls.view(request, call_);
  if (!outcome.ok()) co_return outcome.error();
  CO_ASSIGN_OR_RETURN(page,
                      kv::decode_results(request.transaction.view(), outcome.value.view(), true));
  if (page.results.empty()) co_return Error{ErrorCode::bad_request, "the node gave an empty page"};
  if (!revision_) revision_ = outcome.revision;
  std::vector<Found> found;
  found.reserve(page.results.size());
  for (const kv::StepResult& each : page.results) {
    found.push_back({items_of(each.entries, outcome.value), each.count, each.more});
  }
  co_return std::move(found);
}

Async<Result<StateReader::Found>> StateReader::first(const Wanted& wanted) {
  kv::TransactionWriter get;
  get.then({.keys = kv::Keys::of(wanted.range),
            .keys_only = wanted.keys_only,
            .count = wanted.count,
            .limit = wanted.limit});
  CO_ASSIGN_OR_RETURN(found, co_await read(get));
  co_return std::move(found.front());
}

Async<Result<std::vector<std::optional<kv::ScanItem>>>> StateReader::page_of(
    const std::vector<std::string>& keys) {
  kv::TransactionWriter gets;
  for (const std::string& key : keys) gets.then({.keys = {key}});
  CO_ASSIGN_OR_RETURN(found, co_await read(gets));
  std::vector<std::optional<kv::ScanItem>> items(found.size());
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (!found[i].items.empty()) items[i] = std::move(found[i].items.front());
  }
  co_return std::move(items);
}

Async<Result<std::optional<kv::ScanItem>>> StateReader::get(const std::string& key) {
  const std::vector<std::string> keys(1, key);
  CO_ASSIGN_OR_RETURN(items, co_await page_of(keys));
  co_return std::move(items.front());
}

Async<Result<kv::TopicPage>> StateReader::topics(const std::string& prefix) {
  if (background_.client() == nullptr) co_return client_was_closed();
  const auto list = [&](const Done<kv::TopicPage>& done) {
    list_topics(*background_.client(), prefix, call_, background_.locked(done));
  };
  Result<kv::TopicPage> page = co_await result_of<Result<kv::TopicPage>>(list);
  co_return page;
}

}  // namespace paxledger::client
