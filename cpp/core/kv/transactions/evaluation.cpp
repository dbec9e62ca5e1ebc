#include "core/kv/transactions/evaluation.hpp"

#include <algorithm>
#include <compare>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/kv/transactions/numbers.hpp"
#include "core/kv/transactions/transaction.hpp"

namespace paxledger::kv {
namespace {

bool relates(std::strong_ordering order, Condition::Relation relation) {
  using enum Condition::Relation;
  if (relation == unequal) return std::is_neq(order);
  if (std::is_eq(order)) return relation == equal || relation == at_most || relation == at_least;
  return std::is_lt(order) ? relation == less || relation == at_most
                           : relation == greater || relation == at_least;
}

bool holds_for(const Condition& condition, const std::optional<Entry>& found) {
  using enum Condition::Target;
  const Entry entry = found.value_or(Entry());
  if (condition.target == value) {
    return found && relates(entry.value <=> condition.value, condition.relation);
  }
  std::uint64_t number = found ? 1 : 0;
  if (condition.target == revision) number = entry.revision.value();
  if (condition.target == created) number = entry.created.value();
  if (condition.target == version) number = entry.version;
  if (condition.target == lease) number = entry.lease.value();
  return relates(number <=> condition.number, condition.relation);
}

// The first key that the steps put twice, or put and delete.
std::optional<std::string_view> find_conflict(const std::vector<Step>& steps) {
  std::vector<std::string_view> puts;
  puts.reserve(steps.size());
  for (const Step& step : steps) {
    if (step.kind == Step::Kind::put) puts.push_back(step.keys.from);
  }
  std::ranges::sort(puts);
  if (const auto twice = std::ranges::adjacent_find(puts); twice != puts.end()) return *twice;
  for (const Step& step : steps) {
    if (step.kind != Step::Kind::remove) continue;
    for (const KeyRange& part : step.keys.range().visible_parts()) {
      const auto put = std::ranges::lower_bound(puts, std::string_view(part.from));
      if (put != puts.end() && part.contains(*put)) return *put;
    }
  }
  return std::nullopt;
}

class Evaluation {
 public:
  // `writes` is null, or changes `tree`.
  Evaluation(const Tree& tree, WriteTransaction* writes, std::size_t page_bytes)
      : tree_(tree), writes_(writes), page_bytes_(page_bytes) {
    if (writes == nullptr) return;
    if (writes->block_work().levels > kDeepLevelsMax) levels_max_ = 0;
    if (writes->version() < Version(3)) levels_max_ = UINT64_MAX;
  }

  CommandResult run(std::string_view transaction) {
    steps_.reserve(4);
    choose(transaction);
    if (is_too_deep()) return refuse_depth();
    if (has_leases_or_numbers_) {
      if (const auto refusal = prepare_increments()) return CommandResult::of(*refusal);
      if (const auto refusal = prepare_puts()) return CommandResult::of(*refusal);
    }
    if (const auto key = find_conflict(steps_)) {
      return CommandResult::of({.reason = Reason::key_written_twice, .key = *key});
    }
    if (choices_.find('\0') == std::string::npos) choices_.clear();
    if (!choices_.empty() || std::ranges::any_of(steps_, &Step::has_result)) {
      append_sized(results_, choices_);
    }
    for (const Step& step : steps_) {
      if (is_over_limit() || is_page_full() || !may_reach(step.keys)) {
        more = true;
        break;
      }
      run(step);
      if (step.writes()) writes_->end_step();
    }
    work.bytes += results_.size();
    if (is_too_deep()) return refuse_depth();
    if (work.keys > kTransactionWorkMax.keys) {
      return CommandResult::of({Reason::too_many_keys_read});
    }
    if (work.bytes > kTransactionWorkMax.bytes) {
      return CommandResult::of({Reason::too_many_bytes_read});
    }
    for (const Step& step : has_leases_or_numbers_ ? std::span(steps_) : std::span<Step>()) {
      if (step.ttl_ms != 0) writes_->grant(step.lease, step.ttl_ms, true);
    }
    return {ErrorCode::ok, {}, results_.empty() ? SharedBytes() : SharedBytes(std::move(results_))};
  }

  ReadWork work;
  bool more = false;

 private:
  [[nodiscard]] std::size_t result_bytes() const { return results_.size() + taken_bytes_; }
  [[nodiscard]] bool is_over_limit() const {
    return work.keys > kTransactionWorkMax.keys ||
           work.bytes + result_bytes() > kTransactionWorkMax.bytes;
  }
  [[nodiscard]] bool is_page_full() const {
    return page_bytes_ != 0 && work.keys > 0 && result_bytes() >= page_bytes_;
  }

