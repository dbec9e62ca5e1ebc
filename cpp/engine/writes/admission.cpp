#include "engine/writes/admission.hpp"

#include <algorithm>
#include <utility>

#include "kv/state_keys.hpp"
#include "kv/user.hpp"
#include "recipes/recipe.hpp"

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
// or commands in flight may prove that wrong, so the reserve has a limit too.
bool helps_to_free(const kv::Tree& tree, const kv::Operation& operation, std::uint64_t growth) {
  constexpr std::size_t kSmallValueBytesMax = 1024;
  if (kv::traits_of(operation).helps_to_free) return true;
  int ranges_left = 4;  // each may be deep
  std::uint64_t excused = 0;
  kv::for_each_access(operation, [&](const kv::KeyAccess& access) {
    if (access.kind != kv::KeyAccess::Kind::remove) {
      const bool is_small = access.value.size() <= kSmallValueBytesMax;
      if (is_small && recipes::is_bookkeeping(access.key)) excused += memory_needed(access);
    } else if (!access.to) {
      excused += memory_held(tree, access);
    } else if (ranges_left-- > 0) {
      excused += kv::Tree::memory_of(tree.totals(access.keys().range()));
    }
  });
  return excused >= growth;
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
  Requests::Cut cut = requests.cut_batch(
      limits.batch_bytes_max, limits.batch_commands_max, situation.slot,
      [this, &cutting](const Requests::Request& request) { return judge(request, cutting); });
  const kv::Cost load{cutting.total.bytes - before.bytes, cutting.total.steps - before.steps};
  if (!cut.commands.empty() && (load.bytes > 0 || load.steps > 0)) {
    in_flight_.emplace_back(situation.slot, load);
  }
  return cut;
}

Requests::Verdict Admission::judge(const Requests::Request& request, Cutting& cutting) {
  using Verdict = Requests::Verdict;
  const auto& [tree, applied, slot, unknown_through, limit, now, leases, data_bytes] =
      cutting.situation;
  kv::Cost& total = cutting.total;
  const bool has_steps_left = total.steps < kStepsMax;
  const kv::Cost own = kv::cost_of(request.operation, leases);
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
    if (reads) total.steps += steps_to_read(*cutting.situation.tree, access);
    if (is_long)
      total.steps += cutting.situation.tree->deep_steps_to(access.key, cutting.shortcuts);
  });
  if (is_measured && !has_steps_left) return Verdict::wait;
  if (limit == 0 || growth == 0) return Verdict::propose;

  const bool is_settled = applied >= unknown_through;
  const auto refusal = refused_until_.find(request.key);
  if (refusal != refused_until_.end() && now < refusal->second) {
    return is_settled ? Verdict::refuse : Verdict::wait;
  }
  // Far from the limit, count every key as new, which saves a search.
  const std::uint64_t used = data_bytes + total.bytes;
  if (used + growth + cutting.window_bytes > limit) {
    growth = own.bytes + growth_in(*tree, request.operation);
    if (growth > 0 && !is_settled) return Verdict::wait;
    if (growth > 0 && used + growth > limit) {
      const std::uint64_t with_reserve = limit + limit / 16;
      if (data_bytes + growth > with_reserve || !helps_to_free(*tree, request.operation, growth)) {
        return refuse(request);
      }
      if (used + growth > with_reserve) return Verdict::wait;
    }
  }
  total.bytes += growth;
  return Verdict::propose;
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
  const auto& [in_flight, refused_until, refusals] = *this;
  hasher.add(in_flight.size(), refusals.size());
  for (const auto& [slot, load] : in_flight) hasher.add(slot, load.bytes, load.steps);
  for (const CommandKey& key : refusals) {
    hasher.add(key.session, key.sequence, refused_until.at(key));
  }
}

}  // namespace paxledger::engine
