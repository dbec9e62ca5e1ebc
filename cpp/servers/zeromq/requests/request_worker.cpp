#include "servers/zeromq/requests/request_worker.hpp"

#include <algorithm>

#include "servers/zeromq/requests/stored_value.hpp"

namespace paxledger::zeromq {
namespace {

// A worker can fail on a request, as the command of `paxledger work` can.
constexpr std::uint32_t kRequestAttemptsMax = 5;
// The unanswered requests of a DEALER or ROUTER worker. zmq_proxy queues as many for each.
constexpr std::size_t kRequestsOfWorkerMax = 1000;
// The workers of an entry share this many, because a group gives out at most 50,000.
constexpr std::size_t kRequestsOfWorkersMax = 20'000;
// Beyond this, only a worker without a request gets one.
constexpr std::size_t kRequestBytesOfWorkersMax = std::size_t{32} << 20;
constexpr std::size_t kAnsweredBytesMax = std::size_t{16} << 20;  // about 65,000 requests
constexpr Duration kFullWorkerNotedAfter = std::chrono::minutes(1);

// Returns the value that stores a reply, or nothing after it has counted the refusal. The frames
// begin with the token.
std::optional<std::string_view> value_of_reply(zmtp::Event event, zmtp::Frames frames,
                                               bool is_verbatim, Tally& tally,
                                               std::string& buffer) {
  const bool has_delimiter = !is_verbatim && frames.size() > 2 && frames[1].empty();
  return stored_value(event, frames.subspan(has_delimiter ? 2 : 1), is_verbatim, tally, buffer);
}

}  // namespace

RequestWorkerParts::RequestWorkerParts(const EntryParts& its_entry)
    : entry(its_entry),
      pool(entry.services, entry.tally, entry.settings, kRequestAttemptsMax),
      answered(kAnsweredBytesMax),
      last_sending(entry.services.client.host().random() >> 16) {}

RequestWorker::RequestWorker(Connection& connection, RequestWorkerParts& parts)
    : connection_(connection),
      parts_(parts),
      is_rep_(connection.peer().type == zmtp::SocketType::rep) {
  parts_.pool.add(*this);
}

// If the front stops, the worker is not to blame.
RequestWorker::~RequestWorker() {
  parts_.pool.remove(*this);
  if (!jobs_.empty() && !is_draining_) {
    if (jobs_.front().is_alone) {
      fail(remove(jobs_.begin()), client::Verdict::Kind::failed,
           "the worker disconnected without a reply");
    } else {
      parts_.suspects.add_strike(jobs_.front().message->number());
    }
  }
  give_all_back();
}

// --- requests -----------------------------------------------------------------------------------

std::size_t RequestWorker::window() const {
  if (is_rep_ || parts_.request_bytes >= kRequestBytesOfWorkersMax) return 1;
  return std::clamp<std::size_t>(kRequestsOfWorkersMax / parts_.pool.size(), 1,
                                 kRequestsOfWorkerMax);
}

std::size_t RequestWorker::room() const {
  if (is_draining_ || !connection_.can_write() || parts_.writer.is_full()) return 0;
  if (trial_ || (!jobs_.empty() && now() < trial_ends_at_)) return 0;
  return window() - std::min(window(), jobs_.size());
}

void RequestWorker::give(std::shared_ptr<client::Message> message) {
  const auto trial_time = parts_.suspects.trial_time(message->number(), message->attempt());
  if (!trial_time) {
    trial_ends_at_ = {};
    return send(std::move(message), /*may_be_alone=*/!active_at_);
  }
  trial_ = Trial{std::move(message), *trial_time};
  begin_trial_if_due();
}

// A worker may never answer some of its requests, so a trial does not wait for those.
void RequestWorker::begin_trial_if_due() {
  if (!trial_ || (active_at_ && now() - *active_at_ < trial_->time)) return;
  trial_ends_at_ = now() + trial_->time;
  send(std::move(trial_->message), /*may_be_alone=*/true);
  trial_.reset();
}

void RequestWorker::send(std::shared_ptr<client::Message> message, bool may_be_alone) {
  const StoredFrames stored(message->value());
  Job job{.token = std::to_string(message->number().value()),
          .is_verbatim = stored.is_verbatim && !is_rep_,
          .is_alone = may_be_alone && jobs_.empty()};
  if (!is_rep_) job.token += "-" + std::to_string(++parts_.last_sending);

  zmtp::Frames frames = stored.frames;
  if (stored.is_verbatim && is_rep_) frames = frames.subspan(envelope_size(frames, true));
  std::string& out = connection_.out();
  zmtp::append_frame(out, job.token, true);
  if (!job.is_verbatim) zmtp::append_frame(out, {}, true);
  zmtp::append_message(out, frames);

  if (jobs_.empty()) {
    oldest_since_ = now();
  } else {
    jobs_.front().is_alone = false;
  }
  if (!active_at_) active_at_ = now();
  parts_.request_bytes += message->value().size();
  job.message = std::move(message);
  jobs_.push_back(std::move(job));
}

// --- replies ------------------------------------------------------------------------------------

// A message without a token, such as the empty one of ZMQ_PROBE_ROUTER, has no requester. The
// ROUTER of zmq_proxy drops it too.
void RequestWorker::on_event(zmtp::Event event, const zmtp::Decoder& decoder) {
  if (event != zmtp::Event::message && event != zmtp::Event::too_large) return;
  const zmtp::Frames frames = decoder.frames();
  if (frames.size() < (event == zmtp::Event::message ? 2 : 1)) return;
  const auto job = std::ranges::find(jobs_, frames[0], &Job::token);
  if (job != jobs_.end()) return on_first_reply(job, event, frames);
  if (is_rep_) return;

  Tally& tally = parts_.entry.tally;
  const auto* const answered = parts_.answered.find(std::string(frames[0]));
  if (answered == nullptr) {
    return tally.warn("stray",
                      "dropped a message of a worker, because its first frame names no request");
  }
  std::string buffer;
  if (const auto value = value_of_reply(event, frames, answered->is_verbatim, tally, buffer))
    parts_.writer.add_further(answered->replies, *value);
}

void RequestWorker::on_first_reply(const std::deque<Job>::iterator& place, zmtp::Event event,
                                   zmtp::Frames frames) {
  const Job job = remove(place);
  active_at_ = now();
  parts_.suspects.forget(job.message->number());
  std::string buffer;
  if (const auto value =
          value_of_reply(event, frames, job.is_verbatim, parts_.entry.tally, buffer)) {
    auto replies = parts_.writer.add_first(job.message, *value);
    if (!is_rep_) parts_.answered.put(job.token, {std::move(replies), job.is_verbatim});
  } else {
    fail(job, client::Verdict::Kind::dead, "the reply is too large");
  }
  shut_if_done();
  parts_.pool.fill();
}

RequestWorker::Job RequestWorker::remove(const std::deque<Job>::iterator& place) {
  if (place == jobs_.begin()) oldest_since_ = now();
  Job job = std::move(*place);
  jobs_.erase(place);
  parts_.request_bytes -= job.message->value().size();
  return job;
}

// --- failures and the end -----------------------------------------------------------------------

void RequestWorker::fail(const Job& job, client::Verdict::Kind kind, const std::string& error) {
  job.message->see();
  parts_.pool.settle({job.message}, {.kind = kind, .error = error});
}

void RequestWorker::give_all_back() {
  client::Messages messages;
  while (!jobs_.empty()) messages.push_back(remove(jobs_.begin()).message);
  if (trial_) messages.push_back(std::move(trial_->message));
  trial_.reset();
  parts_.pool.settle(std::move(messages), {.kind = client::Verdict::Kind::unseen});
}

// The time of a request begins when all earlier ones are answered, since it may wait behind them.
void RequestWorker::tick(Instant now) {
  shut_if_done();
  if (!is_draining_ && connection_.can_write()) begin_trial_if_due();
  if (!accepts_input()) oldest_since_ = now;
  const std::optional<Duration> timeout = parts_.entry.settings.worker_timeout;
  if (!timeout || jobs_.empty() || now - oldest_since_ < *timeout) return;
  const std::string why = "the worker did not reply within " +
                          std::to_string(*timeout / std::chrono::seconds(1)) + " s";
  fail(remove(jobs_.begin()), client::Verdict::Kind::failed, why);
  give_all_back();
  connection_.refuse(PeerRefusal::silent_worker, why);
}

void RequestWorker::drain() {
  is_draining_ = true;
  shut_if_done();
}

// The front stops when its workers have gone, and a large reply needs its request until then.
void RequestWorker::shut_if_done() {
  if (is_draining_ && jobs_.empty() && !parts_.writer.has_queued()) connection_.shut();
}

void RequestWorker::add_to(EntryReport& report) const {
  const bool is_full = jobs_.size() > 1 && jobs_.size() >= window();
  if (!is_full || !active_at_ ||
      now() - std::max(*active_at_, oldest_since_) < kFullWorkerNotedAfter)
    return;
  const std::string warning =
      "a worker gets no more requests, because it has answered none of its requests for a minute; "
      "each request needs a reply";
  if (std::ranges::count(report.warnings, warning) == 0) report.warnings.push_back(warning);
}

}  // namespace paxledger::zeromq
