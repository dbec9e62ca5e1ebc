#include "undo/bursts.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "base/try.hpp"
#include "core/kv/user.hpp"
#include "undo/kube/objects/prefixes.hpp"
#include "undo/untimed_bursts.hpp"

namespace paxledger::undo {
namespace {

// Joining by order reads the values too. A larger outage is joined by the times of arrival.
constexpr std::uint64_t kUntimedRevisionsMax = 100'000;

// Reads the parts of a period one after the other, the latest first.
class BurstReader {
 public:
  BurstReader(client::Client& db, const BurstRequest& request, const kube::BurstVisitor& visit)
      : db_(db), request_(request), visit_(visit), prefixes_(db) {}

  [[nodiscard]] bool has_ended() const { return is_stopped_ || (total_ && total_->is_cut); }
  [[nodiscard]] kube::BurstProgress total() const { return total_.value_or(kube::BurstProgress()); }

  Result<void> read_timed(const kv::Moment& since, const kv::Moment& until) {
    if (has_ended()) return {};
    client::ActivityQuery query = request_.query;
    query.since = since;
    query.until = until;
    kube::BurstVisitor visit = visit_;
    visit.progress = [this](const kube::BurstProgress& part) { return report(part); };
    if (request_.is_by_incident) {
      ASSIGN_OR_RETURN(end, kube::read_bursts(db_, query, request_.objects, visit));
      total_ = with_later_parts(end);
      return {};
    }
    const auto follow = [this](const client::ActivityProgress& part) { return report({part}); };
    ASSIGN_OR_RETURN(end,
                     client::read_activity(db_, query, {.burst = visit.keys, .progress = follow}));
    total_ = with_later_parts({end});
    return {};
  }

  Result<void> read_untimed(const client::Outage& outage) {
    if (has_ended()) return {};
    if (outage.until > outage.after.plus(kUntimedRevisionsMax)) {
      return read_timed({outage.after, {}}, {outage.until, {}});
    }
    const client::ActivityQuery& query = request_.query;
    UntimedBursts bursts({query.prefix.size(), query.depth});
    kube::BurstProgress part{{.since = outage.after, .until = outage.until}};
    kv::PastQuery past{.range = kv::KeyRange::of_prefix(query.prefix),
                       .from = kv::PastPlace{outage.until, {}},
                       .after = outage.after};
    for (bool wants_more = true; past.from && wants_more;) {
      ASSIGN_OR_RETURN(reply, client::await<Result<wire::HistoryReply>>(
                                  [&](const auto& done) { db_.history(past, {}, done); }));
      for (const kv::PastChange& change : reply.page.changes) {
        RETURN_IF_ERROR(add(change, bursts, part));
      }
      past.from = std::move(reply.page.next);
      part.reached = past.from ? past.from->revision : part.since;
      wants_more = report(part);
    }
    for (const UntimedBursts::Found& burst : bursts.finish()) {
      visit_.tally(burst.changes);
      burst.has_objects ? visit_.objects(burst) : visit_.keys(burst.changes);
    }
    total_ = with_later_parts(part);
    return {};
  }

 private:
  Result<void> add(const kv::PastChange& change, UntimedBursts& bursts, kube::BurstProgress& part) {
    const std::optional<std::string>& user = request_.query.user;
    if (user && !kv::Author::parse(change.user).matches(*user)) return {};
    ++part.changes;
    part.oldest = change.time;
    const std::string_view key = change.key.view();
    const std::string& wanted = request_.objects.namespace_name;
    ASSIGN_OR_RETURN(
        kinds, request_.is_by_incident ? prefixes_.find(key) : Result<const kube::Kinds*>(nullptr));
    if (kinds == nullptr) {
      if (wanted.empty()) bursts.add_key(change);
      return {};
    }
    part.has_kubernetes = true;
    const auto name = kinds->name_of(key);
    if (!name || kube::is_bookkeeping(*kinds, key)) return {};
    // Controllers write these all the time, so only their deletion tells of an incident.
    if (change.value && kube::is_made_by_controllers(name->kind)) return {};
    const std::string& home = name->is(kube::kNamespaces) ? name->name : name->namespace_name;
    if (wanted.empty() || home == wanted) bursts.add_object(change, *kinds, *name);
    return {};
  }

