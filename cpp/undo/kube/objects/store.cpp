#include "undo/kube/objects/store.hpp"

#include <condition_variable>
#include <mutex>

#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "client/history/diff.hpp"
#include "client/history/undo_start.hpp"
#include "client/keys/reads.hpp"
#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::kube {
namespace {

Result<void> check_stop(const std::stop_token& stop) {
  if (stop.stop_requested()) return Error{ErrorCode::shutting_down, "it was interrupted"};
  return {};
}

class ClusterStore final : public Store {
 public:
  ClusterStore(client::Client& client, std::stop_token stop)
      : client_(client), stop_(std::move(stop)) {}

  Result<Revision> revision_at(const kv::Moment& moment) override {
    return client::await<Result<Revision>>(
        [&](const auto& done) { client::find_revision(client_, moment, call_, done); });
  }

  Result<void> check_known(const kv::KeyRange& range, Revision revision) override {
    RETURN_IF_ERROR(client::await<Result<client::UndoStart>>([&](const auto& done) {
      client::find_undo_start(client_, {.range = range, .since = {revision, {}}}, call_, done);
    }));
    return {};
  }

  Result<std::vector<std::optional<StoredObject>>> get_many(
      std::vector<std::string> keys) override {
    std::vector<std::optional<StoredObject>> versions(keys.size());
    if (keys.empty()) return versions;
    ASSIGN_OR_RETURN(entries, client::await<Result<client::Entries>>([&](const auto& done) {
                       client::get_many(client_, std::move(keys), kv::Consistency::linearizable, {},
                                        call_, done);
                     }));
    for (std::size_t i = 0; i < versions.size(); ++i) {
      if (const auto& item = entries.items[i]) versions[i] = {item->value, item->revision};
    }
    return versions;
  }

  Result<std::optional<StoredObject>> get_at(const std::string& key, Revision revision) override {
    if (revision == Revision(0)) return std::optional<StoredObject>();
    const client::Outcome outcome = client::await([&](const auto& done) {
      client::read_key(client_, {.key = key, .moment = {revision, {}}}, call_, done);
    });
    if (outcome.code == ErrorCode::not_found) return std::optional<StoredObject>();
    if (!outcome.ok()) return outcome.error();
    return std::optional(StoredObject{outcome.value, outcome.revision});
  }

  // Unlike client::scan(), this fetches no page ahead. Most callers stop after a few keys.
  Result<void> scan(kv::KeyRange range, std::optional<Revision> revision,
                    const ItemVisitor& visit) override {
    if (revision == Revision(0)) return {};
    for (std::uint32_t limit = 16;; limit = 1000) {
      const SharedBytes read(
          kv::TransactionWriter().then({.keys = kv::Keys::of(range), .limit = limit}).encode());
      const client::Outcome outcome = client::await([&](const auto& done) {
        client_.view({.transaction = read, .revision = revision, .is_page = true}, call_, done);
      });
      if (!outcome.ok()) return outcome.error();
      ASSIGN_OR_RETURN(decoded, kv::decode_results(read.view(), outcome.value.view()));
      const kv::StepResult& page = decoded.results.front();
      const std::vector<kv::ScanItem> items = client::items_of(page.entries, outcome.value);
      if (!std::ranges::all_of(items, visit) || !page.more) return {};
      if (items.empty()) return Error{ErrorCode::bad_request, "the node gave an empty page"};
      range.from = kv::KeyRange::of_key(items.back().key.view()).to;
      revision = outcome.revision;
    }
  }

  Result<kv::PastPage> history(const kv::PastQuery& query) override {
    RETURN_IF_ERROR(check_stop(stop_));
    ASSIGN_OR_RETURN(reply, client::await<Result<wire::HistoryReply>>(
                                [&](const auto& done) { client_.history(query, call_, done); }));
    return std::move(reply.page);
  }

