// Lists the changes of a range, the newest first.
#pragma once

#include <algorithm>

#include "client/transport/client.hpp"

namespace paxledger::client {

// Reads the changes page by page. The deadline applies to each page. A node keeps nothing between
// two pages: each page says where the next one begins, so any node of the cluster can continue.
class History : public std::enable_shared_from_this<History> {
 public:
  using Page = std::vector<kv::PastChange>;

  // Selects at most `limit` changes up to `newest` and above `after`.
  History(kv::KeyRange range, std::optional<Revision> newest, Revision after, std::size_t limit)
      : query_{.range = std::move(range), .after = after}, left_(limit) {
    if (newest) query_.from = {*newest, {}};
  }

  // Returns the same selection as a question for verify_diff(). Precondition: no page was read.
  [[nodiscard]] kv::DiffQuery question() const {
    kv::DiffQuery question{query_.range, {query_.after, {}}, {}, {}, true, left_};
    if (query_.from) question.until.revision = query_.from->revision;
    return question;
  }
  [[nodiscard]] bool has_more() const { return left_ > 0; }
  void next(Client& client, const CallOptions& call, const Done<Page>& done) {
    query_.count_max = static_cast<std::uint32_t>(std::min<std::size_t>(left_, 1000));
    const auto take = [self = shared_from_this(), done](Result<wire::HistoryReply> reply) {
      if (!reply) return done(reply.error());
      auto& [changes, following] = reply->page;
      self->left_ -= std::min(self->left_, changes.size());
      if (!following) self->left_ = 0;
      self->query_.from = std::move(following);
      done(std::move(changes));
    };
    client.history(query_, {call.deadline, call.endpoint, tie_}, take);
  }

 private:
  kv::PastQuery query_;
  std::size_t left_;
  std::shared_ptr<ClusterTie> tie_ = std::make_shared<ClusterTie>();
};

}  // namespace paxledger::client
