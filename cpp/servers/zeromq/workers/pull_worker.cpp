#include "servers/zeromq/workers/pull_worker.hpp"

#include "core/recipes/frames.hpp"

namespace paxledger::zeromq {
namespace {

// With either of these, a socket has no room.
constexpr std::size_t kPullUnconfirmedMax = 1000;
constexpr std::size_t kPullOutputBytesMax = std::size_t{2} << 20;

}  // namespace

PullWorker::PullWorker(Connection& connection, WorkerPool& pool, std::uint64_t resend)
    : connection_(connection), pool_(pool), receipts_(resend) {
  pool_.add(*this);
}

// Closing the member instead would count as a crash, and the messages would come back one by one.
PullWorker::~PullWorker() {
  pool_.remove(*this);
  pool_.settle({unsettled_.begin(), unsettled_.end()}, {.kind = client::Verdict::Kind::unseen});
}

std::size_t PullWorker::room() const {
  const bool is_blocked = connection_.output_bytes() >= kPullOutputBytesMax;
  if (is_draining_ || is_blocked || !connection_.can_write()) return 0;
  return kPullUnconfirmedMax - receipts_.unconfirmed();
}

void PullWorker::give(std::shared_ptr<client::Message> message) {
  std::vector<std::string_view> frames;
  recipes::decode_frames(message->value(), frames);
  zmtp::append_message(connection_.out(), frames);
  receipts_.note_sent(1);
  unsettled_.push_back(std::move(message));
}

void PullWorker::on_output_empty() {
  if (!connection_.peer().has_commands) {
    receipts_.confirm_all();
    settle();
  } else if (const std::string context = receipts_.take_ping(); !context.empty()) {
    zmtp::append_ping(connection_.out(), context);
  }
  if (is_draining_ && receipts_.unconfirmed() == 0) connection_.shut();
  pool_.fill();
}

void PullWorker::on_event(zmtp::Event event, const zmtp::Decoder& decoder) {
  if (event != zmtp::Event::pong) return;
  receipts_.on_pong(decoder.data());
  settle();
  connection_.wake();
}

void PullWorker::settle() {
  const auto end = unsettled_.begin() + static_cast<std::ptrdiff_t>(receipts_.take_settled());
  pool_.settle({unsettled_.begin(), end}, {.kind = client::Verdict::Kind::done});
  unsettled_.erase(unsettled_.begin(), end);
}

void PullWorker::drain() {
  is_draining_ = true;
  connection_.wake();
}

}  // namespace paxledger::zeromq
