#include "core/engine/writes/admission.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "core/engine/writes/disk_reserve.hpp"
#include "core/engine/writes/queue_room.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/user.hpp"
#include "core/recipes/recipe.hpp"

namespace paxledger::engine {
namespace {

// The path of a key has at most nine nodes per byte. Measuring that of a shorter key would cost
// ordinary writes more than it could save.
constexpr std::size_t kUnmeasuredKeyBytesMax = 48;

// What a put adds to the memory of the data if its key is new; 0 for other accesses.
std::uint64_t memory_needed(const kv::KeyAccess& access) {
  constexpr std::uint64_t kReceiptBytes = kv::kReceiptPrefix.size() + 56;
  if (access.kind != kv::KeyAccess::Kind::put || kv::is_system_key(access.key)) return 0;
  std::uint64_t entry = kv::Tree::memory_of({access.key, access.value});
  if (access.has_ttl || access.lease != kNoLease)
    entry += kv::Leases::kBytesEach + access.key.size();
  return entry + (access.receipt ? kv::Tree::memory_of({access.key, {}}) + kReceiptBytes : 0);
}

// As memory_needed() counts it.
std::uint64_t memory_held(const kv::Tree& tree, const kv::KeyAccess& access) {
  const auto entry = tree.find(access.key);
  if (!entry) return 0;
  const bool frees_lease = entry->lease != kNoLease && !access.is_computed;
  return kv::Tree::memory_of(*entry) +
         (frees_lease ? kv::Leases::kBytesEach + access.key.size() : 0);
}

// What all accesses need, less the entries that they replace in `tree`.
std::uint64_t growth_in(const kv::Tree& tree, const kv::Operation& operation) {
  std::uint64_t growth = 0;
  kv::for_each_access(operation, [&](const kv::KeyAccess& access) {
    const std::uint64_t needed = memory_needed(access);
    if (needed == 0) return;
    growth += needed - std::min(needed, access.to ? 0 : memory_held(tree, access));
  });
  return growth;
}

// Whether it deletes as much as it adds, apart from the small keys of locks and groups. Conditions
// or commands in flight may prove that wrong, so such commands have a limit too.
bool helps_to_free(const kv::Tree& tree, const kv::Operation& operation, std::uint64_t growth) {
  constexpr std::size_t kSmallValueBytesMax = 1024;
  if (kv::traits_of(operation).helps_to_free) return true;
  int ranges_left = 4;  // each may be deep
  std::uint64_t exempt_bytes = 0;
  kv::for_each_access(operation, [&](const kv::KeyAccess& access) {
    if (access.kind != kv::KeyAccess::Kind::remove) {
      const bool is_small = access.value.size() <= kSmallValueBytesMax;
      if (is_small && recipes::is_bookkeeping(access.key)) exempt_bytes += memory_needed(access);
    } else if (!access.to) {
      exempt_bytes += memory_held(tree, access);
    } else if (ranges_left-- > 0) {
      exempt_bytes += kv::Tree::memory_of(tree.totals(access.keys().range()));
    }
  });
  return exempt_bytes >= growth;
}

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
  kv::Cost total;           // of the slots in flight and this batch
  kv::Shortcuts shortcuts;  // none at first, so that each deep node counts once
};

Requests::Cut Admission::cut_batch(Requests& requests, const Limits& limits,
                                   const Situation& situation) {
  // A later leadership may use the slots of an earlier one again.
  std::erase_if(in_flight_, [&](const auto& each) {
    return each.first <= situation.applied || each.first >= situation.slot;
  });
  kv::Cost before;
  for (const auto& [slot, load] : in_flight_) {
    before = {before.bytes + load.bytes, before.steps + load.steps};
  }
  Cutting cutting{situation, limits.window_bytes + limits.batch_bytes_max, before, {}};
  std::function<Requests::Verdict(const Requests::Request&)> verdict_of =
      [this, &cutting](const Requests::Request& request) { return judge(request, cutting); };
  if (situation.is_at_disk_reserve) {
    verdict_of = [this, &situation, with_room = verdict_of](const Requests::Request& request) {
      if (!needs_disk_room(request.operation)) return with_room(request);
      const bool is_settled = situation.applied >= situation.unknown_through;
      return is_settled ? refuse(request) : Requests::Verdict::wait;
    };
  }
  Requests::Cut cut = requests.cut_batch(limits.batch_bytes_max, limits.batch_commands_max,
                                         situation.slot, verdict_of);
  const kv::Cost load{cutting.total.bytes - before.bytes, cutting.total.steps - before.steps};
  if (!cut.commands.empty() && (load.bytes > 0 || load.steps > 0)) {
    in_flight_.emplace_back(situation.slot, load);
  }
  return cut;
}

inline bool Admission::was_refused(const Requests::Request& request, Instant now) const {
  if (refused_until_.empty()) return false;
  const auto refusal = refused_until_.find(request.key);
  return refusal != refused_until_.end() && now < refusal->second;
}

// Every put comes through here. So this is inlined, and the rare cases are not.
[[gnu::always_inline]] inline Requests::Verdict Admission::judge_growth(
    const Requests::Request& request, Cutting& cutting, std::uint64_t own, std::uint64_t growth) {
  using Verdict = Requests::Verdict;
  const auto& [store, applied, slot, unknown_through, limit, now, data_bytes, is_at_disk_reserve] =
      cutting.situation;
  if (limit == 0 || growth == 0) return Verdict::propose;
  if (was_refused(request, now))
    return applied >= unknown_through ? Verdict::refuse : Verdict::wait;
  // Far from the limit, count every key as new, which saves a search.
  const std::uint64_t used = data_bytes + cutting.total.bytes;
  if (used + growth + cutting.window_bytes > limit) {
    growth = own + growth_in(store->tree(), request.operation);
    if (growth > 0 && applied < unknown_through) return Verdict::wait;
    if (growth > 0 && used + growth > limit) {
      const Verdict verdict = judge_above_limit(request, cutting, growth);
      if (verdict != Verdict::propose) return verdict;
    }
  }
  cutting.total.bytes += growth;
  return Verdict::propose;
}

Requests::Verdict Admission::judge(const Requests::Request& request, Cutting& cutting) {
  kv::Cost& total = cutting.total;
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
  return has_steps_left ? judge_with_reserve(request, cutting, own.bytes, growth)
                        : Requests::Verdict::wait;
}

[[gnu::noinline]] Requests::Verdict Admission::judge_with_reserve(const Requests::Request& request,
                                                                  Cutting& cutting,
                                                                  std::uint64_t own,
                                                                  std::uint64_t growth) {
  using Verdict = Requests::Verdict;
  const Situation& situation = cutting.situation;
  const QueueRoom room{*situation.store, census_, situation.data_bytes_max, cutting.total.bytes};
  const QueueLoad demand = room.limit != 0 ? room.demand_of(request.operation) : QueueLoad();
  if (demand.reserve > 0) {
    const bool is_settled = situation.applied >= situation.unknown_through;
    if (was_refused(request, situation.now)) return is_settled ? Verdict::refuse : Verdict::wait;
    if (!room.fits(request.operation, growth, demand.reserve)) {
      if (!is_settled) return Verdict::wait;
      recount(situation);
      const std::uint64_t exact = own + growth_in(room.store.tree(), request.operation);
      if (!room.fits(request.operation, exact, demand.reserve)) return refuse(request);
    }
  }
  const Verdict verdict = judge_growth(request, cutting, own, growth);
  if (verdict != Verdict::propose) return verdict;
  if (demand.reserve + demand.held > 0) census_.admit(situation.slot, demand);
  if (std::holds_alternative<kv::EditTopic>(request.operation)) census_.forget_groups();
  return verdict;
}

[[gnu::noinline]] Requests::Verdict Admission::judge_above_limit(const Requests::Request& request,
                                                                 const Cutting& cutting,
                                                                 std::uint64_t growth) {
  using Verdict = Requests::Verdict;
  const Situation& situation = cutting.situation;
  const QueueRoom room{*situation.store, census_, situation.data_bytes_max, cutting.total.bytes};
  const std::uint64_t with_margin = room.limit + room.limit / 16;
  const std::uint64_t used = situation.data_bytes + growth;
  bool may_fit_later =
      used <= with_margin && helps_to_free(room.store.tree(), request.operation, growth);
  if (may_fit_later && used + room.in_flight <= with_margin) return Verdict::propose;
  if (std::holds_alternative<kv::Take>(request.operation)) recount(situation);
  const QueueRoom::Exemption exemption = room.exemption_of(request.operation, growth);
  if (exemption == QueueRoom::Exemption::now) return Verdict::propose;
  may_fit_later = may_fit_later || exemption == QueueRoom::Exemption::after_those_in_flight;
  return may_fit_later ? Verdict::wait : refuse(request);
}

void Admission::count_queues(const kv::StateMachine& store, Slot applied, Slot unused) {
  census_.forget_from(unused);
  census_.advance(store, applied);
}

void Admission::recount(const Situation& situation) {
  if (std::exchange(recounted_at_, situation.applied) == situation.applied) return;
  census_.advance(*situation.store, situation.applied);
}

Requests::Verdict Admission::refuse(const Requests::Request& request) {
  if (refused_until_.insert_or_assign(request.key, request.expires).second) {
    refusals_.push_back(request.key);
  }
  if (refusals_.size() > kRefusalsMax) {
    refused_until_.erase(refusals_.front());
    refusals_.pop_front();
  }
  return Requests::Verdict::refuse;
}

void Admission::hash_into(StateHasher& hasher) const {
  const auto& [in_flight, refused_until, refusals, census, recounted_at] = *this;
  hasher.add(in_flight.size(), refusals.size(), census, recounted_at);
  for (const auto& [slot, load] : in_flight) hasher.add(slot, load.bytes, load.steps);
  for (const CommandKey& key : refusals) {
    hasher.add(key.session, key.sequence, refused_until.at(key));
  }
}

}  // namespace paxledger::engine
