#include "tools/mirror/listing.hpp"

#include <fmt/format.h>

#include "base/try.hpp"
#include "client/transport/node_status.hpp"
#include "tools/mirror/key_pairs.hpp"
#include "tools/mirror/source.hpp"

namespace paxledger::mirror {
namespace {

// Tells whether etcd's entry can have come from the state that the mirror has.
bool continues_mirror(const KeyPair& pair, const client::MirrorView& mirror) {
  kv::Entry theirs = *pair.in_etcd;
  const bool is_whole = !mirror.gaps.has_open();
  if (!is_whole) theirs.value = {};
  if (theirs.revision <= mirror.revision) return pair.in_mirror == theirs;
  if (theirs.created > mirror.revision || !is_whole) return true;
  return pair.in_mirror && pair.in_mirror->created == theirs.created &&
         pair.in_mirror->version < theirs.version;
}

Result<void> check_memory(client::Client& ledger, std::uint64_t needed) {
  const client::Outcome answer = ledger.admin("status").get();
  if (!answer.ok()) return answer.error();
  const std::uint64_t limit = client::NodeStatus::parse(answer.value.view()).data_bytes_max;
  if (limit == 0 || needed <= limit) return {};
  return Error{ErrorCode::too_large,
               fmt::format("the keys of etcd need {} MiB of memory, and a node allows {} MiB; give "
                           "it more memory or a higher limits.data_bytes",
                           (needed >> 20) + 1, limit >> 20),
               Reason::data_limit};
}

}  // namespace

Result<void> Listing::read(etcd::Client& etcd, Revision revision, client::Client& ledger,
                           const client::MirrorView& mirror) {
  invariant(revision > mirror.revision, "a listing moves the mirror forward");
  revision_ = revision;
  std::uint64_t memory_bytes = 0;
  const auto take = [&](const KeyPair& pair) -> Result<void> {
    if (!pair.in_etcd) return changes_.add({.key = pair.key(), .revision = mirror.revision.next()});
    const kv::Entry& entry = *pair.in_etcd;
    if (!continues_mirror(pair, mirror)) {
      return contradiction(fmt::format("its key of revision {} does not follow from the mirror's",
                                       entry.revision.value()));
    }
    if (entry.revision > revision) return etcd::unreachable("etcd lists a key of a later revision");
    RETURN_IF_ERROR(check_fits(entry));
    memory_bytes += kv::Tree::memory_of(entry);
    if (entry.lease != kNoLease) memory_bytes += kv::Leases::kBytesEach + entry.key.size();
    return entry.revision > mirror.revision ? changes_.add(entry) : Result<void>();
  };
  const bool has_values = mirror.mark && !mirror.gaps.has_open();
  const auto mirror_revision = has_values ? std::optional(mirror.revision) : std::nullopt;
  RETURN_IF_ERROR(visit_key_pairs(etcd, revision, ledger, mirror_revision, take));
  return check_memory(ledger, memory_bytes);
}

Result<void> Listing::write(RevisionWriter& writer) {
  RETURN_IF_ERROR(changes_.visit([&writer](const kv::Entry& entry) { return writer.add(entry); }));
  RETURN_IF_ERROR(writer.complete(revision_));
  return writer.flush();
}

}  // namespace paxledger::mirror
