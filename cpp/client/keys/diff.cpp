#include "client/keys/diff.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace paxledger::client {

void find_revision(Client& client, const kv::Moment& moment, const CallOptions& call,
                   const Done<Revision>& done) {
  const kv::DiffQuery query{.since = moment, .until = moment, .limit = 0};
  client.diff(query, call, [done](const Result<kv::DiffPage>& page) {
    done(page ? Result<Revision>(page->until) : page.error());
  });
}

void Diff::next(Client& client, const CallOptions& call, const Done<Page>& done) {
  const auto take = [self = shared_from_this(), done](Result<kv::DiffPage> page) {
    auto rows = page ? kv::decode_rows(page->body) : page.error();
    if (!rows) return done(rows.error());
    kv::DiffQuery& query = self->query_;
    if (page->next && page->next == query.from) {
      return done(Error{ErrorCode::bad_request, "the node gave the same page again"});
    }
    query.since = {page->since, {}};
    query.until = {page->until, {}};
    query.limit -= std::min<std::uint64_t>(query.limit, rows->size());
    query.from = std::move(page->next);
    self->has_more_ = query.from.has_value();
    done(std::move(rows));
  };
  client.diff(query_, {call.deadline, call.endpoint, tie_}, take);
}

void Diff::rest(Client& client, const CallOptions& call, const Done<Page>& done) {
  if (!has_more_) return done(std::exchange(gathered_, {}));
  next(client, call, [self = shared_from_this(), &client, call, done](Result<Page> page) {
    if (!page) return done(page.error());
    self->gathered_.insert(self->gathered_.end(), std::make_move_iterator(page->begin()),
                           std::make_move_iterator(page->end()));
    self->rest(client, call, done);
  });
}

}  // namespace paxledger::client
