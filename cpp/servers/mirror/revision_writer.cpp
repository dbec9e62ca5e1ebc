#include "servers/mirror/revision_writer.hpp"

#include <fmt/format.h>

#include "base/try.hpp"
#include "core/kv/user.hpp"

namespace paxledger::mirror {
namespace {

using Stage = kv::MirrorRevision::Stage;

constexpr std::size_t kPartBytesMax = kv::kValueBytesMax - kv::MirrorRevision::kHeadBytes;
constexpr std::size_t kBytesUnderWay = std::size_t{2} << 20;
// What a command takes on disk besides its entries, with its outcome and its index.
constexpr std::size_t kCommandOverheadBytes = 256;

}  // namespace

Result<void> check_fits(const kv::Entry& entry) {
  std::string_view problem;
  if (entry.encoded_size() > kPartBytesMax) problem = "a value of 2 MiB or more";
  if (entry.key.size() > kv::kKeyBytesMax) problem = "a key of more than 4096 bytes";
  if (kv::is_system_key(entry.key)) problem = "a key that begins with \\xffpaxledger/";
  if (problem.empty()) return {};
  return Error{ErrorCode::too_large,
               fmt::format("revision {0} of etcd has {1}, which a mirror cannot hold. Delete that "
                           "key, whose mod_revision is {0}",
                           entry.revision.value(), problem)};
}

RevisionWriter::RevisionWriter(client::Client& ledger, DiskGuard& disks, std::uint64_t replicator,
                               Revision after)
    : pipeline_(ledger, kBytesUnderWay), disks_(disks), head_{replicator, after}, newest_(after) {}

Result<void> RevisionWriter::send(Stage stage) {
  invariant(newest_ > sent(), "a command adds a later revision");
  invariant(entries_.size() <= kPartBytesMax && entry_count_ <= kv::MirrorRevision::kEntriesMax,
            "a part is within its limits");
  invariant(stage != Stage::continued || entry_count_ > 0, "only the last part may be empty");
  RETURN_IF_ERROR(disks_.admit(entries_.size() + kCommandOverheadBytes));
  head_.stage = stage;
  const std::string body = head_.encode() + entries_;
  entries_.clear();
  entry_count_ = 0;
  if (stage == Stage::continued) {
    ++head_.part;
  } else {
    head_ = {head_.follower, newest_};
  }
  return pipeline_.add(kv::MirrorRevision{newest_, body});
}

Result<void> RevisionWriter::move_to(Revision revision) {
  invariant(revision >= newest_ && revision > sent(), "revisions are written in their order");
  if (revision > newest_ && newest_ > sent()) RETURN_IF_ERROR(send(Stage::within_gap));
  newest_ = revision;
  return {};
}

Result<void> RevisionWriter::add(const kv::Entry& entry) {
  invariant(check_fits(entry).ok(), "a mirror gets only entries that it can hold");
  RETURN_IF_ERROR(move_to(entry.revision));
  const bool is_full = entry_count_ == kv::MirrorRevision::kEntriesMax ||
                       entries_.size() + entry.encoded_size() > kPartBytesMax;
  if (is_full) RETURN_IF_ERROR(send(Stage::continued));
  kv::append_entry(entries_, entry);
  ++entry_count_;
  return {};
}

Result<void> RevisionWriter::complete(Revision revision) {
  if (revision == sent()) return {};
  RETURN_IF_ERROR(move_to(revision));
  return send(Stage::whole);
}

}  // namespace paxledger::mirror
