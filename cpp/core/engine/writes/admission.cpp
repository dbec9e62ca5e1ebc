#include "core/engine/writes/admission.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "core/engine/writes/disk_reserve.hpp"
#include "core/engine/writes/draining.hpp"
#include "core/engine/writes/key_growth.hpp"

namespace paxledger::engine {
namespace {

// The path of a key has at most nine nodes per byte. Measuring that of a shorter key would cost
// ordinary writes more than it could save.
constexpr std::size_t kUnmeasuredKeyBytesMax = 48;

// What it costs to walk to the bounds of a range, and to copy or compare entries.
std::uint64_t steps_to_read(const kv::Tree& tree, const kv::KeyAccess& access) {
  constexpr std::uint64_t kBytesPerStep = 256;
  if (!access.to) return tree.find(access.key).value_or(kv::Entry()).value.size() / kBytesPerStep;
  const std::uint64_t steps = 4 * (tree.seek(access.key).steps() + tree.seek(*access.to).steps());
  const auto [keys, bytes] = tree.totals(access.keys().range());
  const std::uint64_t read = std::min<std::uint64_t>(keys, access.reads_max);
  return read == 0 ? steps : steps + read + read * (bytes / keys) / kBytesPerStep;
}

}  // namespace

struct Admission::Cutting {
  const Situation& situation;
  std::uint64_t window_bytes;
  Load total;                       // of the slots in flight and this batch
  kv::Shortcuts shortcuts;          // none at first, so that each deep node counts once
  std::vector<Shortage> shortages;  // as in Cut

