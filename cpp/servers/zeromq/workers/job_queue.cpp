#include "servers/zeromq/workers/job_queue.hpp"

#include <algorithm>
#include <bit>

#include "client/coordination/overview.hpp"
#include "client/coordination/watch.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "servers/zeromq/services.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::size_t kUncollectedTakesMax = 3;
constexpr Duration kPauseAfterFailedStep = std::chrono::milliseconds(200);
// Progress waits this long for a write that lists new jobs.
constexpr Duration kProgressDelay = std::chrono::milliseconds(20);
constexpr Duration kUnusedLeaseTimeMax = std::chrono::seconds(5);

// As the budget counts it: with its length in front.
std::uint64_t stored_size_of(std::string_view value) {
  return value.size() + (static_cast<std::uint64_t>(std::bit_width(value.size() | 1U)) + 6) / 7;
}

JobBatch batch_of(client::LoadedMessages loaded) {
  JobBatch batch{{}, std::move(loaded)};
  for (const kv::PagedMessage& message : batch.loaded.page.messages)
    batch.jobs.push_back({{message.number, message.number}, stored_size_of(message.value)});
  return batch;
}

}  // namespace

JobQueue::JobQueue(client::Client& client, kv::GroupKeys group, std::function<void()> changed)
    : background_(client.background()),
      group_(std::move(group)),
      name_(client::own_name(client.host())),
      changed_(std::move(changed)) {}

// --- calls of the front -------------------------------------------------------------------------

JobQueue::News JobQueue::collect() {
  const auto held = background_->lock();
  const auto has_returned = [](const Take& each) { return each.given.front().attempt > 1; };
  demand_ -= std::min(demand_, count_jobs(listed_));
  return {std::exchange(listed_, {}),
          expects_returned_ || std::ranges::any_of(takes_, has_returned), stage_ == Stage::ended};
}

void JobQueue::update(const JobProgress& progress, std::uint64_t demand) {
  const auto held = background_->lock();
  if (record_) record_->note(progress);
  demand_ = demand;
  advance();
}

void JobQueue::tick() {
  const auto held = background_->lock();
  if (stage_ != Stage::running || lease_ == kNoLease) return;
  if (is_taking_ || is_writing_ || !takes_.empty() || (record_ && !record_->empty())) {
    used_at_ = background_->now();
  } else if (background_->now() - used_at_ > kUnusedLeaseTimeMax) {
    record_.reset();  // The next take of any member deletes its summary.
    replace_lease();
  }
}

void JobQueue::close(client::Client::Callback done) {
  const auto held = background_->lock();
  if (stage_ == Stage::ended) return done({});
  stage_ = Stage::closing;
  closed_ = std::move(done);
  advance();
}

std::string JobQueue::problem() const {
  const auto held = background_->lock();
  return problem_.empty() ? read_problem_ : problem_;
}

// --- the order of the steps ---------------------------------------------------------------------

std::uint64_t JobQueue::wanted() const {
  if (stage_ != Stage::running || takes_.size() + listed_.size() >= kUncollectedTakesMax) return 0;
  std::uint64_t coming = count_jobs(listed_);
  for (const Take& each : takes_) coming += each.count;
  return std::min(demand_ - std::min(demand_, coming), count_max_);
}

bool JobQueue::has_settled_lease() const {
  if (lease_ == kNoLease) return false;
  return !record_ || record_->lease() == kNoLease || record_->lease() == lease_;
}

void JobQueue::advance() {
  if (background_->client() == nullptr) end();
  if (stage_ == Stage::ended) return;
  if (!is_writing_) advance_writing();
  if (!is_loading_ && !takes_.empty() && !takes_.back().batch) run(&JobQueue::load, &is_loading_);
  if (!is_taking_ && !is_polling_ && wanted() > 0) {
    if (!has_joined_) {
      run(&JobQueue::join, &is_taking_);
    } else if (!expects_jobs_) {
      run(&JobQueue::await_turn, &is_polling_);
    } else if (has_settled_lease()) {
      run(&JobQueue::take, &is_taking_);
    }
  }
  if (stage_ == Stage::closing && !is_taking_ && !is_writing_ && takes_.empty()) end();
}

void JobQueue::advance_writing() {
  const bool has_changes = record_ && record_->has_changes();
  const bool has_loaded = !takes_.empty() && takes_.front().batch;
  if (lease_ == kNoLease) {
    if (record_ || (has_joined_ && expects_jobs_ && wanted() > 0))
      run(&JobQueue::grant_lease, &is_writing_);
  } else if (has_loaded || !has_settled_lease() ||
             (has_changes && (is_write_due_ || stage_ == Stage::closing))) {
    run(&JobQueue::write, &is_writing_);
  } else if (has_changes && !is_delaying_) {
    run(&JobQueue::delay_write, &is_delaying_);
  }
}

