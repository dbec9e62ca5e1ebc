#include "undo/kube/objects/changes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/try.hpp"
#include "cmdline/arguments/words.hpp"
#include "cmdline/terminal/escape.hpp"
#include "undo/kube/objects/manifest.hpp"
#include "undo/kube/objects/object.hpp"

namespace paxledger::kube {
namespace {

// An entry of `managedFields`. Its time is that of the tool's last change, in whole seconds.
struct Manager {
  std::string name;
  std::string subresource;
  std::string time;

  bool operator==(const Manager&) const = default;
};

std::vector<Manager> managers_of(const std::optional<SharedBytes>& value) {
  const auto document = value ? document_of(value->view()) : std::nullopt;
  const value_diff::Node* metadata = document ? document->find("metadata") : nullptr;
  const value_diff::Node* entries = metadata != nullptr ? metadata->find("managedFields") : nullptr;
  if (entries == nullptr) return {};
  std::vector<Manager> managers;
  for (const value_diff::Node& entry : entries->children) {
    const value_diff::Node* time = entry.find("time");
    managers.push_back({std::string(entry.string_at("manager")),
                        std::string(entry.string_at("subresource")),
                        time != nullptr ? time->text : ""});
  }
  return managers;
}

// Returns a time as `managedFields` has it. Such texts sort as their times do.
std::string seconds_before(Timestamp time, std::uint64_t seconds) {
  const std::string text = to_utc_text(
      Timestamp(time.microseconds() - std::min(time.microseconds(), seconds * 1'000'000)));
  return text.substr(0, text.find('.')) + "Z";
}

}  // namespace

// Kubernetes does not record who made a change, only who owns each field since when. An entry that
// is new names the tool, unless it is an old one that an undo has brought back.
std::string Change::tool() const {
  constexpr std::uint64_t kClockSkewSeconds = 60;
  if (type == Type::deleting || type == Type::deleted) return {};
  const std::vector<Manager> earlier = managers_of(before);
  const std::vector<Manager> later = managers_of(write.value);
  std::string oldest = seconds_before(write.time, kClockSkewSeconds);
  for (const Manager& manager : earlier) oldest = std::max(oldest, manager.time);
  std::set<std::string> tools;
  for (const Manager& manager : later) {
    if (manager.subresource == "status" && type != Type::status) continue;
    // `kubectl scale` leaves no time, and a second change within one second leaves no new entry.
    const bool is_new = std::ranges::count(earlier, manager) == 0 &&
                        (manager.time.empty() || manager.time >= oldest);
    const bool is_repeated = earlier == later && manager.time >= seconds_before(write.time, 0);
    if (is_new || is_repeated) tools.insert(manager.name);
  }
  return tools.size() == 1 ? *tools.begin() : std::string();
}

std::string_view to_string(Change::Type type) {
  constexpr std::string_view kNames[] = {"created", "changed", "status", "deleting", "deleted"};
  return kNames[static_cast<std::size_t>(type)];
}

std::vector<value_diff::Line> diff_objects(std::string_view key,
                                           const std::optional<SharedBytes>& before,
                                           const SharedBytes& after, const DiffStyle& style) {
  std::string remark;
  const auto read = [&](std::string_view value) {
    auto document = document_of(value);
    if (!document) {
      const std::string name = terminal::shorten(read_encryption(value).key);
      remark =
          is_encrypted(value)
              ? fmt::format("encrypted with key {}: its content and its tool cannot be seen", name)
              : "the value cannot be decoded";
      return value_diff::Node();
    }
    remove_bookkeeping(*document);
    if (!style.has_status) keep_content(*document);
    if (!style.show_secrets) hide_secret_data(key, *document);
    return std::move(*document);
  };
  const value_diff::Node first = before ? read(before->view()) : value_diff::Node();
  const value_diff::Node second = read(after.view());
  if (!remark.empty()) return {{value_diff::Line::Mark::gap, remark}};
  return value_diff::diff_yaml(first, second);
}

ChangeList::ChangeList(Store& store, const Selector& selector, Revision since, Revision until)
    : store_(store), selector_(selector) {
  if (since >= until) return;
  for (const kv::KeyRange& range : selector.ranges()) {
    cursors_.push_back({{.range = range, .from = kv::PastPlace{until, {}}, .after = since}});
  }
}

Result<void> ChangeList::fill(Cursor& cursor) {
  while (cursor.page.empty() && cursor.query.from) {
    auto page = store_.history(cursor.query);
    if (!page && page.error().code != ErrorCode::pruned) return page.error();
    if (!page) {
      is_cut_ = true;
      page = kv::PastPage();
    }
    cursor.page.assign(page->changes.begin(), page->changes.end());
    cursor.query.from = page->next;
  }
  return {};
}

Result<bool> ChangeList::is_accepted(const ObjectName& name, const kv::PastChange& write) {
  if (!selector_.release()) return true;
  if (write.value) return selector_.accepts(name, write.value->view());
  const auto last =
      store_.get_at(std::string(write.key.view()), Revision(write.revision.value() - 1));
  if (!last && last.error().code != ErrorCode::pruned) return last.error();
  return selector_.accepts(name, last && *last ? (*last)->value.view() : "");
}

Result<void> ChangeList::classify(Change& change, const Cursor& cursor) {
  const kv::PastChange& write = change.write;
  if (!write.value || write.version == 1) {
    change.type = write.value ? Change::Type::created : Change::Type::deleted;
    return {};
  }
  const auto previous = std::ranges::find(cursor.page, write.key, &kv::PastChange::key);
  if (previous != cursor.page.end()) {
    change.before = previous->value;
  } else {
    const auto version =
        store_.get_at(std::string(write.key.view()), Revision(write.revision.value() - 1));
    if (!version && version.error().code != ErrorCode::pruned) return version.error();
    if (version && *version) change.before = (*version)->value;
  }
  if (!change.before) return {};
  if (Object(write.value->view()).is_terminating() &&
      !Object(change.before->view()).is_terminating()) {
    change.type = Change::Type::deleting;
  } else if (has_same_content(change.before->view(), write.value->view())) {
    change.type = Change::Type::status;
  }
  return {};
}

Result<std::optional<Change>> ChangeList::next() {
  for (;;) {
    for (Cursor& cursor : cursors_) RETURN_IF_ERROR(fill(cursor));
    std::erase_if(cursors_, [](const Cursor& cursor) { return cursor.page.empty(); });
    if (cursors_.empty()) return std::optional<Change>();
    Cursor& newest = *std::ranges::max_element(
        cursors_, {}, [](const Cursor& cursor) { return cursor.page.front().revision; });
    kv::PastChange write = std::move(newest.page.front());
    newest.page.pop_front();
    const auto name = selector_.select(write.key.view());
    if (!name) continue;
    ASSIGN_OR_RETURN(is_wanted, is_accepted(*name, write));
    if (!is_wanted) continue;
    Change change{*name, std::move(write)};
    RETURN_IF_ERROR(classify(change, newest));
    return std::optional(std::move(change));
  }
}

}  // namespace paxledger::kube
