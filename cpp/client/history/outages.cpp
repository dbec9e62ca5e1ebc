#include "client/history/outages.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "base/try.hpp"
#include "client/history/outage_detector.hpp"
#include "client/transport/async_calls.hpp"
#include "client/transport/background.hpp"
#include "core/kv/commands/command.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::client {
namespace {

constexpr Timestamp kEndOfTime(UINT64_MAX);

std::string revisions_text(const Outage& outage) {
  const std::string last = std::to_string(outage.until.value());
  if (outage.after.next() == outage.until) return "revision " + last;
  return "revisions " + std::to_string(outage.after.next().value()) + " to " + last;
}

std::string cause_text(const Outage& outage) {
  if (outage.is_before_start) return revisions_text(outage) + ", from before the mirror's start";
  const std::string time = to_utc_text(outage.ended);
  return revisions_text(outage) + ", which the mirror got only at " +
         time.substr(0, time.find('.')) + "Z";
}

std::string unplaced_time_text(const Outage& outage) {
  return "the times are unknown for " + cause_text(outage) +
         ", so the named time may be before or after any of these changes. Name a revision "
         "instead: `paxledger activity --since " +
         std::to_string(outage.after.value()) + " --until " + std::to_string(outage.until.value()) +
         "` shows their bursts";
}

// Returns the time from which the reports decide on a revision that arrives at `time`.
Timestamp first_relevant_time(Timestamp time) {
  const std::uint64_t lag = OutageDetector::kLagMicrosecondsMax;
  return Timestamp(time.microseconds() - std::min(lag, time.microseconds()));
}

// The number that all commands of one connection to etcd have.
std::optional<std::uint64_t> connection_of(const kv::Operation& operation) {
  if (const auto* report = std::get_if<kv::ReportProgress>(&operation)) return report->follower;
  if (const auto* part = std::get_if<kv::MirrorRevision>(&operation)) return part->head().follower;
  if (const auto* follow = std::get_if<kv::FollowEtcd>(&operation)) {
    return kv::MirrorMark::parse(follow->mark).follower;
  }
  return std::nullopt;
}

// Gets a command of the mirror and the time of its block. Returns whether to continue.
using MirrorCommandVisitor = std::function<bool(const kv::Operation&, Timestamp)>;

// Returns whether the visitor wants more.
Result<bool> visit_mirror_commands(const wire::ChainReply& page,
                                   const MirrorCommandVisitor& visit) {
  for (const SharedBytes& bytes : page.blocks) {
    ASSIGN_OR_RETURN(block, ledger::decode_block(bytes));
    const auto commands = *ledger::split_ops(block.ops.view(), block.header.op_count);
    for (const std::string_view each : commands) {
      const auto command = kv::parse_command(each);
      if (!command || !connection_of(command->operation)) continue;
      if (!visit(command->operation, block.header.proposal.timestamp)) return false;
    }
  }
  return true;
}

// One search. Its arguments must outlive it.
class OutageSearch {
 public:
  OutageSearch(Client& client, const kv::MirrorState& mirror, const CallOptions& call)
      : client_(client), mirror_(mirror), call_(call) {}

  Async<Result<Outages>> run(kv::Moment since, kv::Moment until) {
    CO_ASSIGN_OR_RETURN(oldest, co_await read(Height(0)));
    CO_ASSIGN_OR_RETURN(start_revision, start_revision_in(oldest));
    CO_ASSIGN_OR_RETURN(from, co_await time_of(since, Timestamp()));
    CO_ASSIGN_OR_RETURN(to, co_await time_of(until, kEndOfTime));
    head_ = oldest.head;
    const PageTest is_too_early = [&](Timestamp time, std::optional<std::uint64_t> /*connection*/) {
      return time < first_relevant_time(from);
    };
    CO_ASSIGN_OR_RETURN(first, co_await first_failing(oldest.first, is_too_early));
    OutageDetector detector(mirror_.gaps, start_revision, since, until);
    CO_ASSIGN_OR_RETURN(is_whole, co_await detect(detector, first, from, to));
    co_return detector.finish(!is_whole);
  }

