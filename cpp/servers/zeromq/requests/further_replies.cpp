#include "servers/zeromq/requests/further_replies.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::size_t kFollowedBytesMax = std::size_t{16} << 20;  // about 65,000 requests
constexpr std::size_t kUnclaimedBytesMax = std::size_t{8} << 20;
constexpr int kChangesInTurnMax = 1000;
constexpr Duration kPauseAfterFailedWatch = std::chrono::milliseconds(200);

}  // namespace

FurtherReplies::FurtherReplies(const EntryParts& parts)
    : parts_(parts), followed_(kFollowedBytesMax), unclaimed_(kUnclaimedBytesMax) {}

void FurtherReplies::Followed::pass_on(const client::StoredReply& reply,
                                       const std::optional<SharedBytes>& value) {
  if (reply.index <= last_index) return;
  last_index = reply.index;
  deliver(reply, value);
}

void FurtherReplies::expect(Revision request) {
  if (watch_) return;
  if (!begins_after_) begins_after_ = request;
  if (!pause_.is_pending()) start_watch();
}

void FurtherReplies::follow(Revision request, Deliver deliver, std::size_t bytes) {
  Followed followed{std::move(deliver)};
  if (const auto early = unclaimed_.take(request)) {
    for (const client::StoredReply& reply : *early) followed.pass_on(reply, std::nullopt);
  }
  followed_.put(request, std::move(followed), bytes);
}

void FurtherReplies::start_watch() {
  client::WatchQuery query{
      .range = kv::KeyRange::of_prefix(client::further_replies_prefix(parts_.settings.topic)),
      .after = begins_after_};
  watch_ = std::make_shared<client::Watch>(parts_.services.client, std::move(query),
                                           client::CallOptions());
  watch_->start(callbacks_.posted([this](const client::Outcome& /*outcome*/) { take_changes(); }));
}

void FurtherReplies::take_changes() {
  const auto again = callbacks_.posted([this] { take_changes(); });
  for (int i = 0; i < kChangesInTurnMax; ++i) {
    const Result<client::Changes> changes = watch_->take(/*whole=*/false);
    if (!changes) return on_failed(changes.error());
    if (changes->empty()) return watch_->when_ready(again);
    accept(changes->front());
  }
  again();
}

void FurtherReplies::accept(const client::Change& change) {
  if (change.deleted) return;
  const auto reply = client::further_reply_in(parts_.settings.topic, change.entry);
  if (!reply) return;
  if (Followed* const followed = followed_.find(reply->request))
    return followed->pass_on(*reply, SharedBytes::copy_of(change.entry.value));
  auto replies = unclaimed_.take(reply->request).value_or(std::vector<client::StoredReply>());
  replies.push_back(*reply);
  const std::size_t bytes = replies.capacity() * sizeof(client::StoredReply);
  unclaimed_.put(reply->request, std::move(replies), bytes);
}

// A watch that has started outlasts outages. If it fails, its place is pruned or belongs to another
// cluster, and the next request begins a new one.
void FurtherReplies::on_failed(const Error& error) {
  watch_.reset();
  if (client::is_retryable(error.code)) {
    pause_ = parts_.services.loop.after(kPauseAfterFailedWatch, [this] { start_watch(); });
    return;
  }
  parts_.tally.warn("further", "earlier requests get no further replies: " + error.message);
  begins_after_.reset();
  followed_.clear();
  unclaimed_.clear();
}

}  // namespace paxledger::zeromq
