#include "operations/backup/restore/etcd_snapshot.hpp"

#include "base/try.hpp"
#include "client/keys/write_pipeline.hpp"
#include "core/kv/runs/published.hpp"
#include "core/kv/topics_as_keys/status.hpp"
#include "etcd/store/snapshot.hpp"
#include "network/config/memory.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/files/file_kind.hpp"
#include "operations/backup/files/zipped_snapshot.hpp"
#include "operations/backup/restore/new_cluster.hpp"

namespace paxledger::backup {
namespace {

Result<void> check_data_limit(const config::Configuration& configuration, std::uint64_t needed) {
  const auto share =
      config::memory_share(config::read_memory_limits(), configuration.nodes_here().size());
  const std::uint64_t limit =
      config::fit_into(share.bytes, {}, configuration.service.data_bytes).data_bytes_max;
  if (needed <= limit) return {};
  return Error{ErrorCode::too_large,
               concat("the snapshot does not fit: its data needs ", (needed >> 20) + 1,
                      " MiB, and a node allows ", limit >> 20,
                      " MiB; give it more memory or a higher limits.data_bytes")};
}

// If `ttl_ms` is given, it replaces the time to live of each lease.
Result<void> adopt_leases(client::Client& client, const etcd::SnapshotHead& head,
                          std::optional<std::uint64_t> ttl_ms) {
  client::WritePipeline writes(client);
  std::string body;
  std::size_t left = head.leases.size();
  for (const auto& [id, lease] : head.leases) {
    append_le(body, id.value());
    append_le(body, ttl_ms.value_or(lease.ttl_ms));
    --left;
    if (left % kv::kLeasesPerCommandMax != 0) continue;
    RETURN_IF_ERROR(writes.add(kv::AdoptLeases{std::exchange(body, {})}));
  }
  return writes.wait_until_left(0);
}

// Sends one command for each revision above `after`, and ends at `last`.
Result<void> adopt_keys(client::WritePipeline& writes, const etcd::SnapshotReader& snapshot,
                        Revision after, Revision last, const Observer& observer) {
  Revision open = after;  // `body` collects the keys of this revision.
  std::string body;
  const auto move_to = [&](Revision next) -> Result<void> {
    if (next == open) return {};
    if (!body.empty()) RETURN_IF_ERROR(writes.add(kv::AdoptKeys{open, body}));
    body.clear();
    append_le(body, open.value());
    open = next;
    return {};
  };
  std::size_t keys = 0;
  const auto add = [&](const kv::Entry& entry) -> Result<void> {
    ++keys;
    if (keys % 1000 == 1) {
      observer.progress(concat("writing key ", keys, " of ", snapshot.key_count()));
    }
    RETURN_IF_ERROR(move_to(entry.revision));
    kv::append_entry(body, entry);
    return {};
  };
  RETURN_IF_ERROR(snapshot.visit(after, add));
  RETURN_IF_ERROR(move_to(last));
  RETURN_IF_ERROR(move_to(last.next()));
  return writes.wait_until_left(0);
}

// A change of the leader can reorder commands. Nodes refuse those, and the rest is sent again.
Result<void> adopt_all_keys(client::Client& client, const etcd::SnapshotReader& snapshot,
                            Revision last, const Observer& observer) {
  for (Revision reached;;) {
    client::WritePipeline writes(client);
    auto done = adopt_keys(writes, snapshot, reached, last, observer);
    if (done || done.error().code != ErrorCode::compare_failed) return done;
    while (!writes.wait_until_left(0)) {
      // Each further command that was refused ends the wait early.
    }
    const auto present = client.commit(kv::TransactionWriter().encode()).get();
    if (!present.ok()) return present.error();
    if (present.revision == reached) return done;
    reached = present.revision;
  }
}

Result<void> adopt_snapshot(client::Client& client, const etcd::SnapshotReader& snapshot,
                            Revision last, const Observer& observer) {
  const etcd::SnapshotHead& head = snapshot.head();
  // No lease may end while keys are still to come.
  RETURN_IF_ERROR(adopt_leases(client, head, kv::kLeaseMillisecondsMax));
  RETURN_IF_ERROR(adopt_all_keys(client, snapshot, last, observer));
  RETURN_IF_ERROR(adopt_leases(client, head, std::nullopt));
  client::WritePipeline writes(client);
  RETURN_IF_ERROR(writes.add(kv::ConfigureFronts{{}, head.settings.encode()}));
  RETURN_IF_ERROR(writes.add(kv::Compact{last}));
  return writes.wait_until_left(0);
}

// etcd may have gone on after the snapshot, and its clients must never see a revision twice.
Result<Revision> skip_revisions(const etcd::SnapshotHead& head) {
  if (auto raised = first_revision({.revision = head.revision})) return raised;
  return Error{ErrorCode::configuration,
               concat("etcd has reached revision ", head.revision.value(),
                      ", which cannot be raised further. If its writers were stopped before the "
                      "snapshot, add --keep-revision")};
}

Result<RestoredSnapshot> migrate_from_etcd(const config::Configuration& configuration,
                                           const etcd::SnapshotReader& snapshot,
                                           bool keeps_revision, const Observer& observer) {
  const etcd::SnapshotHead& head = snapshot.head();
  RETURN_IF_ERROR(check_data_limit(configuration, snapshot.memory_bytes()));
  ASSIGN_OR_RETURN(last, keeps_revision ? Result<Revision>(head.revision) : skip_revisions(head));
  if (!snapshot.has_digest()) {
    observer.note(
        "note: a member's file has no hash, and lacks the last writes unless that member was up to "
        "date and stopped cleanly");
  }
  const auto adopt = [&](client::Client& client) {
    return adopt_snapshot(client, snapshot, last, observer);
  };
  ASSIGN_OR_RETURN(name, create_cluster(configuration, {.adopt = adopt}, observer));
  return RestoredSnapshot{.cluster = std::move(name),
                          .revision = last,
                          .keys = snapshot.key_count(),
                          .leases = head.leases.size(),
                          .users = head.settings.users.size(),
                          .roles = head.settings.roles.size()};
}

// A snapshot has only keys. Those of an older release include the messages, and a key `published`
// shows that the messages were elsewhere.
Result<EarlierMessages> messages_in_snapshot(const etcd::SnapshotReader& snapshot,
                                             bool accepts_loss) {
  EarlierMessages messages;
  const auto look = [&](const kv::Entry& entry) -> Result<void> {
    const std::string_view name = kv::topic_of(entry.key);
    if (name.empty()) return {};
    messages.has_topics = true;
    const kv::TopicKeys topic(name);
    if (entry.key.starts_with(kv::as_keys::time_prefix(topic)) ||
        entry.key.starts_with(topic.message_prefix())) {
      if (!messages.keys_from) messages.keys_from = topic.prefix;
      messages.keys_from = std::min(*messages.keys_from, topic.prefix);
    }
    if (entry.key.starts_with(topic.large_prefix()))
      messages.census.absent_large.emplace(entry.key);
    if (entry.key != kv::published_key_of(topic.prefix)) return {};
    messages.census.absent_through[topic.prefix] = entry.revision;
    if (accepts_loss) return {};
    return Error{ErrorCode::configuration,
                 concat("a snapshot has only keys, so it lacks the messages of the topic \"",
                        printable(name),
                        "\". Restore a file of `paxledger backup`, or add --accept-data-loss to "
                        "continue without the messages of all topics")};
  };
  RETURN_IF_ERROR(snapshot.visit({}, look));
  return messages;
}

// The cluster that wrote it kept running, so this is a restore like any other.
Result<RestoredSnapshot> restore_front_snapshot(const config::Configuration& configuration,
                                                const etcd::SnapshotReader& snapshot,
                                                const RestoreChoice& choice,
                                                const Observer& observer) {
  ASSIGN_OR_RETURN(messages, messages_in_snapshot(snapshot, choice.accepts_loss));
  const etcd::SnapshotHead& head = snapshot.head();
  std::uint64_t left_out = 0;
  const auto copy = [&](const EarlierData::Put& put) -> Result<void> {
    RETURN_IF_ERROR(put({kv::kFrontsPrefix, head.settings.encode()}, {}));
    return snapshot.visit({}, [&](const kv::Entry& entry) -> Result<void> {
      auto lease =
          entry.lease == kNoLease ? std::nullopt : std::optional(head.leases.at(entry.lease));
      // The file does not say how much time was left, so a message gets its whole time again.
      if (lease && kv::is_reserved_for_messages(entry.key))
        lease->deadline = ClusterTime(1000 * lease->ttl_ms);
      if (is_left_out(entry, lease)) {
        ++left_out;
        return {};
      }
      return put(entry, lease);
    });
  };
  const EarlierData data{.revision = head.revision,
                         .origin = *head.origin,
                         .keys = snapshot.key_count(),
                         .lower_revisions = choice.lower_revisions,
                         .accepts_loss = choice.accepts_loss,
                         .messages = std::move(messages),
                         .copy = copy};
  ASSIGN_OR_RETURN(name, create_cluster(configuration, data, observer));
  return RestoredSnapshot{.cluster = std::move(name),
                          .is_from_front = true,
                          .revision = head.revision,
                          .keys = snapshot.key_count(),
                          .leased_keys_left_out = left_out};
}

}  // namespace

// The pages of a snapshot are read in any order, so a pipe is copied first.
Result<etcd::SnapshotReader> open_snapshot(os::InputFile& file,
                                           etcd::SnapshotReader::Purpose purpose) {
  std::string buffer(std::size_t{1} << 20, '\0');
  while (!file.size()) {
    ASSIGN_OR_RETURN(count, file.read(std::span(buffer)));
    if (count == 0) RETURN_IF_ERROR(file.rewind());
  }
  ASSIGN_OR_RETURN(start, file.peek(kFileStartBytes));
  if (is_zip(start)) {
    ASSIGN_OR_RETURN(unzipped, unzip_snapshot(file));
    return etcd::SnapshotReader::open(std::move(unzipped), purpose);
  }
  const auto read = [&file](std::uint64_t at, std::size_t size) { return file.read_at(at, size); };
  return etcd::SnapshotReader::open({*file.size(), read}, purpose);
}

Result<RestoredSnapshot> restore_etcd_snapshot(const config::Configuration& configuration,
                                               os::InputFile& file, const RestoreChoice& choice,
                                               const Observer& observer) {
  observer.progress("checking the snapshot");
  ASSIGN_OR_RETURN(snapshot, open_snapshot(file, etcd::SnapshotReader::Purpose::restore));
  if (snapshot.head().settings.is_enabled()) {
    RETURN_IF_ERROR(check_stays_protected(configuration, choice, "has etcd's authentication on"));
  }
  if (snapshot.head().origin) {
    if (choice.keeps_revision) {
      return Error{
          ErrorCode::configuration,
          "--keep-revision is only for a snapshot of etcd itself, and a front wrote this one"};
    }
    return restore_front_snapshot(configuration, snapshot, choice, observer);
  }
  return migrate_from_etcd(configuration, snapshot, choice.keeps_revision, observer);
}

}  // namespace paxledger::backup