  [[nodiscard]] bool is_too_deep() const { return work.levels > levels_max_; }
  [[nodiscard]] CommandResult refuse_depth() const {
    using enum Reason;
    return CommandResult::of({levels_max_ == 0 ? block_read_too_much : ranges_too_deep});
  }
  void count_levels(std::uint64_t depth, std::uint64_t keys_read = 0) {
    constexpr std::uint64_t kOrdinaryDepth = 128;
    work.levels += depth - std::min(depth, kOrdinaryDepth + keys_read);
  }
  // Ranges take no shortcuts, and close those of the long keys that follow them.
  bool may_reach(const Keys& keys) {
    constexpr std::size_t kShortKeyBytesMax = 48;
    if (is_too_deep()) return false;
    if (keys.to) {
      has_ranges_ = true;
      for (const KeyRange& part : keys.range().visible_parts()) {
        count_levels(tree_.depth_near(part.from));
        if (!part.to.empty()) count_levels(tree_.depth_near(part.to));
      }
    } else if (has_ranges_ && keys.from.size() > kShortKeyBytesMax) {
      count_levels(tree_.depth_near(keys.from));
    }
    return !is_too_deep();
  }

  // Collects the steps that will run.
  void choose(std::string_view transaction) {
    const Branches branches = Branches::of(transaction);
    bool held = true;
    for (ByteReader in(branches.when); held && !in.empty();) held = holds(read_condition(in));
    choices_ += static_cast<char>(held);
    for (ByteReader in(held ? branches.then : branches.otherwise); !in.empty();) {
      const Step step = read_step(in);
      if (step.kind == Step::Kind::transaction) {
        choose(step.value);
      } else {
        steps_.push_back(step);
      }
      has_leases_or_numbers_ |=
          step.lease != kNoLease || step.ttl_ms != 0 || step.numbered || step.increments;
    }
  }

  // Replaces each amount by its sum. No other step may write that key, so the order is irrelevant.
  std::optional<Refusal> prepare_increments() {
    for (Step& step : steps_) {
      if (!step.increments) continue;
      const auto before = tree_.find(step.keys.from);
      Sum sum = Sum::of(before ? before->value : "0", parse_number(step.value).value_or(0));
      if (sum.refusal != Reason::none) return Refusal{.reason = sum.refusal, .key = step.keys.from};
      step.value = computed_.emplace_back(std::move(sum.value));
      if (!before) continue;
      step.lease = before->lease;
      step.ttl_ms = 0;
    }
    return std::nullopt;
  }

  // Gives the puts their whole keys and their leases.
  std::optional<Refusal> prepare_puts() {
    std::map<LeaseId, std::size_t> further_keys;
    const auto granted = static_cast<std::size_t>(
        std::ranges::count_if(steps_, [](const Step& step) { return step.ttl_ms != 0; }));
    LeaseId next = granted == 0 ? kNoLease : writes_->next_leases(granted);
    for (Step& step : steps_) {
      if (step.numbered) {
        step.keys.from =
            computed_.emplace_back(with_number(step.keys.from, writes_->revision().next()));
      }
      if (step.lease != kNoLease && !step.increments) {
        const bool has_it = tree_.find(step.keys.from).value_or(Entry()).lease == step.lease;
        further_keys[step.lease] += has_it ? 0 : 1;
      }
      if (step.ttl_ms != 0) step.lease = std::exchange(next, next.next());
    }
    for (const auto& [lease, count] : further_keys) {
      if (auto refusal = writes_->check_attach(lease, count)) return refusal;
    }
    return writes_->check_new_leases(granted);
  }

  bool holds(const Condition& condition) {
    if (!condition.keys.to) return holds_for(condition, tree_.find(condition.keys.from));
    if (!may_reach(condition.keys)) return false;
    const std::vector<KeyRange> parts = condition.keys.range().visible_parts();
    if (condition.target == Condition::Target::count) {
      return relates(count(parts) <=> condition.number, condition.relation);
    }
    bool has_keys = false;
    for (const KeyRange& part : parts) {
      const std::uint64_t before = work.keys;
      for (auto cursor = tree_.walk(part); const auto entry = cursor.next();) {
        has_keys = true;
        ++work.keys;
        work.bytes += std::min(condition.value.size(), entry->value.size());
        if (is_over_limit() || !holds_for(condition, entry)) {
          count_levels(cursor.steps(), work.keys - before);
          return false;
        }
      }
    }
    return has_keys || holds_for(condition, std::nullopt);
  }