Detached JobQueue::run(Step step, bool* is_under_way) {
  const auto self = shared_from_this();
  *is_under_way = true;
  const bool has_succeeded = co_await (this->*step)();
  if (!has_succeeded && stage_ == Stage::closing) end();
  if (!has_succeeded) co_await calls_.sleep(kPauseAfterFailedStep);
  *is_under_way = false;
  advance();
}

bool JobQueue::fail(const Error& error) {
  problem_ = error.message;
  // A restore has replaced the cluster, or the group is deleted. A new queue joins it again.
  if (error.code == ErrorCode::pruned || error.reason == Reason::no_group) end();
  return false;
}

// --- taking -------------------------------------------------------------------------------------

Async<bool> JobQueue::join() {
  const std::string body = kv::EditTopic::Edit{kv::EditTopic::Action::add_group}.encode();
  const kv::Operation command = kv::EditTopic{{group_.prefix, body}};
  const client::Outcome outcome = co_await calls_.execute(command, call_);
  if (!outcome.ok()) co_return fail(outcome.error());
  has_joined_ = true;
  co_return true;
}

// Waits at a node until a job is ready. This writes nothing.
Async<bool> JobQueue::await_turn() {
  // An answer shows that an outage is over.
  const Duration wait =
      problem_.empty() ? client::poll_wait(background_->host()) : kPauseAfterFailedStep;
  const auto reply = co_await calls_.turn(group_.prefix, seen_, wait, call_);
  if (!reply) co_return fail(reply.error());
  problem_.clear();
  expects_jobs_ = !reply->page.changes.empty();
  co_return true;
}

Async<bool> JobQueue::take() {
  const kv::Take::Request request{.lease = lease_,
                                  .count = static_cast<std::uint32_t>(wanted()),
                                  .attempts_max = kv::kWithoutSuspects,
                                  .has_others = true,
                                  .member = name_};
  const std::string body = request.encode();
  const kv::Operation command = kv::Take{{group_.prefix, body}};
  const client::Outcome outcome = co_await calls_.execute(command, call_);
  if (lease_ != request.lease) co_return true;
  if (!outcome.ok()) {
    const bool is_lease_gone =
        outcome.code == ErrorCode::not_found && outcome.reason != Reason::no_group;
    if (outcome.outcome_unknown || is_lease_gone) replace_lease();
    const bool asks_for_fewer = is_lack_of_room(outcome.reason) && request.count > 1;
    if (asks_for_fewer) count_max_ = (request.count + 9) / 10;
    co_return is_lease_gone || asks_for_fewer || fail(outcome.error());
  }

  problem_.clear();
  seen_ = std::max(seen_, outcome.revision);
  used_at_ = background_->now();
  count_max_ = std::min<std::uint64_t>(2 * count_max_, kv::kBatchMessagesMax);
  kv::Take::Taken taken = kv::Take::Taken::of(outcome.value.view());
  expects_jobs_ = taken.has_more;
  const bool has_new = !taken.given.empty() && taken.given.back().attempt == 1;
  if ((has_new || !taken.has_more) && std::exchange(expects_returned_, false)) changed_();
  if (taken.given.empty() && !taken.has_more) read_problem_.clear();
  if (taken.given.empty()) co_return !taken.is_held_back;
  Take& added =
      takes_.emplace_back(Take{outcome.revision, std::move(taken.given),
                               outcome.value.slice(outcome.value.size() - taken.page.size())});
  for (const kv::Take::Given& each : added.given) added.count += each.numbers.size();
  co_return true;
}

// If the bytes cannot be read, the jobs go back to the group, where a purge can delete them.
Async<bool> JobQueue::load() {
  const auto first_unloaded = [this] {
    return std::ranges::find_if(takes_, [](const Take& each) { return !each.batch; });
  };
  const LeaseId lease = lease_;
  const SharedBytes page = std::exchange(first_unloaded()->page, {});
  std::vector<kv::NumberRange> numbers;
  for (const kv::Take::Given& each : first_unloaded()->given) numbers.push_back(each.numbers);
  const std::string topic(kv::topic_of(group_.prefix));
  Result<client::LoadedMessages> loaded =
      co_await client::read_kept_messages(calls_, topic, std::move(numbers), page, call_);
  if (lease_ != lease) co_return true;
  if (!loaded) {
    replace_lease();
    read_problem_ = "the next ones cannot be read: " + loaded.error().message;
    co_return false;
  }
  read_problem_.clear();
  first_unloaded()->batch = batch_of(std::move(*loaded));
  co_return true;
}

// --- writing ------------------------------------------------------------------------------------

Async<bool> JobQueue::delay_write() {
  co_await calls_.sleep(kProgressDelay);
  is_write_due_ = true;
  co_return true;
}

