#include "undo/kube/plans/order.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "core/kubernetes/owner_order.hpp"
#include "undo/kube/objects/object.hpp"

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
  // The root certificate must not wait for other ConfigMaps.
  if (row.name.name == "kube-root-ca.crt") place.rank = 1;
  if (!row.owners.empty()) place.rank = 0;  // The owner decides the place.
  return place;
}

std::size_t layer_of_dependents(const Row& row, const Place& place) {
  const bool needs_pause =
      row.name.is(kDefinitions) || !Object(row.old->value.view()).owners().empty();
  return place.layer + (needs_pause ? 1 : 0);
}

// Lists for each row the rows that it needs, and its owners. Only those in `rows` count.
kubernetes::OwnerLists earlier_rows(const std::vector<const Row*>& rows) {
  std::map<std::string_view, std::size_t> by_key;
  for (std::size_t i = 0; i < rows.size(); ++i) by_key[rows[i]->key] = i;
  kubernetes::OwnerLists earlier(rows.size());
  for (std::size_t i = 0; i < rows.size(); ++i) {
    std::set<std::string_view> keys(rows[i]->needs.begin(), rows[i]->needs.end());
    keys.insert(rows[i]->owners.begin(), rows[i]->owners.end());
    for (const std::string_view key : keys) {
      if (by_key.contains(key)) earlier[i].push_back(by_key.at(key));
    }
  }
  return earlier;
}

// Gives each row that writes a place behind all that it follows. A circle gets none.
std::map<std::string, Place> places_of(const RowsByKey& rows, const Place& of_encrypted) {
  std::vector<const Row*> writing;
  for (const auto& [key, row] : rows) {
    if (row.writes()) writing.push_back(&row);
  }
  const kubernetes::OwnerLists earlier = earlier_rows(writing);
  std::vector<std::size_t> dependents_layer(writing.size());
  std::map<std::string, Place> places;
  for (const std::size_t i : kubernetes::owners_first(earlier)) {
    const Row& row = *writing[i];
    const bool is_last = is_encrypted(row.old->value.view()) && !row.name.is(kNamespaces) &&
                         !row.name.is(kDefinitions);
    Place place = is_last ? of_encrypted : own_place(row);
    for (const std::size_t j : earlier[i]) {
      const Row& other = *writing[j];
      Place behind = places.at(other.key);
      ++behind.depth;
      const bool is_owner = std::ranges::count(row.owners, other.key) > 0;
      if (is_owner || other.name.is(kDefinitions)) behind.layer = dependents_layer[j];
      place = std::max(place, behind);
    }
    dependents_layer[i] = layer_of_dependents(row, place);
    places[row.key] = std::move(place);
  }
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
      // That a controller makes the needed object again says nothing about this one.
      const Row::Action inherited =
          needed.action == Row::Action::remade ? Row::Action::left : needed.action;
      row.decide(action.value_or(is_failure ? Row::Action::blocked : inherited),
                 fmt::format("it needs {}, which does not return", needed.name.text()));
    }
  }
}

}  // namespace paxledger::kube
