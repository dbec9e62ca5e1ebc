// The calls of servers/etcd/operation/maintenance.hpp that read all keys: Hash, HashKV and
// Snapshot.
#include "base/try.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "core/ledger/sha256.hpp"
#include "etcd/store/snapshot.hpp"
#include "servers/etcd/auth/admission.hpp"
#include "servers/etcd/operation/maintenance.hpp"
#include "servers/etcd/service/keys.hpp"
#include "servers/etcd/service/parts.hpp"
#include "servers/etcd/service/range_reader.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::size_t kSnapshotsMax = 4;  // each needs a temporary file of its size
constexpr std::size_t kBlobBytes = std::size_t{32} << 10;
// A lease that ends while the keys are read gets this time to live in the snapshot.
constexpr std::uint64_t kEndedLeaseMs = 2000;
constexpr kv::Keys kAllKeys{std::string_view("\0", 1), ""};

// Calls `visit` on another thread, for each key of one state: that of the revision, or the newest
// of a node.
Async<Result<void>> visit_keys(Context& context, const kv::Keys& keys,
                               std::optional<Revision> revision,
                               const std::function<Result<void>(const kv::Entry&)>& visit) {
  const kv::Step all{.keys = keys};
  const ViewOptions options{.is_local = true, .revision = revision, .caller = &context.call};
  for (RangeReader reader(context.backend, all, options); !reader.has_ended();) {
    if (!context.call.is_open()) co_return refuse(Refusal::timed_out);
    CO_ASSIGN_OR_RETURN(page, co_await reader.next());
    const auto visit_page = [&page, &visit]() -> Result<void> {
      for (const KeyValue& each : page) {
        const kv::Entry entry{each.key,
                              each.value,
                              revision_of(each.create_revision),
                              revision_of(each.mod_revision),
                              static_cast<std::uint64_t>(each.version),
                              lease_of(each.lease)};
        RETURN_IF_ERROR(visit(entry));
      }
      return {};
    };
    CO_RETURN_IF_ERROR(
        co_await run_on(context.front.snapshot_thread, context.backend.loop(), visit_page));
  }
  co_return {};
}

Async<Result<SnapshotHead>> read_head(Context& context) {
  co_await context.front.monitor.refresh();
  kv::TransactionWriter reads;
  reads.then({.keys = {kv::kOriginKey}});
  const SharedBytes transaction(reads.encode());
  const ViewOptions newest{leading_member(context.front) == 0};
  const client::Outcome outcome = co_await context.backend.view(transaction, newest);
  if (!outcome.ok()) co_return outcome.error();
  const SharedBytes entries = kv::first_entries(outcome.value);
  ByteReader in(entries.view());
  co_return SnapshotHead{
      outcome.revision, {}, context.settings(), kv::Origin::parse(kv::read_entry(in).value)};
}

Async<Result<void>> collect_snapshot(Context& context, SnapshotWriter& writer) {
  CO_ASSIGN_OR_RETURN(head, co_await read_head(context));
  const std::function<Result<void>(const kv::Entry&)> add = [&](const kv::Entry& entry) {
    if (entry.lease != kNoLease) head.leases[entry.lease] = {kEndedLeaseMs};
    writer.add(entry);
    return writer.file.status();
  };
  const std::function<Result<void>(const kv::Entry&)> add_lease = [&](const kv::Entry& entry) {
    if (const auto lease = kv::parse_lease(entry.value))
      head.leases[LeaseId(kv::number_of(entry.key))] = {lease->ttl_ms, {}, lease->is_of_one_key};
    return Result<void>();
  };
  const kv::KeyRange records = kv::KeyRange::of_prefix(kv::kLeasePrefix);
  const kv::Keys leases = kv::Keys::of(records);
  CO_RETURN_IF_ERROR(co_await visit_keys(context, kAllKeys, head.revision, add));
  CO_RETURN_IF_ERROR(co_await visit_keys(context, leases, std::nullopt, add_lease));
  const auto finish = [&writer, &head] {
    writer.finish(head);
    return writer.file.status();
  };
  co_return co_await run_on(context.front.snapshot_thread, context.backend.loop(), finish);
}