Async<bool> JobQueue::write() {
  const LeaseId lease = lease_;
  kv::AppendWriter append;
  JobList added;
  std::size_t take_count = 0;
  for (std::uint64_t count = 0; take_count < takes_.size(); ++take_count) {
    const Take& each = takes_[take_count];
    count += each.count;
    if (!each.batch || count > kv::kBatchMessagesMax) break;
    if (!record_) record_.emplace(group_, each.token, name_);
    added.append(each.batch->jobs);
    for (const kv::Take::Given& given : each.given) {
      append.acknowledge(group_.prefix,
                         {.message = given.numbers.first,
                          .token = each.token,
                          .lease = lease,
                          .further = static_cast<std::uint32_t>(given.numbers.size() - 1)});
    }
  }
  // The lease may be replaced while the write succeeds, so these leave `takes_` only as a copy.
  JobBatches batches;
  for (std::size_t i = 0; i < take_count; ++i) batches.push_back(*takes_[i].batch);

  is_write_due_ = false;
  const std::string transaction = record_->begin_write(std::move(added), lease);
  const std::string body = append.empty() ? std::string() : append.encode(transaction);
  const kv::Operation command = append.empty() ? kv::Operation(kv::Transaction{transaction})
                                               : kv::Operation(kv::Append{body});
  const client::Outcome outcome = co_await calls_.execute(command, call_);
  const std::string_view value = outcome.value.view();
  auto written = QueueRecord::Written::yes;
  if (!outcome.ok() || !kv::choices_of(append.empty() ? value : ByteReader(value).sized()).empty())
    written = co_await find_out();
  if (written == QueueRecord::Written::never) end();
  if (stage_ == Stage::ended) co_return true;

  record_->end_write(written == QueueRecord::Written::yes);
  revoke_old_leases();
  if (written == QueueRecord::Written::no) {
    const bool has_lost_jobs =
        outcome.code == ErrorCode::not_found || outcome.code == ErrorCode::compare_failed;
    if (has_lost_jobs && lease_ == lease) replace_lease();
    co_return has_lost_jobs || fail(outcome.error());
  }
  problem_.clear();
  if (lease_ == lease)
    takes_.erase(takes_.begin(), takes_.begin() + static_cast<std::ptrdiff_t>(take_count));
  for (JobBatch& batch : batches) {
    if (!batch.jobs.empty()) listed_.push_back(std::move(batch));
  }
  if (take_count > 0) changed_();
  co_return true;
}

// Reads the summary, as soon as the cluster answers.
Async<QueueRecord::Written> JobQueue::find_out() {
  const std::string read =
      kv::TransactionWriter().then({.keys = {record_->summary_key()}}).encode();
  while (stage_ != Stage::ended) {
    const client::Outcome outcome = co_await calls_.commit(read, call_);
    const auto results = kv::decode_results(read, outcome.ok() ? outcome.value.view() : "");
    if (outcome.ok() && results) {
      const std::vector<kv::Entry> found = results->results.front().decode_entries();
      co_return record_->judge(found.empty() ? std::nullopt : std::optional(found.front().value));
    }
    fail(outcome.error());
    if (stage_ != Stage::running || background_->client() == nullptr) break;
    co_await calls_.sleep(kPauseAfterFailedStep);
  }
  co_return QueueRecord::Written::never;
}

// --- leases -------------------------------------------------------------------------------------

Async<bool> JobQueue::grant_lease() {
  const std::string body = kv::EditTopic::Edit{kv::EditTopic::Action::grant, kLeaseTtlMs}.encode();
  const kv::Operation command = kv::EditTopic{{group_.prefix, body}};
  const client::LeaseClock::time_point sent = background_->lease_now();
  const client::Outcome outcome = co_await calls_.execute(command, call_);
  if (!outcome.ok()) co_return fail(outcome.error());
  if (stage_ == Stage::ended || background_->client() == nullptr) co_return true;

  lease_ = LeaseId(kv::EditTopic::Edited::of(outcome.value.view()).count);
  used_at_ = background_->now();
  const auto lost = [self = shared_from_this(), lease = lease_](const std::string& /*reason*/) {
    if (self->lease_ == lease) self->replace_lease();
    self->advance();
  };
  const Duration ttl = std::chrono::milliseconds(kLeaseTtlMs);
  background_->renewals().keep(lease_, {ttl, ttl / 3, sent, lost, /*outlasts_outage=*/true});
  co_return true;
}

void JobQueue::replace_lease() {
  takes_.clear();
  if (lease_ != kNoLease) old_leases_.push_back(std::exchange(lease_, kNoLease));
  revoke_old_leases();
}

// The lease of the queue stays, and so does one that a write may be giving to it.
void JobQueue::revoke_old_leases() {
  std::erase_if(old_leases_, [this](LeaseId lease) {
    if (record_ && record_->may_have_lease(lease)) return false;
    background_->renewals().revoke(lease, call_);
    return true;
  });
}

void JobQueue::end() {
  if (std::exchange(stage_, Stage::ended) == Stage::ended) return;
  takes_.clear();
  listed_.clear();
  for (const LeaseId lease : std::exchange(old_leases_, {}))
    background_->renewals().revoke(lease, call_);
  if (lease_ == kNoLease) {
    closed_({});
  } else {
    background_->renewals().revoke(std::exchange(lease_, kNoLease), call_, closed_);
  }
  changed_();
}

}  // namespace paxledger::zeromq
