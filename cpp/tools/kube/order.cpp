#include "tools/kube/order.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "tools/kube/object.hpp"

namespace paxledger::kube {
namespace {

// Rows are sorted by these members. A dependent has the rank and the family of its owner.
struct Place {
  std::size_t layer = 1;
  std::size_t rank = 0;
  std::string family;
  std::size_t depth = 0;

  auto operator<=>(const Place&) const = default;
};

// Controllers fill a new namespace with some of these kinds, and workloads use the others.
constexpr std::string_view kEarlyKinds[] = {kNamespaces,   "serviceaccounts", kVolumes,
                                            kClaims,       "configmaps",      "secrets",
                                            "limitranges", "networkpolicies", kServices};

Place own_place(const Row& row) {
  const auto rank = std::ranges::find(kEarlyKinds, row.name.kind.folder) - std::begin(kEarlyKinds);
  Place place{row.name.is(kDefinitions) ? 0U : 1U, static_cast<std::size_t>(rank), row.key};
  if (row.name.name == "kube-root-ca.crt")
    place.rank = 1;                         // It must not wait for other ConfigMaps.
  if (!row.owners.empty()) place.rank = 0;  // Its owner decides.
  return place;
}

std::size_t layer_of_dependents(const Row& row, const Place& place) {
  const bool needs_pause =
      row.name.is(kDefinitions) || !Object(row.old->value.view()).owners().empty();
  return place.layer + (needs_pause ? 1 : 0);
}

// Gives each row its place once all that it follows have theirs. A circle gets none.
std::map<std::string, Place> places_of(const RowsByKey& rows, const Place& of_encrypted) {
  std::map<std::string, std::vector<const Row*>> followers;
  std::map<std::string, std::size_t> awaited;
  std::map<std::string, Place> places;
  std::vector<const Row*> ready;
  for (const auto& [key, row] : rows) {
    if (!row.writes()) continue;
    const bool is_last = is_encrypted(row.old->value.view()) && !row.name.is(kNamespaces) &&
                         !row.name.is(kDefinitions);
    places[key] = is_last ? of_encrypted : own_place(row);
    std::set<std::string> earlier(row.needs.begin(), row.needs.end());
    earlier.insert(row.owners.begin(), row.owners.end());
    for (const std::string& other : earlier) {
      if (!rows.at(other).writes()) continue;
      followers[other].push_back(&row);
      ++awaited[key];
    }
    if (awaited[key] == 0) ready.push_back(&row);
  }
  while (!ready.empty()) {
    const Row& row = *ready.back();
    ready.pop_back();
    Place behind = places[row.key];
    ++behind.depth;
    const std::size_t later = layer_of_dependents(row, behind);
    for (const Row* follower : followers[row.key]) {
      const bool is_owned = std::ranges::count(follower->owners, row.key) > 0;
      behind.layer = is_owned || row.name.is(kDefinitions) ? later : places[row.key].layer;
      places[follower->key] = std::max(places[follower->key], behind);
      if (--awaited[follower->key] == 0) ready.push_back(follower);
    }
  }
  std::erase_if(places, [&awaited](const auto& each) { return awaited[each.first] > 0; });
  return places;
}

}  // namespace

std::vector<Row> in_order(RowsByKey rows) {
  // The first pass finds the last layer, and the second puts the encrypted objects there.
  Place last{.rank = SIZE_MAX};
  for (const auto& [key, place] : places_of(rows, last)) {
    last.layer = std::max(last.layer, layer_of_dependents(rows.at(key), place));
  }
  std::map<std::string, Place> places = places_of(rows, last);

  std::map<std::tuple<Row::Action, Place, std::string>, Row*> sorted;
  for (auto& [key, row] : rows) {
    if (row.writes() && !places.contains(key))
      row.decide(Row::Action::blocked, "its owners form a circle");
    row.layer = places[key].layer;
    sorted[{row.writes() ? Row::Action::restore : row.action, places[key], key}] = &row;
  }
  std::vector<Row> ordered;
  ordered.reserve(rows.size());
  for (const auto& entry : sorted) ordered.push_back(std::move(*entry.second));
  return ordered;
}

void stop_dependents(std::vector<Row>& rows, std::optional<Row::Action> action) {
  std::map<std::string_view, const Row*> by_key;
  for (const Row& row : rows) by_key[row.key] = &row;
  // A row comes after those that it needs, so one pass is enough.
  for (Row& row : rows) {
    for (const std::string& key : row.needs) {
      const Row& needed = *by_key.at(key);
      if (!row.writes() || needed.writes()) continue;
      const bool is_failure = row.is_named || needed.action == Row::Action::back;
      row.decide(action.value_or(is_failure ? Row::Action::blocked : needed.action),
                 fmt::format("it needs {}, which does not return", needed.name.text()));
    }
  }
}

}  // namespace paxledger::kube
