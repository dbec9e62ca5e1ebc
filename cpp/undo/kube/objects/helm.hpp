// Reads what Helm keeps in a cluster.
//
// Helm marks the objects of a release with two annotations. It also stores a *record* for each
// revision of the release: a Secret or ConfigMap with the name sh.helm.release.v1.RELEASE.vNUMBER.
// The record with the highest number is what `helm status` shows and what the next upgrade starts
// from. A label repeats its status, so nothing here needs the compressed release itself.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "undo/kube/objects/kinds.hpp"
#include "undo/kube/objects/store.hpp"

namespace paxledger::kube {

struct Release {
  std::string namespace_name;
  std::string name;

  auto operator<=>(const Release&) const = default;
};

struct RecordName {
  Release release;
  std::uint64_t number = 0;
};

// Returns nothing for an object that is not a record.
[[nodiscard]] std::optional<RecordName> record_name_of(const ObjectName& name);
// Returns the release of a record or of a marked object. An encrypted object hides its mark.
[[nodiscard]] std::optional<Release> release_of(const ObjectName& name, std::string_view value);
// Returns a word such as "deployed". It is empty for an encrypted record, and for other objects.
[[nodiscard]] std::string record_status_of(std::string_view key, std::string_view value);

// Helm sets the first status before it deletes any object. It then deletes the records, or with
// --keep-history sets the second status.
inline constexpr std::string_view kUninstalling = "uninstalling";
inline constexpr std::string_view kUninstalled = "uninstalled";
// Tells whether it is a record with one of these two.
[[nodiscard]] bool shows_uninstall(std::string_view key, std::string_view value);
// Tells whether its deletion has begun: it is terminating, or a record that is `uninstalling`.
[[nodiscard]] bool is_going(std::string_view key, std::string_view value);

// Helm creates a hook again for each run, and may delete it afterwards.
[[nodiscard]] bool is_hook(const Object& object);
[[nodiscard]] bool is_hook_for_one_run(const Object& object);

struct Record {
  std::string key;
  StoredObject version;
  Revision created;
};
using Records = std::map<std::uint64_t, Record>;  // by their numbers

[[nodiscard]] std::vector<kv::KeyRange> ranges_of_records(const Kinds& kinds,
                                                          const Release& release);
// Reads the records of a state, by default the present.
[[nodiscard]] Result<Records> read_records(Store& store, const Kinds& kinds, const Release& release,
                                           std::optional<Revision> state = {});
[[nodiscard]] Records records_in(const Backup& backup, const Kinds& kinds, const Release& release);

}  // namespace paxledger::kube
