// Lists what differs between two moments.
#pragma once

#include <memory>
#include <vector>

#include "client/history/diff_filter.hpp"
#include "client/transport/client.hpp"
#include "client/transport/pending.hpp"

namespace paxledger::client {

// Finds the revision of a moment. Errors: pruned; bad_request (a future revision).
void find_revision(Client& client, const kv::Moment& moment, const CallOptions& call,
                   const Done<Revision>& done);

// Reads the differences page by page. The deadline applies to each page. A node keeps nothing
// between two pages: each page says where the next one begins, so any node of the cluster can
// continue.
class Diff : public std::enable_shared_from_this<Diff> {
 public:
  using Page = std::vector<kv::Difference>;

  explicit Diff(kv::DiffQuery query, std::shared_ptr<ClusterTie> tie = nullptr)
      : query_(std::move(query)), tie_(tie ? std::move(tie) : std::make_shared<ClusterTie>()) {}

  // The limit of the query counts the rows that the filter selects.
  Diff(kv::DiffQuery query, DiffFilter filter);

  // Filters the rows that somebody else has read as the answer to question().
  void select(Page& rows);
  // Returns the question to pass to verify_diff(). Precondition: no page was read.
  [[nodiscard]] const kv::DiffQuery& question() const { return query_; }
  [[nodiscard]] bool has_more() const { return has_more_; }
  // Reads the next page. It may be empty although more pages follow.
  void next(Client& client, const CallOptions& call, const Done<Page>& done);
  // Reads all remaining pages, and joins them.
  void rest(Client& client, const CallOptions& call, const Done<Page>& done);

  // Both are known after the first page.
  [[nodiscard]] Revision since() const { return query_.since.revision.value_or(Revision(0)); }
  [[nodiscard]] Revision until() const { return query_.until.revision.value_or(Revision(0)); }

 private:
  // Returns the rows of a page, and moves the query behind them.
  [[nodiscard]] Result<Page> advance(kv::DiffPage page);
  Async<Result<Page>> read_rest(Client& client, CallOptions call);

  kv::DiffQuery query_;
  std::shared_ptr<ClusterTie> tie_;
  DiffFilter filter_;
  std::uint64_t selected_left_ = UINT64_MAX;  // With a filter, the limit is here.
  bool has_more_ = true;
  Page gathered_;
};

}  // namespace paxledger::client
