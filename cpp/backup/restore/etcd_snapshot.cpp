#include "cli/recovery/etcd_snapshot.hpp"

#include <fmt/format.h>

#include "cli/members/owners.hpp"
#include "cli/recovery/new_cluster.hpp"
#include "cli/recovery/write_pipeline.hpp"
#include "config/memory.hpp"
#include "etcd/store/snapshot.hpp"

namespace paxledger::cli {
namespace {

// Its pages are read in any order, so a pipe is copied first.
Result<etcd::SnapshotReader> open_snapshot(net::InputFile& file) {
  show_progress("checking the snapshot");
  for (std::string buffer(std::size_t{1} << 20, '\0'); !file.size();) {
    const auto count = file.read(std::span(buffer));
    if (!count) return count.error();
    if (auto rewound = *count == 0 ? file.rewind() : Result<void>(); !rewound)
      return rewound.error();
  }
  return etcd::SnapshotReader::open({*file.size(), [&file](std::uint64_t at, std::size_t size) {
                                       return file.read_at(at, size);
                                     }});
}

Result<void> check_data_limit(const config::Configuration& configuration, std::uint64_t needed) {
  const auto share =
      config::memory_share(config::read_memory_limits(), configuration.nodes_here().size());
  const std::uint64_t limit =
      config::fit_into(share.bytes, {}, configuration.service.data_bytes).data_bytes_max;
  if (needed <= limit) return {};
  return Error{ErrorCode::too_large,
               fmt::format("the snapshot does not fit: its data needs {} MiB, and a node allows {} "
                           "MiB; give it more memory or a higher limits.data_bytes",
                           (needed >> 20) + 1, limit >> 20)};
}

// `ttl_ms`: instead of their own times to live.
Result<void> adopt_leases(client::Client& client, const etcd::SnapshotHead& head,
                          std::optional<std::uint64_t> ttl_ms) {
  WritePipeline writes(client);
  std::string body;
  std::size_t left = head.leases.size();
  for (const auto& [id, lease] : head.leases) {
    append_le(body, id.value());
    append_le(body, ttl_ms.value_or(lease.ttl_ms));
    if (--left % kv::kLeasesPerCommandMax != 0) continue;
    if (auto added = writes.add(kv::AdoptLeases{std::exchange(body, {})}); !added) return added;
  }
  return writes.wait_until_left(0);
}

// Sends one command for each revision above `after`, and ends at `last`.
Result<void> adopt_keys(WritePipeline& writes, const etcd::SnapshotReader& snapshot, Revision after,
                        Revision last) {
  Revision open = after;  // whose keys `body` collects
  std::string body;
  const auto move_to = [&](Revision next) -> Result<void> {
    if (next == open) return {};
    auto added = body.empty() ? Result<void>() : writes.add(kv::AdoptKeys{open, body});
    body.clear();
    append_le(body, std::exchange(open, next).value());
    return added;
  };
  std::size_t keys = 0;
  auto done = snapshot.visit(after, [&](const kv::Entry& entry) {
    if (keys++ % 1000 == 0)
      show_progress(fmt::format("writing key {} of {}", keys, snapshot.key_count()));
    auto moved = move_to(entry.revision);
    kv::append_entry(body, entry);
    return moved;
  });
  if (done) done = move_to(last);
  if (done) done = move_to(last.next());
  return done ? writes.wait_until_left(0) : done;
}

// A change of the leader can reorder commands. Nodes refuse those, and the rest is sent again.
Result<void> adopt_all_keys(client::Client& client, const etcd::SnapshotReader& snapshot,
                            Revision last) {
  for (Revision reached;;) {
    WritePipeline writes(client);
    auto done = adopt_keys(writes, snapshot, reached, last);
    if (done || done.error().code != ErrorCode::compare_failed) return done;
    while (!writes.wait_until_left(0)) {
    }
    const auto present = client.commit(kv::TransactionWriter().encode()).get();
    if (!present.ok()) return present.error();
    if (present.revision == std::exchange(reached, present.revision)) return done;
  }
}

Result<void> adopt_snapshot(client::Client& client, const etcd::SnapshotReader& snapshot,
                            Revision last) {
  const etcd::SnapshotHead& head = snapshot.head();
  // No lease may end while keys are still to come.
  auto done = adopt_leases(client, head, kv::kLeaseMillisecondsMax);
  if (done) done = adopt_all_keys(client, snapshot, last);
  if (done) done = adopt_leases(client, head, std::nullopt);
  WritePipeline writes(client);
  if (done) done = writes.add(kv::ConfigureFronts{{}, head.settings.encode()});
  if (done) done = writes.add(kv::Compact{last});
  return done ? writes.wait_until_left(0) : done;
}

Result<ExitCode> move_in(const CommonOptions& options, const config::Configuration& configuration,
                         const etcd::SnapshotReader& snapshot, bool bump) {
  const etcd::SnapshotHead& head = snapshot.head();
  if (auto fits = check_data_limit(configuration, snapshot.memory_bytes()); !fits)
    return fits.error();
  const Result<Revision> last = bump ? first_revision({.revision = head.revision}) : head.revision;
  if (!last) return last.error();
  if (!bump) {
    say("note: the revision continues. That is right only if etcd's writers were stopped before "
        "this file was made. Otherwise clients have seen later revisions: restore it again, with "
        "--bump-revision");
  }
  if (!snapshot.has_digest()) {
    say("note: a member's file has no hash, and lacks the last writes unless that member was up to "
        "date and stopped cleanly");
  }
  const auto adopt = [&](client::Client& client) {
    return adopt_snapshot(client, snapshot, *last);
  };
  const auto name = found_cluster(configuration, {.adopt = adopt});
  if (!name) return name.error();
  const etcd::Settings& settings = head.settings;
  Json json{{"ok", true},
            {"cluster", *name},
            {"keys", snapshot.key_count()},
            {"revision", last->value()},
            {"leases", head.leases.size()},
            {"users", settings.users.size()},
            {"roles", settings.roles.size()}};
  std::string text = fmt::format(
      "restored {} keys, {} leases, {} users and {} roles of etcd. The new "
      "cluster {} is running, at revision {}",
      snapshot.key_count(), head.leases.size(), settings.users.size(), settings.roles.size(), *name,
      last->value());
  mention_accounts(configuration, json, text);
  return print(options, json, text);
}

// The cluster that wrote it went on, so this is a restore like any other.
Result<ExitCode> restore_own_snapshot(const CommonOptions& options,
                                      const config::Configuration& configuration,
                                      const etcd::SnapshotReader& snapshot, bool lower_revisions) {
  const etcd::SnapshotHead& head = snapshot.head();
  std::uint64_t left_out = 0;
  const auto copy = [&](const EarlierData::Put& put) {
    if (auto done = put({kv::kFrontsPrefix, head.settings.encode()}, {}); !done) return done;
    return snapshot.visit({}, [&](const kv::Entry& entry) {
      const auto lease =
          entry.lease == kNoLease ? std::nullopt : std::optional(head.leases.at(entry.lease));
      if (is_left_out(entry, lease)) return ++left_out, Result<void>();
      return put(entry, lease);
    });
  };
  const auto name = found_cluster(configuration, {.revision = head.revision,
                                                  .origin = *head.origin,
                                                  .keys = snapshot.key_count(),
                                                  .lower_revisions = lower_revisions,
                                                  .copy = copy});
  if (!name) return name.error();
  Json json{{"ok", true},
            {"cluster", *name},
            {"keys", snapshot.key_count()},
            {"revision", head.revision.value()}};
  std::string text = fmt::format(
      "restored {} keys of a front's snapshot, under new revisions. The new cluster {} is running",
      snapshot.key_count(), *name);
  mention_leased_keys(left_out, json, text);
  mention_accounts(configuration, json, text);
  return print(options, json, text);
}

}  // namespace

Result<ExitCode> restore_etcd_snapshot(const CommonOptions& options,
                                       const config::Configuration& configuration,
                                       net::InputFile& file, const RevisionChoice& revisions) {
  const auto snapshot = open_snapshot(file);
  if (!snapshot) return snapshot.error();
  return snapshot->head().origin
             ? restore_own_snapshot(options, configuration, *snapshot, revisions.may_be_lower)
             : move_in(options, configuration, *snapshot, revisions.bump);
}

}  // namespace paxledger::cli
