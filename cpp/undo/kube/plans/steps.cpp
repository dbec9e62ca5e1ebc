#include "undo/kube/plans/steps.hpp"

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <utility>

#include "undo/kube/objects/rules.hpp"

namespace paxledger::kube {
namespace {

constexpr std::size_t kStepBytesMax = std::size_t{3} << 19;  // leaves room for the bitmaps

// Of the dependents of one kind, the greatest is the one that the owner would miss first.
struct Currency {
  bool is_controlled = false;
  bool is_in_use = false;
  std::uint64_t number = 0;  // rises with each version or run of the owner

  auto operator<=>(const Currency&) const = default;
};

// A ReplicaSet has the template of its Deployment, with one more label.
bool has_template_of(const Object& replica_set, const Object& deployment) {
  const Fields own = replica_set.spec().part("template");
  const Fields wanted = deployment.spec().part("template");
  Fields::TextMap labels = own.part("metadata").text_map("labels");
  labels.erase("pod-template-hash");
  return own.raw("spec") == wanted.raw("spec") &&
         labels == wanted.part("metadata").text_map("labels") &&
         own.part("metadata").text_map("annotations") ==
             wanted.part("metadata").text_map("annotations");
}

Currency currency_of(const Row& row, const Object& owner) {
  const auto number = [](const std::string& text) {
    return std::strtoull(text.c_str(), nullptr, 10);
  };
  const Object object(row.old->value.view());
  Currency currency{.is_controlled = object.has_controller()};
  if (row.name.is("replicasets")) {
    currency.is_in_use = has_template_of(object, owner);
    currency.number =
        number(object.metadata().text_map("annotations")["deployment.kubernetes.io/revision"]);
  } else if (row.name.is("controllerrevisions")) {
    currency.is_in_use = owner.status().text("updateRevision") == row.name.name;
    currency.number = object.fields().number("revision");
  } else if (row.name.is(kJobs)) {
    // A CronJob ends the name of each Job with the minute for which it was due.
    currency.is_in_use = !has_finished(row.name, object);
    currency.number = number(row.name.name.substr(row.name.name.rfind('-') + 1));
  }
  return currency;
}

bool is_dependent(const Row& row, const Row& earlier) {
  if (std::ranges::count(row.owners, earlier.key) > 0) return true;
  if (earlier.name.is(kVolumes)) return row.name.is(kClaims);
  return earlier.name.is(kNamespaces) &&
         ((row.name.is("serviceaccounts") && row.name.name == "default") ||
          (row.name.is("configmaps") && row.name.name == "kube-root-ca.crt"));
}

std::size_t bytes_of(const Row& row) {
  return 2 * row.key.size() + row.old->value.size() + (row.present ? row.present->value.size() : 0);
}

class StepMaker {
 public:
  explicit StepMaker(std::span<Row* const> layer) {
    for (const Row* row : layer) waiting_.insert(row->key);
    for (Row* row : layer) {
      std::set<std::string_view> earlier(row->owners.begin(), row->owners.end());
      earlier.insert(row->needs.begin(), row->needs.end());
      for (const std::string_view key : earlier) followers_[key].push_back(row);
    }
  }

  // Adds the row, unless its owner has done so, and then its dependents.
  void add_family(Row& owner) {
    Step step;
    if (waiting_.erase(owner.key) > 0) step.push_back(&owner);
    std::vector<std::deque<Row*>> queues = dependents_by_kind(owner);
    while (!step.empty() || !queues.empty()) {
      for (std::deque<Row*>& queue : queues) {
        if (!fits(*queue.front(), step)) continue;
        step.push_back(queue.front());
        waiting_.erase(queue.front()->key);
        queue.pop_front();
      }
      std::erase_if(queues, [](const std::deque<Row*>& queue) { return queue.empty(); });
      steps.push_back(std::exchange(step, {}));
    }
  }

  std::vector<Step> steps;

 private:
  static bool fits(const Row& row, const Step& step) {
    std::size_t bytes = bytes_of(row);
    for (const Row* other : step) {
      if (other->name.is(row.name.kind.folder)) return false;
      bytes += bytes_of(*other);
    }
    return step.empty() || bytes <= kStepBytesMax;
  }

  [[nodiscard]] bool is_ready(const Row& row) const {
    const auto is_waiting = [this](const std::string& key) { return waiting_.contains(key); };
    return is_waiting(row.key) && std::ranges::none_of(row.owners, is_waiting) &&
           std::ranges::none_of(row.needs, is_waiting);
  }

  // Each queue begins with the current dependent.
  std::vector<std::deque<Row*>> dependents_by_kind(const Row& owner) {
    const auto followers = followers_.find(owner.key);
    if (followers == followers_.end()) return {};
    const Object object(owner.old->value.view());
    std::map<std::string_view, std::multimap<Currency, Row*, std::greater<>>> by_kind;
    for (Row* row : followers->second) {
      if (is_ready(*row) && is_dependent(*row, owner))
        by_kind[row->name.kind.folder].emplace(currency_of(*row, object), row);
    }
    std::vector<std::deque<Row*>> queues;
    for (const auto& [kind, sorted] : by_kind) {
      std::deque<Row*>& queue = queues.emplace_back();
      for (const auto& [currency, row] : sorted) queue.push_back(row);
    }
    return queues;
  }

  std::set<std::string_view> waiting_;  // the keys of the rows that are in no step yet
  std::map<std::string_view, std::vector<Row*>> followers_;  // by the key of an owner or a need
};

}  // namespace

std::vector<Step> steps_of(std::span<Row* const> layer) {
  StepMaker maker(layer);
  for (Row* row : layer) maker.add_family(*row);
  return std::move(maker.steps);
}

}  // namespace paxledger::kube
