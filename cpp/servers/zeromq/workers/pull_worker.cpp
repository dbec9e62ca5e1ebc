#include "servers/zeromq/workers/pull_worker.hpp"

#include "core/recipes/frames.hpp"
#include "servers/zeromq/workers/pull_pool.hpp"

namespace paxledger::zeromq {
namespace {

// A socket gets no further job while this much has no receipt.
constexpr std::uint64_t kPullUnconfirmedMax = 1000;
constexpr std::uint64_t kPullUnconfirmedBytesMax = std::uint64_t{1} << 20;

}  // namespace

PullWorker::PullWorker(Connection& connection, const EntryParts& parts, PullPool& pool)
    : connection_(connection),
      parts_(parts),
      pool_(pool),
      receipts_(connection, loop_, parts.settings, [this] { on_receipts(); }),
      claimed_(pool.absences().claim(receipts_)) {
  resolve_return();
  pool_.add(*this);
}

PullWorker::~PullWorker() {
  leave_pool();
}

void PullWorker::leave_pool() {
  WorkerEnd end{.is_stuck = !has_settled_ && awaits_receipt()};
  if (busy_since_) end.trial_time = trial_length_ + 2 * (loop_.now() - *busy_since_);
  if (claimed_) end = std::move(*claimed_);
  end.jobs.append(confirmed_);
  end.jobs.append(unconfirmed_);
  end.jobs.append(unsent_);

  if (is_draining_) return pool_.remove(*this, end.jobs);
  const std::optional<Absence> absence = receipts_.absence(large_job_.has_value());
  if (!absence) return pool_.remove_ended(*this, end);
  JobList unreceived = std::exchange(end.jobs, {});
  unreceived.move_front_to(end.jobs, unreceived.size() - receipts_.unreceived() - unsent_.size());
  pool_.absences().add(*absence, std::move(end));
  pool_.remove(*this, unreceived);
}

// --- sending ------------------------------------------------------------------------------------

bool PullWorker::has_byte_room(std::uint64_t further_bytes) const {
  return connection_.output_bytes() < LargeJob::kPartBytes &&
         unconfirmed_.bytes() + further_bytes < kPullUnconfirmedBytesMax;
}

std::uint64_t PullWorker::room() const {
  if (is_draining_ || large_job_ || !connection_.can_write() || !has_byte_room(0)) return 0;
  return claimed_ ? receipts_.room() : kPullUnconfirmedMax - unconfirmed_.size();
}

std::uint64_t PullWorker::give(JobBatch& batch, std::uint64_t count_max) {
  const std::uint64_t count = std::min({count_max, room(), batch.jobs.size()});
  if (count == 0) return 0;
  if (!busy_since_) busy_since_ = loop_.now();
  if (const std::uint64_t sent = give_small(batch.messages().first(count)); sent > 0) {
    batch.jobs.move_front_to(unconfirmed_, sent);
    return sent;
  }
  receipts_.ask();  // No PING may come between the parts.
  large_job_.emplace(connection_, parts_, batch.messages().front());
  batch.jobs.move_front_to(unsent_, 1);
  continue_large_job();
  return 1;
}

// Returns how many it has sent before the first that is large or finds no room.
std::uint64_t PullWorker::give_small(std::span<const kv::PagedMessage> messages) {
  std::vector<std::string_view> frames;
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;
  for (const kv::PagedMessage& message : messages) {
    if (message.value.size() > LargeJob::kPartBytes || !has_byte_room(bytes)) break;
    recipes::decode_frames(message.value, frames);
    std::string& out = connection_.out();
    const std::size_t before = out.size();
    zmtp::append_message(out, frames);
    receipts_.note_sent(1, out.size() - before);
    bytes += message.value.size();
    ++count;
  }
  return count;
}

void PullWorker::continue_large_job() {
  if (!large_job_->send_part()) return;
  unsent_.move_front_to(unconfirmed_, 1);
  receipts_.note_sent(1, large_job_->size());
  receipts_.ask();
  large_job_.reset();
}

void PullWorker::on_output_empty() {
  if (large_job_) continue_large_job();
  if (large_job_ && !large_job_->needs_value()) return;
  if (is_draining_ && !awaits_receipt()) connection_.shut();
  pool_.wake();
}

void PullWorker::drain() {
  is_draining_ = true;
  connection_.wake();
}

// --- receipts -----------------------------------------------------------------------------------

void PullWorker::on_event(zmtp::Event event, const zmtp::Decoder& decoder) {
  if (event == zmtp::Event::pong) receipts_.on_pong(decoder.data());
}

void PullWorker::resolve_return() {
  if (!claimed_ || receipts_.returned() == SocketReceipts::Return::probing) return;
  WorkerEnd earlier = *std::exchange(claimed_, std::nullopt);
  if (receipts_.returned() == SocketReceipts::Return::other_socket) return pool_.note_end(earlier);
  earlier.jobs.append(confirmed_);
  confirmed_ = std::move(earlier.jobs);
  busy_since_ = loop_.now() - earlier.trial_time / 2;
}

void PullWorker::on_receipts() {
  resolve_return();
  const std::uint64_t confirmed_count = unconfirmed_.size() - receipts_.unconfirmed();
  std::uint64_t first_receipts = 0;
  while (unconfirmed_.size() > receipts_.unconfirmed()) {
    JobSpan span = unconfirmed_.pop_front(unconfirmed_.size() - receipts_.unconfirmed());
    if (span.state == JobSpan::State::unreceived) {
      span.state = JobSpan::State::received;
      first_receipts += span.numbers.size();
    }
    confirmed_.push_back(span);
  }
  JobList settled;
  confirmed_.move_front_to(settled, receipts_.take_settled());
  has_settled_ = has_settled_ || !settled.empty();
  pool_.note_receipts(confirmed_count, first_receipts, settled);
  if (is_draining_) connection_.wake();
}

// --- orders of the pool -------------------------------------------------------------------------

void PullWorker::note_survived_trial() {
  for (JobList* const jobs : {&confirmed_, &unconfirmed_, &unsent_}) jobs->set_strikes(0);
  trial_length_ = loop_.now() - busy_since_.value_or(loop_.now());
  busy_since_ = loop_.now();
}

void PullWorker::note_given_back() {
  for (JobList* const jobs : {&confirmed_, &unconfirmed_, &unsent_})
    jobs->set_state(JobSpan::State::given_back);
  if (claimed_) claimed_->jobs.set_state(JobSpan::State::given_back);
}

}  // namespace paxledger::zeromq
