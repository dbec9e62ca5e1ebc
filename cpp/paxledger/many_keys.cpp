// The calls for many keys.
#include <algorithm>

#include "client/keys/put_batch.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {

struct Scan::Iterator::Pages {
  Own<client::Spool> spool;
  Height height;
  client::Page page{};
  std::size_t next = 0;                  // in the page
  std::shared_ptr<const Entry> entry{};  // the current one; null at the end

  void advance() {
    while (next == page.items.size() && !spool->empty()) {
      page = value_or_throw(spool->pop());
      next = 0;
    }
    entry = nullptr;
    if (next == page.items.size()) return;
    entry = std::make_shared<Entry>(entry_of(page.items[next++], height));
  }
};

Scan::Iterator& Scan::Iterator::operator++() {
  pages_->advance();
  entry_ = pages_->entry;
  return *this;
}

Scan::Iterator Scan::Iterator::operator++(int) {
  Iterator before = *this;
  ++*this;
  return before;
}

Scan::Scan(std::shared_ptr<Pages> pages) : pages_(std::move(pages)) {
  pages_->advance();
}

Scan::Iterator Scan::begin() const {
  Iterator first;
  first.pages_ = pages_;
  if (pages_) first.entry_ = pages_->entry;
  return first;
}

Scan Client::scan(std::string_view prefix, const ScanOptions& options) {
  OpenClient& open = state()->usable();
  const std::string context = context_of("scan", prefix);
  refuse_oversized(context + "the range",
                   prefix.size() + options.start.size() + options.stop.size());
  if (options.limit == 0U) throw BadRequest(context + "limit must be at least 1");
  client::Query query{.prefix = std::string(prefix),
                      .mode = mode_of(options.consistency, options.verify),
                      .limit = options.limit.value_or(SIZE_MAX),
                      .bounds = {options.start, options.stop},
                      .keys_only = options.keys_only,
                      .reverse = options.reverse,
                      .revision = std::optional<Revision>(options.revision),
                      .streams = true,
                      .verifier = options.verify ? open.verifier : nullptr};
  const auto scanned =
      client::scan(*open.client, std::move(query), state()->call_to(options.timeout, options.node));
  if (!scanned) check(client::Outcome::of(scanned.error()), context, open.verifier.get());
  if (!scanned->pages->is_ready(true)) {
    const std::lock_guard lock(open.mutex);
    std::erase_if(open.scans, [](const auto& scan) { return scan.expired(); });
    open.scans.push_back(scanned->pages);
  }
  return Scan(std::make_shared<Scan::Pages>(
      Scan::Pages{Own<client::Spool>(scanned->pages), scanned->height}));
}

std::uint64_t Client::remove_prefix(std::string_view prefix, const CallOptions& options) {
  refuse_oversized("the prefix", prefix.size());
  const op::Operation remove =
      op::remove(op::prefix(std::string(prefix)), {.topics_and_locks = options.topics_and_locks});
  return commit({.then = {remove}}, options).results.front().count;
}

std::uint64_t Client::remove_all(const CallOptions& options) {
  return commit({.then = {op::remove(op::all())}}, options).results.front().count;
}

void Client::put_many(const std::vector<std::pair<std::string, std::string>>& items,
                      const CallOptions& options) {
  client::Client& client = state()->core();
  const auto guards = state()->guards(options.guard, options.unguarded);
  client::PutBatch batch;
  for (std::size_t written = 0, end = 0; written < items.size(); written = end) {
    const auto context = "put_many, after " + std::to_string(written) + " items were written: ";
    try {
      while (end < items.size() &&
             value_or_throw(batch.add(items[end].first, items[end].second), context))
        ++end;
      run(context,
          [&](const auto& done) { batch.send(client, write_call_of(options), done, guards); });
    } catch (Exception& error) {
      error.written = written;
      throw;
    }
  }
}

std::vector<std::optional<std::string>> Client::get_many(const std::vector<std::string>& keys,
                                                         const ReadOptions& options) {
  if (options.verify || options.at) throw BadRequest("get_many takes neither verify nor at");
  for (const std::string& key : keys) refuse_oversized("get_many: a key", key.size());
  return values_of(fetch<client::Entries>("get_many: ", [&](const auto& done) {
    client::get_many(state()->core(), keys, mode_of(options.consistency, false),
                     std::optional<Revision>(options.revision),
                     state()->call_to(options.timeout, options.node), done);
  }));
}

std::uint64_t Client::count(std::string_view prefix, const ScanOptions& options) {
  if (options.verify) throw BadRequest("a count has no proof");
  refuse_oversized("count: the range", prefix.size() + options.start.size() + options.stop.size());
  const auto range = kv::KeyRange::of_prefix(prefix).intersection({options.start, options.stop});
  const auto outcome = run(context_of("count", prefix), [&](const auto& done) {
    client::count(state()->core(), range, mode_of(options.consistency, false),
                  std::optional<Revision>(options.revision),
                  state()->call_to(options.timeout, options.node), done);
  });
  return std::min<std::uint64_t>(outcome.count, options.limit.value_or(SIZE_MAX));
}

}  // namespace paxledger