  Result<void> diff(const kv::KeyRange& range, Revision since, Revision until,
                    const DifferenceVisitor& visit) override {
    const auto pages =
        std::make_shared<client::Diff>(kv::DiffQuery{range, {since, {}}, {until, {}}}, call_.tie);
    while (pages->has_more()) {
      RETURN_IF_ERROR(check_stop(stop_));
      ASSIGN_OR_RETURN(page, client::await<Result<client::Diff::Page>>(
                                 [&](const auto& done) { pages->next(client_, call_, done); }));
      for (const kv::Difference& difference : page) visit(difference);
    }
    return {};
  }

  Commit commit(const std::vector<Write>& writes) override {
    kv::TransactionWriter writer;
    for (const Write& write : writes) {
      const kv::Keys key{write.key};
      writer.when({.keys = key, .number = write.expected.value()});
      if (write.value) writer.then({kv::Step::Kind::put, key, write.value->view()});
      if (write.removes) writer.then({kv::Step::Kind::remove, key});
    }
    const client::Outcome outcome = client_.commit(writer.encode(), call_).get();
    if (!outcome.cause.empty()) {
      return {.error = Error{outcome.code, outcome.cause, outcome.reason}, .is_refused = true};
    }
    if (!outcome.ok()) return {.error = outcome.error()};
    if (kv::choices_of(outcome.value.view()).starts_with('\0')) return {};
    return {.revision = outcome.revision};
  }

  [[nodiscard]] Timestamp now() const override { return os::wall_now(); }

  Result<void> pause(Duration duration) override { return pause_unless_stopped(duration, stop_); }

 private:
  client::Client& client_;
  client::CallOptions call_ = client::CallOptions().tied();
  std::stop_token stop_;
};

}  // namespace

Result<std::optional<StoredObject>> Store::get(const std::string& key) {
  ASSIGN_OR_RETURN(versions, get_many({key}));
  return versions.front();
}

Result<std::optional<kv::ScanItem>> Store::get_item(const std::string& key,
                                                    std::optional<Revision> revision) {
  std::optional<kv::ScanItem> found;
  RETURN_IF_ERROR(scan(kv::KeyRange::of_key(key), revision, [&found](const kv::ScanItem& item) {
    found = item;
    return false;
  }));
  return found;
}

Result<std::optional<Deletion>> Store::find_deletion(const std::string& key, Revision since) {
  const auto unless_pruned = [](const Error& error) -> Result<std::optional<Deletion>> {
    if (error.code != ErrorCode::pruned) return error;
    return std::optional<Deletion>();
  };
  kv::PastQuery query{.range = kv::KeyRange::of_key(key), .after = since, .count_max = 16};
  do {
    auto page = history(query);
    if (!page) return unless_pruned(page.error());
    for (const kv::PastChange& change : page->changes) {
      if (change.value) continue;
      const auto last = get_at(key, Revision(change.revision.value() - 1));
      if (!last) return unless_pruned(last.error());
      if (*last) return std::optional(Deletion{change.revision, **last});
    }
    query.from = std::move(page->next);
  } while (query.from);
  return std::optional<Deletion>();
}

Result<void> Store::each_change(const kv::KeyRange& range, Revision since, Revision until,
                                const std::function<void(const kv::PastChange&)>& visit) {
  if (since >= until) return {};
  kv::PastQuery query{.range = range, .from = kv::PastPlace{until, {}}, .after = since};
  while (query.from) {
    ASSIGN_OR_RETURN(page, history(query));
    for (const kv::PastChange& change : page.changes) visit(change);
    query.from = std::move(page.next);
  }
  return {};
}

Result<void> pause_unless_stopped(Duration duration, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, duration, [] { return false; });
  return check_stop(stop);
}

std::unique_ptr<Store> store_of(client::Client& client, std::stop_token stop) {
  return std::make_unique<ClusterStore>(client, std::move(stop));
}

}  // namespace paxledger::kube
