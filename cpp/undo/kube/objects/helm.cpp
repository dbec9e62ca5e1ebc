#include "undo/kube/objects/helm.hpp"

#include <fmt/format.h>

#include <charconv>

#include "base/try.hpp"

namespace paxledger::kube {
namespace {

constexpr std::string_view kRecordPrefix = "sh.helm.release.v1.";
constexpr const char* kReleaseAnnotation = "meta.helm.sh/release-name";

// The range of release "web" also has the records of a release "web.v2".
void add_record(Records& records, const Kinds& kinds, const Release& release, Record record) {
  const auto name = kinds.name_of(record.key);
  const auto parts = name ? record_name_of(*name) : std::nullopt;
  if (parts && parts->release == release) records[parts->number] = std::move(record);
}

}  // namespace

std::optional<RecordName> record_name_of(const ObjectName& name) {
  if (!name.is("secrets") && !name.is("configmaps")) return {};
  if (!name.name.starts_with(kRecordPrefix)) return {};
  const std::string rest = name.name.substr(kRecordPrefix.size());
  const std::size_t last = rest.rfind(".v");
  if (last == std::string::npos) return {};
  RecordName record{{name.namespace_name, rest.substr(0, last)}};
  const char* const end = rest.data() + rest.size();
  const auto [parsed, error] = std::from_chars(rest.data() + last + 2, end, record.number);
  if (error != std::errc() || parsed != end) return {};
  return record;
}

std::optional<Release> release_of(const ObjectName& name, std::string_view value) {
  if (const auto record = record_name_of(name)) return record->release;
  if (value.find(kReleaseAnnotation) == std::string_view::npos) return {};
  Fields::TextMap annotations = Object(value).metadata().text_map("annotations");
  Release release{annotations["meta.helm.sh/release-namespace"], annotations[kReleaseAnnotation]};
  if (release.namespace_name.empty() || release.name.empty()) return {};
  return release;
}

std::string record_status_of(std::string_view key, std::string_view value) {
  if (!key.substr(key.rfind('/') + 1).starts_with(kRecordPrefix)) return {};
  return Object(value).metadata().text_map("labels")["status"];
}

bool shows_uninstall(std::string_view key, std::string_view value) {
  const std::string status = record_status_of(key, value);
  return status == kUninstalling || status == kUninstalled;
}

bool is_going(std::string_view key, std::string_view value) {
  return Object(value).is_terminating() || record_status_of(key, value) == kUninstalling;
}

bool is_hook(const Object& object) {
  return object.metadata().text_map("annotations").contains("helm.sh/hook");
}

bool is_hook_for_one_run(const Object& object) {
  const std::string policy =
      object.metadata().text_map("annotations")["helm.sh/hook-delete-policy"];
  return policy.find("hook-succeeded") != std::string::npos;
}

std::vector<kv::KeyRange> ranges_of_records(const Kinds& kinds, const Release& release) {
  const std::string start = fmt::format("{}{}.v", kRecordPrefix, release.name);
  return {kv::KeyRange::of_prefix(kinds.key_of("configmaps", release.namespace_name, start)),
          kv::KeyRange::of_prefix(kinds.key_of("secrets", release.namespace_name, start))};
}

Result<Records> read_records(Store& store, const Kinds& kinds, const Release& release,
                             std::optional<Revision> state) {
  Records records;
  for (const kv::KeyRange& range : ranges_of_records(kinds, release)) {
    RETURN_IF_ERROR(store.scan(range, state, [&](const kv::ScanItem& item) {
      add_record(records, kinds, release,
                 {std::string(item.key.view()), {item.value, item.revision}, item.created});
      return true;
    }));
  }
  return records;
}

Records records_in(const Backup& backup, const Kinds& kinds, const Release& release) {
  Records records;
  for (const kv::KeyRange& range : ranges_of_records(kinds, release)) {
    const auto end = backup.lower_bound(range.to);
    for (auto each = backup.lower_bound(range.from); each != end; ++each)
      add_record(records, kinds, release, {each->first, {each->second}});
  }
  return records;
}

}  // namespace paxledger::kube
