#include "tools/console/key_list.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/try.hpp"
#include "client/keys/reads.hpp"
#include "client/keys/scan.hpp"
#include "core/kubernetes/stored_value.hpp"
#include "undo/value_diff/value_diff.hpp"

namespace paxledger::console {
namespace {

constexpr std::size_t kNoFolders = SIZE_MAX;
constexpr std::size_t kSummaryColumns = 80;

client::Outcome count_keys(client::Client& db, const kv::KeyRange& range,
                           std::optional<Revision> revision) {
  return client::await([&](const auto& done) {
    client::count(db, range, kv::Consistency::linearizable, revision, {}, done);
  });
}

Result<std::vector<kv::ScanItem>> read_keys(client::Client& db, client::Query query) {
  ASSIGN_OR_RETURN(scanned, client::scan(db, std::move(query)));
  std::vector<kv::ScanItem> items;
  RETURN_IF_ERROR(
      scanned.pages->drain([&items](const kv::ScanItem& item) { items.push_back(item); }));
  return items;
}

// The length of what all keys of the list begin with.
Result<std::size_t> common_length(client::Client& db, const KeyListQuery& query) {
  client::Query end{
      .prefix = query.prefix, .limit = 1, .keys_only = true, .revision = query.revision};
  ASSIGN_OR_RETURN(first, read_keys(db, end));
  end.reverse = true;
  ASSIGN_OR_RETURN(last, read_keys(db, end));
  if (first.empty() || last.empty()) return kNoFolders;
  const std::string_view key = first.front().key.view();
  return static_cast<std::size_t>(std::ranges::mismatch(key, last.front().key.view()).in1 -
                                  key.begin());
}

struct Folder {
  std::string_view prefix;  // empty: the key has a row of its own
  std::string_view kind = "keys";
};

Folder folder_of(std::string_view key, const KeyListQuery& query, std::size_t common) {
  const std::size_t slash = key.find('/', common);
  const std::size_t mark = std::min(key.find('#'), key.size());
  for (const std::string_view kind : {"#lock/", "#topic/"}) {
    const std::size_t end = mark + kind.size();
    if (key.substr(mark).starts_with(kind) && query.prefix.size() < end && slash >= mark)
      return {key.substr(0, end), kind.substr(1, kind.size() - 2)};
  }
  return {key.substr(0, slash == std::string_view::npos ? 0 : slash + 1)};
}

Json entry_json(const kv::ScanItem& item) {
  Json json{{"key", to_hex(item.key.view())},
            {"value", to_hex(item.value.view().substr(0, kValueBytesShown))},
            {"value_bytes", item.value.size()},
            {"revision", item.revision.value()}};
  if (item.lease != kNoLease) json["lease"] = item.lease.value();
  add_summary(json, item.key.view(), item.value.view());
  return json;
}

// Moves `query.from` past the rows.
Result<Json> read_rows(client::Client& db, KeyListQuery& query, std::size_t common) {
  Json rows = Json::array();
  for (bool has_skipped = true; std::exchange(has_skipped, false);) {
    const std::size_t left = query.limit - rows.size();
    ASSIGN_OR_RETURN(items, read_keys(db, {.prefix = query.prefix,
                                           .limit = std::max(left, left + 1),
                                           .bounds = {query.from, {}},
                                           .revision = query.revision}));
    for (const kv::ScanItem& item : items) {
      if (rows.size() == query.limit) return Json{{"entries", std::move(rows)}, {"more", true}};
      const Folder folder = query.folds ? folder_of(item.key.view(), query, common) : Folder();
      const auto range = kv::KeyRange::of_prefix(folder.prefix);
      const auto keys =
          folder.prefix.empty() ? client::Outcome() : count_keys(db, range, query.revision);
      if (!keys.ok()) return keys.error();
      has_skipped = keys.count > (folder.kind == "keys" ? 1 : 0);
      query.from = has_skipped ? range.to : std::string(item.key.view()) + '\0';
      rows.push_back(
          has_skipped
              ? Json{{"key", to_hex(folder.prefix)}, {"folder", folder.kind}, {"keys", keys.count}}
              : entry_json(item));
      if (has_skipped) break;
    }
  }
  return Json{{"entries", std::move(rows)}, {"more", false}};
}

}  // namespace

void add_summary(Json& entry, std::string_view key, std::string_view value) {
  const bool is_secret = value_diff::hides_secrets(key, value);
  if (!is_secret && !kubernetes::is_protobuf(value)) return;
  entry["summary"] = value_diff::summary_of(key, value, kSummaryColumns);
  entry["secret"] = is_secret;
}

Result<Json> list_keys(client::Client& db, KeyListQuery query) {
  const auto range = kv::KeyRange::of_prefix(query.prefix);
  const kv::KeyRange rest = range.intersection({query.from, {}});
  std::size_t common = kNoFolders;
  if (query.folds) {
    const client::Outcome all = count_keys(db, range, query.revision);
    if (!all.ok()) return all.error();
    if (all.count > query.limit) {
      ASSIGN_OR_RETURN(length, common_length(db, query));
      common = length;
    }
  }
  ASSIGN_OR_RETURN(json, read_rows(db, query, common));
  const bool has_more = json["more"];
  if (has_more) json["next"] = to_hex(query.from);
  if (!query.counts) return json;
  const client::Outcome counted = count_keys(db, rest, query.revision);
  json["count"] = counted.ok() ? counted.count : json["entries"].size() + (has_more ? 1 : 0);
  json["counted_all"] = counted.ok() || !has_more;
  return json;
}

}  // namespace paxledger::console