 private:
  static constexpr std::size_t kBytesMax = std::size_t{256} << 20;
  // Gets the time of a page's first block, and the connection of its first command of the mirror.
  using PageTest = std::function<bool(Timestamp, std::optional<std::uint64_t>)>;

  Async<Result<wire::ChainReply>> read(Height first) {
    const auto ask = [&](const auto& done) { client_.chain(first, call_, done); };
    CO_ASSIGN_OR_RETURN(page, co_await result_of<Result<wire::ChainReply>>(ask));
    for (const SharedBytes& block : page.blocks) bytes_ += block.size();
    co_return page;
  }

  Result<Revision> start_revision_in(const wire::ChainReply& oldest) const {
    Revision start;
    const auto take = [&](const kv::Operation& operation, Timestamp time) {
      const auto* report = std::get_if<kv::ReportProgress>(&operation);
      if (report != nullptr && time <= mirror_.gaps.all.front().ended) {
        start = kv::MirrorProgress::parse(report->progress).etcd_revision;
      }
      return std::holds_alternative<kv::FollowEtcd>(operation);
    };
    RETURN_IF_ERROR(visit_mirror_commands(oldest, take));
    return start;
  }

  // The time of a revision is that of its arrival. Without one, it returns `otherwise`.
  Async<Result<Timestamp>> time_of(kv::Moment moment, Timestamp otherwise) {
    if (!moment.revision) co_return moment.time.value_or(otherwise);
    const AsyncCalls calls(client_);
    const kv::PastQuery query{.from = kv::PastPlace{*moment.revision, {}}, .count_max = 1};
    const auto last = co_await calls.history(query, call_);
    if (!last && is_retryable(last.error().code)) co_return last.error();
    co_return last && !last->page.changes.empty() ? last->page.changes.front().time : otherwise;
  }

  // Bisects. Precondition: the test holds for all pages from `low` up to some height, and no other.
  Async<Result<Height>> first_failing(Height low, const PageTest& holds) {
    for (Height high = head_.next(); low < high;) {
      const Height middle((low.value() + high.value()) / 2);
      CO_ASSIGN_OR_RETURN(page, co_await read(middle));
      std::optional<std::uint64_t> connection;
      const auto take = [&connection](const kv::Operation& operation, Timestamp /*time*/) {
        connection = connection_of(operation);
        return false;
      };
      CO_RETURN_IF_ERROR(visit_mirror_commands(page, take));
      CO_ASSIGN_OR_RETURN(time, first_time_of(page));
      if (holds(time, connection)) {
        low = middle.next();
      } else {
        high = middle;
      }
    }
    co_return low;
  }

  static Result<Timestamp> first_time_of(const wire::ChainReply& page) {
    if (page.blocks.empty()) return kEndOfTime;
    ASSIGN_OR_RETURN(block, ledger::decode_block(page.blocks.front()));
    return block.header.proposal.timestamp;
  }

  // Returns false if it has reached kBytesMax.
  Async<Result<bool>> detect(OutageDetector& detector, Height next, Timestamp from, Timestamp to) {
    std::optional<std::uint64_t> connection;
    Timestamp reached;
    const auto take = [&](const kv::Operation& operation, Timestamp time) {
      connection = connection_of(operation);
      reached = time;
      if (const auto* report = std::get_if<kv::ReportProgress>(&operation)) {
        detector.add_report(kv::MirrorProgress::parse(report->progress), time);
      } else if (const auto* part = std::get_if<kv::MirrorRevision>(&operation)) {
        detector.add_revision(part->revision, time);
      } else {
        detector.add_connection(time);
      }
      return !detector.has_all_of(to);
    };
    const PageTest may_skip = [&](Timestamp time, std::optional<std::uint64_t> other) {
      return other == connection && time < first_relevant_time(to);
    };
    for (bool has_skipped = false; bytes_ < kBytesMax;) {
      CO_ASSIGN_OR_RETURN(page, co_await read(next));
      if (std::exchange(has_skipped, false)) {
        CO_ASSIGN_OR_RETURN(time, first_time_of(page));
        detector.skip_to(time);
      }
      connection.reset();
      CO_ASSIGN_OR_RETURN(wants_more, visit_mirror_commands(page, take));
      next = page.first.plus(page.blocks.size());
      const bool is_promoted = !mirror_.mark && !connection;
      if (!wants_more || is_promoted || page.blocks.empty() || next > page.head) co_return true;

      const bool follows = connection && detector.has_all_of(from) && !detector.is_late(reached);
      if (!follows) continue;
      CO_ASSIGN_OR_RETURN(end, co_await first_failing(next, may_skip));
      has_skipped = end > next.next();
      if (has_skipped) next = Height(end.value() - 1);
    }
    co_return false;
  }