  [[nodiscard]] std::uint64_t count(const std::vector<KeyRange>& parts) const {
    std::uint64_t keys = 0;
    for (const KeyRange& part : parts) keys += tree_.totals(part).keys;
    return keys;
  }

  void run(const Step& step) {
    if (!step.has_result()) {
      writes_->put(step.keys.from, step.value, step.lease);
      return;
    }
    constexpr std::size_t kHeadBytes = 13;
    const std::size_t start = results_.size();
    results_.append(kHeadBytes, '\0');
    Found found;
    if (step.kind == Step::Kind::get || step.previous) found = read(step);
    append_taken();
    if (step.kind == Step::Kind::put) writes_->put(step.keys.from, step.value, step.lease);
    if (step.increments) {
      found = read(step);
      append_taken();
    }
    if (step.kind == Step::Kind::remove) found.count = writes_->remove(step.keys);
    more = more || found.more;
    std::string head;
    append_le(head, found.count);
    head += static_cast<char>(found.more);
    append_le(head, static_cast<std::uint32_t>(results_.size() - start - kHeadBytes));
    results_.replace(start, kHeadBytes, head);
  }

  struct Found {
    std::uint64_t count = 0;
    bool more = false;
  };

  // Afterwards, so that the results grow once and the values are in the cache in time.
  void append_taken() {
    constexpr std::size_t kAhead = 8;
    constexpr std::size_t kPrefetchedMax = 512;
    results_.reserve(results_.size() + std::exchange(taken_bytes_, 0));
    for (std::size_t i = 0; i < taken_.size(); ++i) {
      const std::string_view soon = taken_[std::min(i + kAhead, taken_.size() - 1)].value;
      for (std::size_t at = 0; at < std::min(soon.size(), kPrefetchedMax); at += 64)
        __builtin_prefetch(soon.data() + at);
      append_entry(results_, taken_[i]);
    }
    taken_.clear();
  }

  // Returns whether the entry was taken.
  bool take(const Step& step, Entry entry, Found& found) {
    found.more = found.count == step.limit || is_over_limit() || (step.keys.to && is_page_full());
    if (found.more) return false;
    if (step.keys_only) entry.value = {};
    taken_.push_back(entry);
    taken_bytes_ += entry.encoded_size();
    ++found.count;
    ++work.keys;
    return true;
  }

  Found read(const Step& step) {
    Found found;
    if (!step.keys.to) {
      const auto entry = tree_.find(step.keys.from);
      if (entry && !take(step, *entry, found) && step.count) found.count = 1;
      return found;
    }
    std::vector<KeyRange> parts = step.keys.range().visible_parts();
    if (step.reverse) std::ranges::reverse(parts);
    for (const KeyRange& part : parts) {
      const std::uint64_t before = work.keys;
      auto cursor = tree_.walk(part, step.reverse);
      while (const auto entry = found.more ? std::nullopt : cursor.next())
        take(step, *entry, found);
      work.steps += cursor.steps();
      count_levels(cursor.steps(), work.keys - before);
    }
    if (step.count && found.more) found.count = count(parts);
    return found;
  }

  const Tree& tree_;
  WriteTransaction* writes_;
  std::size_t page_bytes_;
  std::uint64_t levels_max_ = kDeepLevelsMax;
  bool has_ranges_ = false;
  std::vector<Step> steps_;
  bool has_leases_or_numbers_ = false;
  std::list<std::string> computed_;  // numbered keys and sums, which the steps refer to
  std::string choices_;
  std::string results_;
  std::vector<Entry> taken_;  // by the current step
  std::size_t taken_bytes_ = 0;
};

}  // namespace

CommandResult evaluate(std::string_view transaction, WriteTransaction& writes) {
  ReadWork& block = writes.block_work();
  if (block.keys > kBlockWorkMax.keys || block.bytes > kBlockWorkMax.bytes) {
    return CommandResult::of({Reason::block_read_too_much});
  }
  Evaluation evaluation(writes.tree(), &writes, 0);
  CommandResult result = evaluation.run(transaction);
  block += evaluation.work;
  if (result.code == ErrorCode::ok) {
    result.revision = writes.revision();
  } else {
    writes.roll_back();
  }
  return result;
}

Viewed evaluate(std::string_view transaction, const Tree& tree, std::size_t page_bytes) {
  Evaluation evaluation(tree, nullptr, page_bytes);
  CommandResult result = evaluation.run(transaction);
  result.explain();
  return {std::move(result), evaluation.work, evaluation.more};
}

}  // namespace paxledger::kv