  [[nodiscard]] bool is_settled() const { return situation.applied >= situation.unknown_through; }
};

Admission::Cut Admission::cut_batch(Requests& requests, const Limits& limits,
                                    const Situation& situation) {
  // A later leadership may use the slots of an earlier one again.
  std::erase_if(in_flight_, [&](const auto& each) {
    return each.first <= situation.applied || each.first >= situation.slot;
  });
  if (!postponed_topics_.empty() && !requests.has_postponed()) postponed_topics_.clear();
  Load before;
  for (const auto& [slot, load] : in_flight_) {
    before = {before.bytes + load.bytes, before.steps + load.steps,
              before.disk_bytes + load.disk_bytes};
  }
  Cutting cutting{situation, limits.window_bytes + limits.batch_bytes_max, before, {}, {}};
  std::function<Verdict(const Request&)> verdict_of = [this, &cutting](const Request& request) {
    return judge(request, cutting);
  };
  if (situation.is_at_disk_reserve) {
    verdict_of = [this, &cutting, with_room = verdict_of](const Request& request) {
      return needs_disk_room(request.operation) ? refuse(request, cutting) : with_room(request);
    };
  }
  Cut cut{requests.cut_batch(limits.batch_bytes_max, limits.batch_commands_max, situation.slot,
                             verdict_of),
          std::move(cutting.shortages)};
  const Load& total = cutting.total;
  const Load load{total.bytes - before.bytes, total.steps - before.steps,
                  total.disk_bytes - before.disk_bytes};
  if (!cut.commands.empty() && (load.bytes > 0 || load.steps > 0)) {
    in_flight_.emplace_back(situation.slot, load);
  }
  return cut;
}

inline const Admission::Refusal* Admission::refusal_of(const Request& request, Instant now) const {
  if (refused_.empty()) return nullptr;
  const auto found = refused_.find(request.key);
  return found != refused_.end() && now < found->second.until ? &found->second : nullptr;
}

// Every put comes through here. So this is inlined, and the rare cases are not.
[[gnu::always_inline]] inline Requests::Verdict Admission::judge_growth(const Request& request,
                                                                        Cutting& cutting,
                                                                        std::uint64_t own,
                                                                        std::uint64_t growth) {
  const Situation& situation = cutting.situation;
  const std::uint64_t limit = situation.data_bytes_max;
  if (limit == 0 || growth == 0) return Verdict::propose;
  if (refusal_of(request, situation.now) != nullptr) return refuse(request, cutting);
  // Far from the limit, count every key as new, which saves a search.
  const std::uint64_t used = situation.data_bytes + cutting.total.bytes;
  if (used + growth + cutting.window_bytes > limit) {
    growth = own + growth_in(situation.store->tree(), request.operation);
    if (growth > 0 && !cutting.is_settled()) return Verdict::wait;
    if (growth > 0 && used + growth > limit) {
      const Verdict verdict = judge_above_limit(request, cutting, own, growth);
      if (verdict != Verdict::propose) return verdict;
    }
  }
  cutting.total.bytes += growth;
  return Verdict::propose;
}

Requests::Verdict Admission::judge(const Request& request, Cutting& cutting) {
  Load& total = cutting.total;
  const bool has_steps_left = total.steps < kStepsMax;
  const kv::Cost own = kv::cost_of(request.operation, &cutting.situation.store->leases());
  if (has_steps_left) total.steps += own.steps;
  bool is_measured = own.steps > 0;
  bool is_first = true;
  std::uint64_t growth = own.bytes;
  kv::for_each_access(request.operation, [&](const kv::KeyAccess& access) {
    growth += memory_needed(access);
    // The number of commands in flight is limited, but one may have many keys.
    const bool is_further = !std::exchange(is_first, false);
    const bool reads = access.to || access.reads_max > 0;
    const bool is_long = access.key.size() > kUnmeasuredKeyBytesMax;
    is_measured = is_measured || is_further || reads || is_long;
    if (!has_steps_left || total.steps >= kStepsMax) return;
    if (is_further) ++total.steps;
    if (reads) total.steps += steps_to_read(cutting.situation.store->tree(), access);
    if (is_long)
      total.steps += cutting.situation.store->tree().deep_steps_to(access.key, cutting.shortcuts);
  });
  // No plain put of a short key is measured, but every command for topics is.
  if (!is_measured) return judge_growth(request, cutting, own.bytes, growth);
  return has_steps_left ? judge_measured(request, cutting, own.bytes, growth) : Verdict::wait;
}

[[gnu::noinline]] Requests::Verdict Admission::judge_measured(const Request& request,
                                                              Cutting& cutting, std::uint64_t own,
                                                              std::uint64_t growth) {
  const Situation& situation = cutting.situation;
  if (const Refusal* const refusal = refusal_of(request, situation.now))
    return refuse(request, cutting, refusal->shortage);
  if (Draining{*situation.store, situation.data_bytes_max}.forbids(request.operation))
    return refuse(request, cutting);
  const std::optional<Publishing> publishing = Publishing::of(request.operation, *situation.store);
  if (!publishing) return judge_growth(request, cutting, own, growth);

  Verdict verdict = judge_topics(request, cutting, *publishing);
  if (verdict == Verdict::postpone) {
    for (const std::string_view topic : publishing->topics) postponed_topics_.emplace(topic);
  }
  if (verdict != Verdict::propose) return verdict;
  const std::uint64_t key_bytes = publishing->key_bytes;
  verdict = judge_growth(request, cutting, key_bytes, growth - own + key_bytes);
  if (verdict == Verdict::propose) cutting.total.disk_bytes += publishing->disk_bytes;
  return verdict;
}

Requests::Verdict Admission::judge_topics(const Request& request, Cutting& cutting,
                                          const Publishing& publishing) {
  const Situation& situation = cutting.situation;
  const auto is_postponed = [this](std::string_view topic) {
    return postponed_topics_.contains(topic);
  };
  if (!publishing.acknowledges && std::ranges::any_of(publishing.topics, is_postponed))
    return Verdict::postpone;
  const TopicRoom room{*situation.store,
                       {.bytes = situation.message_bytes_max},
                       {.bytes = situation.data_bytes_max}};
  const std::uint64_t unknown = cutting.is_settled() ? 0 : cutting.window_bytes;
  const TopicRoom::InFlight in_flight{cutting.total.disk_bytes + unknown,
                                      cutting.total.bytes + unknown};
  if (!room.shortage_of(publishing, in_flight)) return Verdict::propose;
  // What is in flight may go to other topics. That shows once it is applied.
  const std::optional<Shortage> shortage = room.shortage_of(publishing, {});
  if (!shortage) return Verdict::wait;
  if (request.id >= situation.swept_below && room.may_gain_from_drops(*shortage))
    return Verdict::postpone;
  return refuse(request, cutting, *shortage);
}

[[gnu::noinline]] Requests::Verdict Admission::judge_above_limit(const Request& request,
                                                                 Cutting& cutting,
                                                                 std::uint64_t own,
                                                                 std::uint64_t growth) {
  const Situation& situation = cutting.situation;
  const Draining draining{*situation.store, situation.data_bytes_max, cutting.total.bytes};
  const std::uint64_t with_margin = draining.limit + draining.limit / 16;
  const std::uint64_t used = situation.data_bytes + growth;
  bool may_fit_later =
      used <= with_margin && helps_to_free(draining.store.tree(), request.operation, growth);
  if (may_fit_later && used + draining.in_flight <= with_margin) return Verdict::propose;
  const Draining::Exemption exemption = draining.exemption_of(request.operation, growth, own);
  if (exemption == Draining::Exemption::now) return Verdict::propose;
  may_fit_later = may_fit_later || exemption == Draining::Exemption::after_those_in_flight;
  return may_fit_later ? Verdict::wait : refuse(request, cutting);
}

[[gnu::noinline]] Requests::Verdict Admission::refuse(const Request& request, Cutting& cutting,
                                                      Shortage shortage) {
  if (!cutting.is_settled()) return Verdict::wait;
  cutting.shortages.push_back(shortage);
  if (refusal_of(request, cutting.situation.now) != nullptr) return Verdict::refuse;
  if (refused_.insert_or_assign(request.key, Refusal{request.expires, shortage}).second) {
    refusals_.push_back(request.key);
  }
  if (refusals_.size() > kRefusalsMax) {
    refused_.erase(refusals_.front());
    refusals_.pop_front();
  }
  return Verdict::refuse;
}

// An exploration has no topics.
void Admission::hash_into(StateHasher& hasher) const {
  const auto& [in_flight, refused, refusals, postponed_topics] = *this;
  hasher.add(in_flight.size(), refusals.size());
  for (const auto& [slot, load] : in_flight) hasher.add(slot, load.bytes, load.steps);
  for (const CommandKey& key : refusals)
    hasher.add(key.session, key.sequence, refused.at(key).until);
}

}  // namespace paxledger::engine
