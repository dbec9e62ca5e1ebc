#include "core/recipes/undo.hpp"

#include <algorithm>
#include <utility>

#include "core/kv/transactions/transaction.hpp"
#include "core/kv/user.hpp"

namespace paxledger::recipes {
namespace {

std::optional<LeftAlone> reason_to_leave(const kv::Difference& difference,
                                         const std::optional<std::string>& user) {
  const auto& [before, last] = difference;
  const std::string_view key = last.key.view();
  const std::string_view rest = key.substr(std::min(key.find('#'), key.size()));
  if (rest.starts_with("#lock/")) return LeftAlone::lock;
  if (rest.starts_with("#topic/")) return LeftAlone::topic;
  if (rest.starts_with("#subscriber/") || rest.starts_with("#reply/")) return LeftAlone::topic;
  // A lease cannot be brought back, and a new key with one belongs to the process that renews it.
  if ((before ? before->lease : last.lease) != kNoLease) return LeftAlone::lease;
  if (user && !kv::Author::parse(last.user).matches(*user)) return LeftAlone::other_user;
  return std::nullopt;
}

// Returns the sort key for invariant 2 of UndoPlan.
std::pair<bool, std::uint64_t> rank_of(const kv::Difference& difference) {
  if (difference.before) return {true, difference.before->created.value()};
  return {false, ~difference.last.created.value()};
}

std::vector<std::size_t> steps_of(const std::vector<kv::Difference>& changes,
                                  const UndoPlan::Limits& limits) {
  constexpr std::size_t kFramingBytes = 26;  // of a condition and a put
  const std::size_t keys_max = std::min(limits.keys, kv::kTransactionPartsMax / 2);
  const std::size_t bytes_max =
      std::min(limits.bytes, kv::kValueBytesMax - kv::TransactionWriter().size());
  std::vector<std::size_t> ends;
  std::size_t bytes = 0;
  for (std::size_t first = 0, next = 0; next < changes.size(); ++next) {
    const auto& [before, last] = changes[next];
    const std::size_t size =
        kFramingBytes + 2 * last.key.size() + (before ? before->value.size() : 0);
    if (next > first && (bytes + size > bytes_max || next - first == keys_max)) {
      ends.push_back(next);
      first = next;
      bytes = 0;
    }
    bytes += size;
  }
  if (!changes.empty()) ends.push_back(changes.size());
  return ends;
}

}  // namespace

std::string_view to_string(LeftAlone why) {
  if (why == LeftAlone::lock) return "it belongs to a lock";
  if (why == LeftAlone::topic) return "it belongs to a topic";
  if (why == LeftAlone::changed_later) return "it has changed again later";
  return why == LeftAlone::lease ? "it belongs to a lease" : "another user changed it later";
}

UndoPlan UndoPlan::of(std::vector<kv::Difference> differences,
                      const std::optional<std::string>& user) {
  UndoPlan plan{std::move(differences)};
  std::erase_if(plan.changes, [&](const kv::Difference& each) {
    const auto why = reason_to_leave(each, user);
    if (why) plan.left_alone.emplace_back(each, *why);
    return why.has_value();
  });
  if (!std::ranges::is_sorted(plan.changes, {}, rank_of)) {
    std::ranges::stable_sort(plan.changes, {}, rank_of);
  }
  plan.divide();
  return plan;
}

void UndoPlan::divide() {
  steps = steps_of(changes, limits);
}

UndoPlan::Counts UndoPlan::counts() const {
  const auto count = [this](kv::ChangeKind kind) {
    return static_cast<std::size_t>(std::ranges::count(changes, kind, &kv::Difference::kind));
  };
  return {.returning = count(kv::ChangeKind::deleted),
          .changing = count(kv::ChangeKind::changed),
          .deleting = count(kv::ChangeKind::created)};
}

std::string UndoPlan::Counts::text() const {
  return std::to_string(returning) + (returning == 1 ? " key returns, " : " keys return, ") +
         std::to_string(changing) + (changing == 1 ? " changes, " : " change, ") +
         std::to_string(deleting) + (deleting == 1 ? " is deleted" : " are deleted");
}

kv::Operation UndoPlan::command(std::size_t step, std::string& bytes) const {
  // The largest values fit into no transaction.
  const kv::Difference& first = changes[begin_of(step)];
  if (steps[step] - begin_of(step) == 1 && first.before) {
    return kv::Put{first.last.key.view(), first.before->value.view(), revision_after(first)};
  }
  kv::TransactionWriter writer;
  for (std::size_t i = begin_of(step); i < steps[step]; ++i) {
    const auto& [before, last] = changes[i];
    const kv::Keys key{last.key.view()};
    writer.when({.keys = key, .number = revision_after(changes[i]).value()});
    writer.then(before ? kv::Step{kv::Step::Kind::put, key, before->value.view()}
                       : kv::Step{kv::Step::Kind::remove, key});
  }
  bytes = writer.encode();
  return kv::Transaction{bytes};
}

}  // namespace paxledger::recipes