Async<Result<void>> send_snapshot(Context& context, Stream& stream, BoltWriter& file) {
  const auto send = [&context](std::string_view blob, std::uint64_t left) {
    context.call.send(SnapshotResponse{{}, left, std::string(blob), std::string(kEtcdVersion)});
  };
  const auto read = [&file] { return file.next(); };
  while (file.bytes_left() > 0) {
    const bool is_open = co_await stream.await_room();
    if (!is_open) co_return {};
    CO_ASSIGN_OR_RETURN(
        pages, co_await run_on(context.front.snapshot_thread, context.backend.loop(), read));
    for (std::string_view rest = pages; !rest.empty();) {
      const std::string_view blob = rest.substr(0, kBlobBytes);
      rest.remove_prefix(blob.size());
      send(blob, file.bytes_left() + rest.size());
    }
  }
  send(file.digest().view(), 0);
  co_return {};
}

// The caller frees the writer, also after an error.
Async<Result<void>> write_and_send_snapshot(Context& context, Stream& stream,
                                            std::optional<SnapshotWriter>& writer) {
  const auto open = [&writer] { return writer.emplace().file.status(); };
  CO_RETURN_IF_ERROR(co_await run_on(context.front.snapshot_thread, context.backend.loop(), open));
  CO_RETURN_IF_ERROR(co_await collect_snapshot(context, *writer));
  co_return co_await send_snapshot(context, stream, writer->file);
}

}  // namespace

// Hashes the keys as they were at that revision. etcd's hash covers their history too.
Async<Result<HashKVResponse>> serve(Context& context, const HashKVRequest& request) {
  Backend& backend = context.backend;
  CO_ASSIGN_OR_RETURN(present,
                      co_await backend.present(request.revision <= signed_of(backend.newest())));
  if (request.revision < 0) co_return refuse(Refusal::compacted);
  const Revision revision =
      request.revision == 0 ? present.revision : revision_of(request.revision);
  CO_RETURN_IF_ERROR(present.check(revision));
  Digest chain;
  const std::function<Result<void>(const kv::Entry&)> add = [&chain](const kv::Entry& entry) {
    std::string bytes;
    kv::append_entry(bytes, entry);
    chain = ledger::sha256({chain.view(), bytes});
    return Result<void>();
  };
  CO_RETURN_IF_ERROR(co_await visit_keys(context, kAllKeys, revision, add));
  co_return HashKVResponse{backend.header(present.revision),
                           read_le<std::uint32_t>(ledger::sha256({chain.view()}).view(), 0),
                           present.compacted == Revision(0) ? -1 : signed_of(present.compacted),
                           signed_of(revision)};
}

Async<Result<HashResponse>> serve(Context& context, const HashRequest& /*request*/) {
  const HashKVRequest newest;
  CO_ASSIGN_OR_RETURN(found, co_await serve(context, newest));
  co_return HashResponse{found.header, found.hash};
}

Async<Result<void>> serve_snapshot(Context& context, Stream& stream) {
  const Request request = SnapshotRequest{};
  CO_RETURN_IF_ERROR(co_await admit_now(context, request));
  Parts& front = context.front;
  if (front.snapshots == kSnapshotsMax) co_return refuse(Refusal::too_many_requests);
  ++front.snapshots;
  std::optional<SnapshotWriter> writer;
  const Result<void> sent = co_await write_and_send_snapshot(context, stream, writer);
  // Freeing the temporary file may take long, too.
  const auto close = [&writer] {
    writer.reset();
    return true;
  };
  co_await run_on(front.snapshot_thread, context.backend.loop(), close);
  --front.snapshots;
  co_return sent;
}

}  // namespace paxledger::etcd
