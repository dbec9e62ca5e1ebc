#include "servers/mirror/listing.hpp"

#include <fmt/format.h>

#include "base/try.hpp"
#include "servers/mirror/entries.hpp"
#include "servers/mirror/key_pairs.hpp"
#include "servers/mirror/source.hpp"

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

}  // namespace

Result<void> Listing::read(etcd::Client& etcd, Revision revision, client::Client& ledger,
                           const client::MirrorView& mirror) {
  invariant(revision > mirror.revision, "a listing moves the mirror forward");
  revision_ = revision;
  const auto take = [&](const KeyPair& pair) -> Result<void> {
    if (!pair.in_etcd) return changes_.add({.key = pair.key(), .revision = mirror.revision.next()});
    const kv::Entry& entry = *pair.in_etcd;
    if (!continues_mirror(pair, mirror)) {
      return contradiction(fmt::format("its key of revision {} does not follow from the mirror's",
                                       entry.revision.value()));
    }
    if (entry.revision > revision) return etcd::unreachable("etcd lists a key of a later revision");
    RETURN_IF_ERROR(check_fits(entry));
    memory_bytes_ += memory_in_node(entry);
    return entry.revision > mirror.revision ? changes_.add(entry) : Result<void>();
  };
  const bool has_values = mirror.mark && !mirror.gaps.has_open();
  const auto mirror_revision = has_values ? std::optional(mirror.revision) : std::nullopt;
  return visit_key_pairs(etcd, revision, ledger, mirror_revision, take);
}

Result<void> Listing::write(RevisionWriter& writer, RecentRevisions& recent) {
  const Revision state = recent.is_empty() ? revision_ : recent.first();
  invariant(state == revision_ || writer.sent() == Revision(0), "only a first copy goes back");
  RETURN_IF_ERROR(
      recent.visit_replaced([this](const kv::Entry& entry) { return changes_.add(entry); }));
  RETURN_IF_ERROR(changes_.visit([&](const kv::Entry& entry) {
    return entry.revision <= state ? writer.add(entry) : Result<void>();
  }));
  RETURN_IF_ERROR(writer.complete(state));
  if (!recent.is_empty()) RETURN_IF_ERROR(recent.write(writer));
  invariant(writer.sent() == revision_, "a listing ends at its revision");
  return writer.flush();
}

}  // namespace paxledger::mirror
