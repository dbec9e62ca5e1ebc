#include "undo/kube/plans/related_objects.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"
#include "undo/kube/objects/rules.hpp"
#include "undo/kube/plans/advice.hpp"
#include "undo/kube/plans/candidates.hpp"

namespace paxledger::kube {
namespace {

constexpr std::uint64_t kNearMicroseconds = 60'000'000;
// With more objects than this in a namespace, the command selects the whole namespace.
constexpr std::size_t kNamedObjectsMax = 30;

bool is_part_of_incident(const Row& row) {
  return row.action != Row::Action::left && row.action != Row::Action::remade && was_lost(row);
}

// An object that its controller or its claim has taken with it is no lead to another incident.
bool can_be_deleted_by_hand(const Row& row) {
  if (!was_lost(row) || is_alive(row.present) || row.name.is(kVolumes)) return false;
  // A record returns only with its release, where the plan checks it against Helm's history.
  if (record_name_of(row.name)) return false;
  const Object object(row.old->value.view());
  // kube-apiserver keeps an APIService with this label for each group of a definition.
  if (object.metadata().text_map("labels").contains("kube-aggregator.kubernetes.io/automanaged"))
    return false;
  return !is_transient(row.name, object) && !is_kept_as_history(row.name, object) &&
         !is_expiring_job(row.name, object) && !is_hook_for_one_run(object);
}

// Returns the word for --exclude that matches this object alone.
std::string exclusion_of(const ObjectName& name) {
  std::string word = name.namespace_name + "/";
  for (const char each : name.text()) {
    const bool is_pattern = each == '*' || each == '?' || each == '[';
    word += is_pattern ? fmt::format("[{}]", each) : std::string(1, each);
  }
  return word;
}

// A command would fail on the objects that cannot go back, so it leaves them out. It waits for a
// deletion that is under way, after which they may return.
void exclude_blocked(const std::vector<Row>& rows, Selection& selection) {
  if (std::ranges::any_of(rows, &Row::awaits_deletion)) return;
  std::vector<std::string> words;
  for (const Row& row : rows) {
    if (row.action == Row::Action::blocked && !row.is_named)
      words.push_back(exclusion_of(row.name));
  }
  if (words.size() <= kNamedObjectsMax)
    selection.excluded.insert(selection.excluded.end(), words.begin(), words.end());
}

class RelatedObjects {
 public:
  RelatedObjects(Store& store, const Selector& selector, const Planner& planner, Plan& plan)
      : store_(store),
        selector_(selector),
        planner_(planner),
        plan_(plan),
        request_(plan.request) {}

  Result<void> run() {
    std::set<Release> releases;
    for (const Row& row : plan_.rows) {
      const bool is_part = is_part_of_incident(row);
      if (is_part) {
        times_.insert(row.deleted_at.microseconds());
        namespaces_.insert(namespace_of_dependents(row));
      }
      if (!is_part && !row.writes()) continue;
      const auto release = release_of(row.name, row.old->value.view());
      if (!release || release == selector_.release()) continue;
      ASSIGN_OR_RETURN(is_touched,
                       request_.since || request_.backup ? true : was_upgrade(row, *release));
      if (is_touched) releases.insert(*release);
    }
    namespaces_.erase("");
    if (releases.empty() && times_.empty()) return {};
    for (const Row& row : plan_.rows) {
      if (row.action != Row::Action::left || !record_name_of(row.name)) named_.insert(row.key);
    }
    for (const Release& release : releases) RETURN_IF_ERROR(note_release(release));
    for (const Row& row : plan_.rows) RETURN_IF_ERROR(note_container(row));
    return times_.empty() || !request_.takes_deleted ? Result<void>() : note_neighbours();
  }

 private:
  // Tells whether the last upgrade was under way when the object changed.
  Result<bool> was_upgrade(const Row& row, const Release& release) {
    ASSIGN_OR_RETURN(records, read_records(store_, selector_.kinds(), release));
    if (records.size() < 2) return false;
    const Record& newest = records.rbegin()->second;
    return newest.created < row.changed && row.changed < newest.version.revision;
  }

  [[nodiscard]] Request other_request(const std::string& namespace_name) const {
    Request other = request_;
    other.selection = {.prefix = request_.selection.prefix,
                       .namespace_name = namespace_name,
                       .excluded = request_.selection.excluded};
    return other;
  }

  // Returns the rows that the request would write or fail on, and that nothing has named yet.
  // Afterwards, the request excludes those on which it would fail.
  Result<std::vector<Row>> further_rows(Request& other) {
    Result<Plan> plan = planner_(other);
    if (!plan) {
      // A release may have lost its records before the history begins.
      const ErrorCode code = plan.error().code;
      if (code == ErrorCode::not_found || code == ErrorCode::pruned) return std::vector<Row>();
      return plan.error();
    }
    exclude_blocked(plan->rows, other.selection);
    std::erase_if(plan->rows, [this](const Row& row) {
      return named_.contains(row.key) || (!row.writes() && row.action != Row::Action::blocked);
    });
    return std::move(plan->rows);
  }

  void add_note(std::string text, std::vector<Row> rows, const Request& other) {
    if (rows.empty()) return;
    for (const Row& row : rows) named_.insert(row.key);
    Commands commands = std::ranges::any_of(rows, &Row::writes) ? command_of(other) : Commands();
    plan_.notes.push_back({std::move(text), std::move(rows), std::move(commands)});
  }

