#include "servers/zeromq/requests/rep_worker.hpp"

#include "core/recipes/frames.hpp"
#include "servers/zeromq/senders/sender.hpp"

namespace paxledger::zeromq {

RepWorker::RepWorker(Connection& connection, Services& services, Tally& tally, WorkerPool& pool,
                     Duration silence_max)
    : connection_(connection),
      services_(services),
      tally_(tally),
      pool_(pool),
      silence_max_(silence_max) {
  pool_.add(*this);
}

// If the front stops, the worker is not to blame.
RepWorker::~RepWorker() {
  pool_.remove(*this);
  end_attempt(is_draining_ ? client::Verdict::Kind::unseen : client::Verdict::Kind::failed,
              "the worker disconnected without a reply");
}

std::size_t RepWorker::room() const {
  return !message_ && !is_draining_ && connection_.can_write() ? 1 : 0;
}

void RepWorker::give(std::shared_ptr<client::Message> message) {
  message_ = std::move(message);
  number_ = std::to_string(message_->number().value());
  given_at_ = services_.loop.now();

  std::vector<std::string_view> frames;
  recipes::decode_frames(message_->value(), frames);
  std::string& out = connection_.out();
  zmtp::append_frame(out, number_, true);
  zmtp::append_frame(out, {}, true);
  zmtp::append_message(out, frames);
}

void RepWorker::on_event(zmtp::Event event, const zmtp::Decoder& decoder) {
  if (event != zmtp::Event::message && event != zmtp::Event::too_large) return;
  const zmtp::Frames frames = decoder.frames();
  const bool is_reply = message_ && frames.size() >= (event == zmtp::Event::message ? 3 : 2) &&
                        frames[0] == number_ && frames[1].empty();
  if (!is_reply) return;

  std::string buffer;
  if (const auto value =
          value_of(event, frames.subspan(2), client::kReplyBytesMax, tally_, buffer)) {
    std::exchange(message_, nullptr)->reply(*value, services_.errands.begin());
  } else {
    end_attempt(client::Verdict::Kind::dead, "the reply is too large");
  }
  if (is_draining_) connection_.shut();
  pool_.fill();
}

void RepWorker::end_attempt(client::Verdict::Kind kind, const std::string& error) {
  if (!message_) return;
  if (kind != client::Verdict::Kind::unseen) message_->see();
  pool_.settle({std::exchange(message_, nullptr)}, {.kind = kind, .error = error});
}

void RepWorker::tick(Instant now) {
  if (!message_ || now - given_at_ < silence_max_) return;
  const std::string why = "the worker did not reply within " +
                          std::to_string(silence_max_ / std::chrono::seconds(1)) + " s";
  end_attempt(client::Verdict::Kind::failed, why);
  connection_.refuse(PeerRefusal::silent_worker, why);
}

void RepWorker::drain() {
  is_draining_ = true;
  if (!message_) connection_.shut();
}

}  // namespace paxledger::zeromq
