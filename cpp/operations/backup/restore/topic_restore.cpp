#include "operations/backup/restore/topic_restore.hpp"

#include <utility>

#include "base/try.hpp"
#include "core/kv/runs/run_list.hpp"
#include "core/kv/topics_as_keys/old_messages.hpp"
#include "core/kv/topics_as_keys/status.hpp"
#include "operations/backup/concat.hpp"

namespace paxledger::backup {

TopicRestore::TopicRestore(client::Client& client, const EarlierData& data,
                           const Observer& observer, EarlierData::Put put,
                           std::function<Result<void>()> wait)
    : data_(data),
      observer_(observer),
      put_(std::move(put)),
      wait_(std::move(wait)),
      messages_(client) {}

Result<void> TopicRestore::add(const kv::Entry& entry, const std::optional<kv::Lease>& lease) {
  const std::string_view name = kv::topic_of(entry.key);
  const kv::TopicKeys topic(name);
  if (data_.messages.may_be_keys(topic.prefix)) {
    if (!old_topics_.contains(name)) old_topics_.emplace(name);
    hold(old_keys_, entry, lease);
    if (entry.key.starts_with(kv::as_keys::time_prefix(topic))) return {};
  }
  // The uploads have ended with their clients.
  const bool is_obsolete = entry.key.starts_with(topic.upload_prefix()) ||
                           data_.messages.census.absent_large.contains(entry.key);
  if (is_obsolete || kv::is_reserved_for_messages(entry.key)) return {};
  if (entry.key != topic.timer_key()) return put_(entry, lease);
  hold(timers_, entry, lease);
  return {};
}

Result<Revision> TopicRestore::finish() {
  for (const std::string& name : old_topics_) RETURN_IF_ERROR(put_retention(kv::TopicKeys(name)));
  RETURN_IF_ERROR(wait_());
  RETURN_IF_ERROR(write_runs());
  for (auto cursor = timers_.seek({}); const auto timer = cursor.next();)
    RETURN_IF_ERROR(put_(*timer, lease_of(*timer)));
  RETURN_IF_ERROR(wait_());
  for (const std::string& name : old_topics_)
    RETURN_IF_ERROR(convert_messages(kv::TopicKeys(name)));
  RETURN_IF_ERROR(messages_.finish());
  return messages_.newest();
}

void TopicRestore::hold(kv::Tree& tree, const kv::Entry& entry,
                        const std::optional<kv::Lease>& lease) {
  tree.put(entry);
  if (lease) leases_[entry.lease] = *lease;
}

std::optional<kv::Lease> TopicRestore::lease_of(const kv::Entry& entry) const {
  const auto found = leases_.find(entry.lease);
  return found == leases_.end() ? std::nullopt : std::optional(found->second);
}

// Without a retention, the form with keys kept all messages.
Result<void> TopicRestore::put_retention(const kv::TopicKeys& topic) {
  const auto retention = kv::Retention::of(old_keys_, topic);
  if (!retention) return {};
  if (retention->is_default) return put_({topic.retention_key(), kv::Retention().encode()}, {});
  if (!kv::as_keys::is_former_default(*retention)) return {};
  return put_({topic.former_default_key(), "true"}, {});
}

Result<void> TopicRestore::write_runs() {
  const EarlierMessages& earlier = data_.messages;
  std::map<std::string, Revision> lists = earlier.census.absent_through;
  for (const std::string& list : kv::run_lists_of(earlier.state)) {
    Revision& through = lists[list];
    through = std::max(through, kv::RunList(earlier.state, list).summary().dropped_through);
  }
  for (const auto& [list, through] : lists) RETURN_IF_ERROR(messages_.open_list(list, through));

  std::uint64_t written = 0;
  const auto write = [&](const KeptRun& kept,
                         std::span<const std::string_view> values) -> Result<void> {
    if (earlier.census.absent_large.contains(kept.large_key())) return {};
    kv::CarriedRun about{kept.run.first, 1, kept.run.is_large, kept.run.time_ms};
    for (const std::string_view value : values) {
      RETURN_IF_ERROR(messages_.add(kept.list, about, value));
      about.first = about.first.next();
      if (kept.whole == Revision(0) && ++written % 1000 == 1)
        observer_.progress(concat("writing message ", written, " of ", earlier.census.found));
    }
    return {};
  };
  RETURN_IF_ERROR(earlier.visit(write));
  return messages_.finish();
}

Result<void> TopicRestore::convert_messages(const kv::TopicKeys& topic) {
  // A conversion that was under way has made runs of the first ones.
  const kv::RunList converted(data_.messages.state, topic.prefix);
  kv::as_keys::KeptMessages kept{converted.summary().count,
                                 converted.first_in(kv::kAllNumbers).value_or(kv::Run()).first};
  for (kv::NumberedWalk each(old_keys_, topic.message_prefix()); each; each.advance()) {
    if (!kv::as_keys::is_published(each.number, each.entry)) continue;
    kept.oldest = kept.count == 0 ? each.number : std::min(kept.oldest, each.number);
    if (++kept.count % 1000 == 1) observer_.progress(concat("converting message ", kept.count));
    const kv::CarriedRun about = kv::as_keys::carried_run_of(old_keys_, topic, each.number,
                                                             lease_of(each.entry), data_.time);
    RETURN_IF_ERROR(messages_.add(topic.prefix, about, each.entry.value));
  }
  return messages_.open_list(topic.prefix,
                             kv::as_keys::dropped_through(old_keys_, topic, kept, data_.revision));
}

}  // namespace paxledger::backup