  Result<void> note_release(const Release& release) {
    Request other = other_request(release.namespace_name);
    other.selection.release = release.name;
    ASSIGN_OR_RETURN(rows, further_rows(other));
    // What somebody has edited by hand in other objects is another story.
    const auto is_edit = [](const Row& row) { return !was_lost(row) && !record_name_of(row.name); };
    const auto moves_record = [](const Row& row) {
      return row.writes() && record_name_of(row.name);
    };
    if (std::ranges::all_of(rows, is_edit) && std::ranges::none_of(plan_.rows, moves_record))
      return {};
    add_note(fmt::format("The release '{}' of Helm has more to take back, outside the selection.",
                         release.name),
             std::move(rows), other);
    return {};
  }

  Result<void> note_container(const Row& row) {
    const bool is_namespace = row.name.is(kNamespaces);
    if (!is_part_of_incident(row) || (!is_namespace && !row.name.is(kDefinitions))) return {};
    if (selector_.select(row.key) && selector_.accepts(row.name, row.old->value.view())) return {};
    Request other = other_request(is_namespace ? row.name.name : "");
    if (!is_namespace) other.selection.objects = {row.name.text()};
    ASSIGN_OR_RETURN(rows, further_rows(other));
    add_note(fmt::format("More was deleted with {}, outside the selection.", row.name.text()),
             std::move(rows), other);
    return {};
  }

  // A backup knows no times. There, an object counts if it mentions one of the namespaces.
  [[nodiscard]] bool is_near(const Row& row) const {
    if (request_.backup) {
      return std::ranges::any_of(namespaces_, [&row](const std::string& namespace_name) {
        return row.old->value.view().find(namespace_name) != std::string_view::npos;
      });
    }
    const std::uint64_t time = row.deleted_at.microseconds();
    const auto next = times_.lower_bound(time - std::min(time, kNearMicroseconds));
    return next != times_.end() && *next <= time + kNearMicroseconds;
  }

  Result<RowsByKey> find_neighbours() {
    std::vector<Selector> places{selector_.outside()};
    if (!request_.backup && (!selector_.has_all_kinds() || selector_.release())) {
      for (const std::string& namespace_name : namespaces_)
        places.push_back(selector_.widened(namespace_name));
    }
    const Period period{plan_.since, request_.until.revision.value_or(plan_.revision)};
    RowsByKey found;
    for (const Selector& place : places) {
      ASSIGN_OR_RETURN(rows, read_rows(store_, request_, place, place.ranges(), period));
      found.merge(rows);
    }
    std::erase_if(found, [this](const auto& each) {
      const Row& row = each.second;
      return named_.contains(row.key) || !can_be_deleted_by_hand(row) || !is_near(row);
    });
    return found;
  }

  Result<void> note_neighbours() {
    ASSIGN_OR_RETURN(found, find_neighbours());
    std::map<std::string, std::vector<const Row*>> by_namespace;
    for (const auto& [key, row] : found) by_namespace[row.name.namespace_name].push_back(&row);
    for (const auto& [namespace_name, group] : by_namespace)
      RETURN_IF_ERROR(note_group(namespace_name, group));
    return {};
  }

  Result<void> note_group(const std::string& namespace_name, std::vector<const Row*> group) {
    std::erase_if(group, [this](const Row* row) { return named_.contains(row->key); });
    if (group.empty()) return {};
    Request other = other_request(namespace_name);
    // No word names a kind that this program does not know.
    const auto has_word = [this](const Row* row) {
      return selector_.kinds().by_folder().contains(row->name.kind.folder);
    };
    if (!std::ranges::all_of(group, has_word)) {
      other.selection.all_namespaces = namespace_name.empty();
    } else if (namespace_name.empty() || group.size() <= kNamedObjectsMax) {
      for (const Row* row : group) other.selection.objects.push_back(row->name.text());
    }
    ASSIGN_OR_RETURN(rows, further_rows(other));
    // The command would fail on the objects that cannot return.
    std::vector<std::string> words = other.selection.objects;
    for (const Row& row : rows) {
      if (!row.writes() && row.is_named) std::erase(words, row.name.text());
    }
    if (!words.empty()) other.selection.objects = std::move(words);
    const std::string place =
        namespace_name.empty() ? "outside namespaces" : "in namespace '" + namespace_name + "'";
    const std::string text =
        request_.backup
            ? fmt::format("The backup has more {} that is gone, and mentions this namespace.",
                          place)
            : fmt::format("More was deleted within a minute, {}. It may have gone on purpose.",
                          place);
    add_note(text, std::move(rows), other);
    return {};
  }

  Store& store_;
  const Selector& selector_;
  const Planner& planner_;
  Plan& plan_;
  const Request& request_;
  std::set<std::string> named_;       // the keys that the plan or a note has
  std::set<std::uint64_t> times_;     // of the plan's deletions, in microseconds
  std::set<std::string> namespaces_;  // of those
};

}  // namespace

Result<void> note_related_objects(Store& store, const Selector& selector, const Planner& planner,
                                  Plan& plan) {
  if (plan.request.selection.all_namespaces && selector.has_all_kinds()) return {};
  return RelatedObjects(store, selector, planner, plan).run();
}

}  // namespace paxledger::kube
