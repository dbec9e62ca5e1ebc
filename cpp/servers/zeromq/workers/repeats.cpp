#include "servers/zeromq/workers/repeats.hpp"

#include "core/kv/topics/reading.hpp"

namespace paxledger::zeromq {
namespace {

constexpr Duration kPauseAfterFailedRepeat = std::chrono::milliseconds(500);

// One read has rising numbers, and is as large as a take.
bool fits_into_read(const JobList& read, const JobSpan& next) {
  if (read.empty()) return true;
  return read.spans().back().numbers.last < next.numbers.first &&
         read.size() + next.numbers.size() <= kv::kBatchMessagesMax &&
         read.bytes() + next.bytes <= kv::kMessageBytesAtOnceMax;
}

}  // namespace

Repeats::Repeats(Services& services, std::string topic, std::function<void(const JobList&)> changed)
    : services_(services), topic_(std::move(topic)), changed_(std::move(changed)) {}

std::uint64_t Repeats::size() const {
  return count_jobs(loaded_) + reading_.size() + unread_.size();
}

void Repeats::read_ahead() {
  if (unread_.empty() || !reading_.empty() || loaded_.size() > 1) return;
  if (services_.loop.now() < paused_until_) return;
  while (!unread_.empty() && fits_into_read(reading_, unread_.spans().front()))
    reading_.push_back(unread_.pop_front());
  std::vector<kv::NumberRange> numbers;
  for (const JobSpan& span : reading_.spans()) numbers.push_back(span.numbers);
  const client::AsyncCalls calls(services_.client);
  spawn(client::read_kept_messages(calls, topic_, std::move(numbers), {}, {}),
        callbacks_.posted([this](const Result<client::LoadedMessages>& read) { on_read(read); }));
}

void Repeats::on_read(const Result<client::LoadedMessages>& read) {
  if (!read) {
    problem_ = "those that have come back cannot be read: " + read.error().message;
    paused_until_ = services_.loop.now() + kPauseAfterFailedRepeat;
    reading_.append(unread_);
    unread_ = std::exchange(reading_, {});
    return;
  }
  problem_.clear();
  JobBatch batch{{}, *read};
  JobList dropped;
  auto message = read->page.messages.begin();
  while (!reading_.empty()) {
    const JobSpan job = reading_.pop_front(1);
    const bool is_kept =
        message != read->page.messages.end() && message->number == job.numbers.first;
    (is_kept ? batch.jobs : dropped).push_back(job);
    if (is_kept) ++message;
  }
  batch.loaded.page.messages.resize(batch.jobs.size());
  if (!batch.jobs.empty()) loaded_.push_back(std::move(batch));
  changed_(dropped);
}

JobList Repeats::take_all() {
  callbacks_.drop_all();
  problem_.clear();
  JobList all;
  for (const JobBatch& batch : std::exchange(loaded_, {})) all.append(batch.jobs);
  all.append(std::exchange(reading_, {}));
  all.append(std::exchange(unread_, {}));
  return all;
}

}  // namespace paxledger::zeromq