  Client& client_;
  const kv::MirrorState& mirror_;
  const CallOptions& call_;
  Height head_;
  std::size_t bytes_ = 0;  // of all blocks that were read
};

Async<Result<Outages>> search_outages(Client& client, kv::MirrorState mirror, kv::Moment since,
                                      kv::Moment until, CallOptions call) {
  const Outages none{.gaps = mirror.gaps};
  if (mirror.gaps.all.empty() || since.is_present()) co_return none;
  // The blocks of the first copy can be many, and have no outage.
  const kv::Gap& first_copy = mirror.gaps.all.front();
  if (since.revision && !first_copy.is_open()) {
    since.revision = std::max(*since.revision, first_copy.until);
  }
  OutageSearch search(client, mirror, call);
  Result<Outages> found = co_await search.run(since, until);
  if (found) found->gaps = mirror.gaps;
  if (found || found.error().code != ErrorCode::unauthorized) co_return found;
  if (!since.time || *since.time >= first_copy.ended) co_return none;
  co_return Error{ErrorCode::unauthorized,
                  "that time is before the mirror began, and this user may not read the blocks "
                  "that tell how old its first state is; name a revision instead"};
}

}  // namespace

bool Outages::has(Revision revision) const {
  return std::ranges::any_of(all, [revision](const Outage& outage) {
    return outage.after < revision && revision <= outage.until;
  });
}

bool Outages::lacks_time(Revision revision) const {
  return has(revision) || std::ranges::any_of(gaps.all, [revision](const kv::Gap& gap) {
           return gap.after < revision && revision <= gap.until;
         });
}

const Outage* Outages::with_unusable_time() const {
  const bool is_found = !all.empty() && all.front().is_before_start && all.front().has_named_time;
  return is_found ? &all.front() : nullptr;
}

Result<void> Outages::check_times() const {
  const Outage* const outage = with_unusable_time();
  if (outage == nullptr) return {};
  return Error{ErrorCode::pruned, unplaced_time_text(*outage), Reason::gap};
}

std::vector<std::string> Outages::named_time_warnings() const {
  std::vector<std::string> texts;
  for (const Outage& outage : all) {
    if (outage.has_named_time) texts.push_back(unplaced_time_text(outage));
  }
  return texts;
}

std::vector<std::string> Outages::warnings() const {
  std::vector<std::string> texts = named_time_warnings();
  const std::size_t others = all.size() - texts.size();
  if (others == 0) return texts;
  const auto first = std::ranges::find(all, false, &Outage::has_named_time);
  texts.push_back("the times are unknown for " + cause_text(*first));
  if (others > 1)
    texts.back() += ", and for " + std::to_string(others - 1) + " more of its outages";
  return texts;
}

void find_outages(Client& client, const kv::MirrorState& mirror, const kv::Moment& since,
                  const kv::Moment& until, const CallOptions& call, const Done<Outages>& done) {
  spawn(search_outages(client, mirror, since, until, call), done);
}

Result<Outages> find_outages(Client& client, const kv::MirrorState& mirror, const kv::Moment& since,
                             const kv::Moment& until, const CallOptions& call) {
  return await<Result<Outages>>(
      [&](const auto& done) { find_outages(client, mirror, since, until, call, done); });
}

Outages try_to_find_outages(Client& client, const kv::MirrorState& mirror, const kv::Moment& since,
                            const kv::Moment& until, const CallOptions& call) {
  Result<Outages> found = find_outages(client, mirror, since, until, call);
  return found ? std::move(*found) : Outages{.gaps = mirror.gaps};
}

}  // namespace paxledger::client
