// A store in memory, whose time passes only in pauses. Hooks play the controllers.
#pragma once

#include <climits>
#include <utility>

#include "undo/kube/objects/store.hpp"

namespace paxledger::kube {

class MemoryStore : public Store {
 public:
  void put(const std::string& key, const std::string& value) {
    newest = newest.next();
    append(key, SharedBytes(value));
  }
  void remove(const std::string& key) {
    newest = newest.next();
    append(key, {});
  }

  Result<Revision> revision_at(const kv::Moment& moment) override {
    return moment.revision.value_or(newest);
  }
  Result<void> check_known(const kv::KeyRange& /*range*/, Revision /*revision*/) override {
    return {};
  }
  Result<std::vector<std::optional<StoredObject>>> get_many(
      std::vector<std::string> keys) override {
    std::vector<std::optional<StoredObject>> versions;
    versions.reserve(keys.size());
    for (const std::string& key : keys) versions.push_back(*get_at(key, newest));
    return versions;
  }
  Result<std::optional<StoredObject>> get_at(const std::string& key, Revision revision) override {
    const auto last = last_changes(kv::KeyRange::of_key(key), revision);
    if (last.empty() || !last.at(key).value) return std::optional<StoredObject>();
    return std::optional(StoredObject{*last.at(key).value, last.at(key).revision});
  }
  Result<void> scan(kv::KeyRange range, std::optional<Revision> revision,
                    const ItemVisitor& visit) override {
    for (const auto& [key, last] : last_changes(range, revision.value_or(newest))) {
      if (last.value && !visit({last.key, *last.value, last.revision, last.created})) break;
    }
    return {};
  }
  Result<kv::PastPage> history(const kv::PastQuery& query) override {
    kv::PastPage page;
    for (auto each = log_.rbegin(); each != log_.rend() && each->revision > query.after; ++each) {
      const bool is_late = query.from && each->revision > query.from->revision;
      if (!is_late && query.range.contains(each->key.view())) page.changes.push_back(*each);
    }
    return page;
  }
  Result<void> diff(const kv::KeyRange& range, Revision since, Revision until,
                    const DifferenceVisitor& visit) override {
    for (const auto& [key, last] : last_changes(range, until)) {
      const std::optional<StoredObject> before = *get_at(key, since);
      if (!before && last.value) visit({{}, last});
      if (before && before->value != last.value)
        visit({{{before->value, {}, before->revision}}, last});
    }
    return {};
  }
  Commit commit(const std::vector<Write>& writes) override {
    if (before_next_commit) std::exchange(before_next_commit, {})();
    if (commits_left-- == 0)
      return {.error = Error{ErrorCode::no_quorum, "no quorum"}, .is_refused = true};
    for (const Write& write : writes) {
      if (get(write.key)->value_or(StoredObject()).revision != write.expected) return {};
    }
    newest = newest.next();
    for (const Write& write : writes) {
      if (write.value || write.removes) append(write.key, write.value);
    }
    return {.revision = newest};
  }
  [[nodiscard]] Timestamp now() const override {
    return Timestamp(static_cast<std::uint64_t>(elapsed_ / std::chrono::microseconds(1)));
  }
  Result<void> pause(Duration duration) override {
    elapsed_ += duration;
    if (in_next_pause) std::exchange(in_next_pause, {})();
    if (std::exchange(fails_next_pause, false)) return Error{ErrorCode::shutting_down, "stopped"};
    return {};
  }

  Revision newest;
  std::function<void()> before_next_commit;
  int commits_left = INT_MAX;  // The one after them is refused.
  std::function<void()> in_next_pause;
  bool fails_next_pause = false;

 private:
  void append(const std::string& key, const std::optional<SharedBytes>& value) {
    kv::PastChange change{
        .key = SharedBytes(key), .value = value, .revision = newest, .time = now()};
    if (value) {
      const kv::PastChange last = last_changes(kv::KeyRange::of_key(key), newest)[key];
      change.created = last.value ? last.created : newest;
      change.version = last.version + 1;
    }
    log_.push_back(std::move(change));
  }
  [[nodiscard]] std::map<std::string, kv::PastChange> last_changes(const kv::KeyRange& range,
                                                                   Revision until) const {
    std::map<std::string, kv::PastChange> last;
    for (const kv::PastChange& each : log_) {
      if (each.revision <= until && range.contains(each.key.view()))
        last[std::string(each.key.view())] = each;
    }
    return last;
  }

  std::vector<kv::PastChange> log_;
  Duration elapsed_{0};
};

}  // namespace paxledger::kube
