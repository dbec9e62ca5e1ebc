#include "client/history/diff.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/try.hpp"
#include "client/transport/async_calls.hpp"

namespace paxledger::client {

void find_revision(Client& client, const kv::Moment& moment, const CallOptions& call,
                   const Done<Revision>& done) {
  const kv::DiffQuery query{.since = moment, .until = moment, .limit = 0};
  client.diff(query, call, [done](const Result<kv::DiffPage>& page) {
    if (!page) return done(page.error());
    done(page->until);
  });
}

Diff::Diff(kv::DiffQuery query, DiffFilter filter) : Diff(std::move(query)) {
  filter_ = std::move(filter);
  if (!filter_.selects_all()) selected_left_ = std::exchange(query_.limit, UINT64_MAX);
}

void Diff::select(Page& rows) {
  std::erase_if(rows, [this](const kv::Difference& row) { return !filter_.selects(row); });
  if (rows.size() > selected_left_) rows.resize(selected_left_);
  selected_left_ -= rows.size();
}

Result<Diff::Page> Diff::advance(kv::DiffPage page) {
  ASSIGN_OR_RETURN(rows, kv::decode_rows(page.body));
  if (page.next && page.next == query_.from) {
    return Error{ErrorCode::bad_request, "the node gave the same page again"};
  }
  // Later pages must compare the same revisions, even if the query named a time or the present.
  query_.since = {page.since, {}};
  query_.until = {page.until, {}};
  query_.limit -= std::min<std::uint64_t>(query_.limit, rows.size());
  query_.from = std::move(page.next);
  select(rows);
  has_more_ = query_.from && selected_left_ > 0;
  return rows;
}

void Diff::next(Client& client, const CallOptions& call, const Done<Page>& done) {
  const auto take = [self = shared_from_this(), done](Result<kv::DiffPage> page) {
    if (!page) return done(page.error());
    done(self->advance(std::move(*page)));
  };
  client.diff(query_, {call.deadline, call.endpoint, tie_}, take);
}

void Diff::rest(Client& client, const CallOptions& call, const Done<Page>& done) {
  spawn(read_rest(client, {call.deadline, call.endpoint, tie_}), done);
}

Async<Result<Diff::Page>> Diff::read_rest(Client& client, CallOptions call) {
  const auto self = shared_from_this();
  const AsyncCalls calls(client);
  while (has_more_) {
    CO_ASSIGN_OR_RETURN(page, co_await calls.diff(query_, call));
    CO_ASSIGN_OR_RETURN(rows, advance(std::move(page)));
    std::ranges::move(rows, std::back_inserter(gathered_));
  }
  co_return std::exchange(gathered_, {});
}

}  // namespace paxledger::client