  [[nodiscard]] kube::BurstProgress with_later_parts(kube::BurstProgress part) const {
    if (!total_) return part;
    part.until = total_->until;
    part.changes += total_->changes;
    part.has_kubernetes = part.has_kubernetes || total_->has_kubernetes;
    if (!part.oldest) part.oldest = total_->oldest;
    if (total_->only_counted_to) part.only_counted_to = total_->only_counted_to;
    return part;
  }

  bool report(const kube::BurstProgress& part) {
    is_stopped_ = is_stopped_ || !visit_.progress(with_later_parts(part));
    return !is_stopped_;
  }

  client::Client& db_;
  const BurstRequest& request_;
  const kube::BurstVisitor& visit_;
  kube::Prefixes prefixes_;
  std::optional<kube::BurstProgress> total_;  // of the parts that are read
  bool is_stopped_ = false;                   // by the visitor
};

kv::Tally with_whole_gaps(kv::Tally changes, const kv::Gaps& gaps) {
  const auto first = gaps.find({changes.since, {}});
  if (first && !first->is_first_copy()) changes.since = first->after;
  const auto last = gaps.find({changes.until, {}});
  if (last && !last->is_first_copy() && !last->is_open()) changes.until = last->until;
  return changes;
}

std::string counts_text(const kv::Tally& changes) {
  std::vector<std::string> parts;
  if (changes.deleted > 0) parts.push_back(fmt::format("{} deleted", changes.deleted));
  if (changes.changed > 0) parts.push_back(fmt::format("{} changed", changes.changed));
  if (changes.created > 0) parts.push_back(fmt::format("{} created", changes.created));
  return fmt::format("--since {}: {}", changes.since.value(), fmt::join(parts, ", "));
}

}  // namespace

Result<kube::BurstProgress> read_bursts(client::Client& db, const BurstRequest& request,
                                        const client::Outages& outages,
                                        const kube::BurstVisitor& visit) {
  kube::BurstVisitor widening = visit;
  widening.keys = [&](const kv::Tally& burst) { visit.keys(with_whole_gaps(burst, outages.gaps)); };
  widening.objects = [&](kube::Burst burst) {
    burst.changes = with_whole_gaps(std::move(burst.changes), outages.gaps);
    visit.objects(burst);
  };
  BurstReader reader(db, request, widening);
  kv::Moment until = request.query.until;
  for (const client::Outage& outage : std::views::reverse(outages.all)) {
    const bool has_until = until.time && *until.time < outage.ended;
    if (!has_until) RETURN_IF_ERROR(reader.read_timed({outage.until, {}}, until));
    RETURN_IF_ERROR(reader.read_untimed(outage));
    until = {outage.after, {}};
  }
  RETURN_IF_ERROR(reader.read_timed(request.query.since, until));
  return reader.total();
}

Result<std::vector<std::string>> describe_bursts(client::Client& db, const BurstRequest& request,
                                                 const client::Outage& outage) {
  constexpr std::size_t kLinesMax = 10;
  constexpr std::size_t kNamesShown = 3;
  std::vector<std::pair<kv::Tally, std::string>> found;
  kube::BurstVisitor visit;
  visit.progress = [](const kube::BurstProgress& /*progress*/) { return true; };
  visit.keys = [&found](const kv::Tally& burst) { found.emplace_back(burst, burst.prefix); };
  visit.objects = [&found](const kube::Burst& burst) {
    std::vector<std::string> names = burst.object_names();
    if (names.size() > kNamesShown) {
      names.resize(kNamesShown);
      names.emplace_back("…");
    }
    const std::string place =
        burst.namespace_name.empty() ? "Kubernetes" : "namespace " + burst.namespace_name;
    found.emplace_back(burst.changes, fmt::format("{} ({})", place, fmt::join(names, ", ")));
  };
  RETURN_IF_ERROR(BurstReader(db, request, visit).read_untimed(outage));

  std::ranges::stable_sort(found, std::greater(), [](const auto& each) {
    return std::pair(each.first.deleted, each.first.count());
  });
  found.resize(std::min(found.size(), kLinesMax));
  std::ranges::sort(found, std::greater(), [](const auto& each) { return each.first.since; });
  std::vector<std::string> lines;
  lines.reserve(found.size());
  for (const auto& [changes, place] : found) lines.push_back(counts_text(changes) + " in " + place);
  return lines;
}

}  // namespace paxledger::undo
