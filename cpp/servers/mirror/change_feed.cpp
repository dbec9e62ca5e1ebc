#include "servers/mirror/change_feed.hpp"

#include <fmt/format.h>

#include "base/try.hpp"
#include "network/config/quantities.hpp"
#include "servers/mirror/entries.hpp"
#include "servers/mirror/source.hpp"

namespace paxledger::mirror {
namespace {

constexpr auto kProbeInterval = std::chrono::milliseconds(250);
constexpr auto kSilenceMax = std::chrono::minutes(2);
// Events that come within this time share a block, which spares the disk that etcd may use too.
constexpr auto kGatherTime = std::chrono::milliseconds(20);

Error needs_listing(const std::string& why) {
  return {ErrorCode::pruned, why, Reason::gap};
}

std::size_t bytes_of(const etcd::EventStream::Batch& batch) {
  std::size_t bytes = sizeof(batch);
  for (const etcd::Event& event : batch.events) {
    bytes += sizeof(event) + event.kv.key.size() + event.kv.value.size();
  }
  return bytes;
}

}  // namespace

// Up to 3.5.15 each compaction does so, and up to 3.5.17 one that a member resumes after it has
// read its database again.
bool can_lose_deletes(std::string_view version) {
  constexpr std::string_view kSeries = "3.5.";
  if (!version.starts_with(kSeries)) return false;
  version.remove_prefix(kSeries.size());
  const std::string_view patch = version.substr(0, version.find_first_not_of("0123456789"));
  return config::parse_decimal<unsigned>(patch).value_or(0) < 18;
}

Result<void> ChangeFeed::probe() {
  if (reporter_.is_replaced()) return Error{ErrorCode::compare_failed, "it was replaced"};
  const auto now = SteadyClock::now();
  ASSIGN_OR_RETURN(revision, etcd_.revision());
  if (revision < writer_.newest()) {
    return contradiction(fmt::format("it is back at revision {}", revision.value()));
  }
  if (awaited_ && now - std::max(heard_at_, awaited_->time) > kSilenceMax) {
    return etcd::unreachable("etcd has newer revisions, but its watch stays silent");
  }
  newest_ = {now, revision};
  if (!awaited_) awaited_ = newest_;
  reporter_.note_etcd_revision(revision);
  return confirm_probe();
}

Result<void> ChangeFeed::confirm_probe() {
  if (!awaited_ || writer_.sent() < awaited_->revision) return {};
  RETURN_IF_ERROR(writer_.flush());
  reporter_.note_current(awaited_->time);
  awaited_.reset();
  return {};
}

Result<void> ChangeFeed::write(const etcd::EventStream::Batch& batch, Revision last) {
  for (const etcd::Event& event : batch.events) {
    const kv::Entry entry = entry_of(event);
    if (entry.revision != writer_.newest()) RETURN_IF_ERROR(writer_.complete(writer_.newest()));
    if (writer_.sent() == last) return {};
    if (entry.revision != writer_.sent().next()) {
      return needs_listing(fmt::format("etcd has sent revision {} after {}", entry.revision.value(),
                                       writer_.sent().value()));
    }
    if (const auto fits = check_fits(entry); !fits) return needs_listing(fits.error().message);
    RETURN_IF_ERROR(writer_.add(entry));
  }
  return batch.is_complete ? writer_.complete(writer_.newest()) : Result<void>();
}

Result<void> ChangeFeed::open_watch() {
  invariant(writer_.sent() == writer_.newest(), "a watch begins between two revisions");
  ASSIGN_OR_RETURN(events, etcd_.watch(writer_.sent().next(), wants_fragments_));
  events_ = std::move(events);
  return {};
}

Result<std::vector<etcd::EventStream::Batch>> ChangeFeed::receive(etcd::Deadline deadline) {
  // One check of an old etcd covers all that has arrived before it.
  const std::size_t bytes_max = can_lose_deletes_ ? 4 << 20 : 1;
  std::vector<etcd::EventStream::Batch> batches;
  for (std::size_t bytes = 0; bytes < bytes_max; deadline = {}) {
    auto batch = events_.next(deadline);
    // Fragments cost etcd much time, so they are only for a message of more than 2 GiB.
    if (!batch && batch.error().code == ErrorCode::too_large && !wants_fragments_ &&
        writer_.sent() == writer_.newest()) {
      wants_fragments_ = true;
      batches.clear();
      RETURN_IF_ERROR(open_watch());
      break;
    }
    if (!batch) return batch.error();
    if (!*batch) break;
    bytes += bytes_of(batches.emplace_back(std::move(**batch)));
  }
  const auto has_events = [](const auto& batch) { return !batch.events.empty(); };
  if (can_lose_deletes_ && std::ranges::any_of(batches, has_events)) {
    RETURN_IF_ERROR(etcd_.check_kept(writer_.sent()));
  }
  return batches;
}

Result<bool> ChangeFeed::step(Revision last, etcd::Deadline deadline) {
  ASSIGN_OR_RETURN(batches, receive(deadline));
  for (const etcd::EventStream::Batch& batch : batches) {
    RETURN_IF_ERROR(write(batch, last));
    RETURN_IF_ERROR(confirm_probe());
    heard_at_ = SteadyClock::now();
  }
  if (SteadyClock::now() >= newest_.time + kProbeInterval) RETURN_IF_ERROR(probe());
  return !batches.empty();
}

Result<void> ChangeFeed::run(Revision last) {
  RETURN_IF_ERROR(probe());
  if (writer_.sent() >= last) return writer_.flush();
  // No version that can lose deletes refuses this call.
  const auto status = etcd_.status();
  if (!status && status.error().code != ErrorCode::unauthorized) return status.error();
  can_lose_deletes_ = status && can_lose_deletes(status->version);

  RETURN_IF_ERROR(open_watch());
  while (writer_.sent() < last) {
    ASSIGN_OR_RETURN(has_read, step(last, etcd::Deadline()));
    if (has_read) continue;
    if (writer_.sent() == writer_.newest()) std::this_thread::sleep_for(kGatherTime);
    RETURN_IF_ERROR(step(last, newest_.time + kProbeInterval));
  }
  invariant(writer_.newest() == last, "nothing above the last revision is written");
  return writer_.flush();
}

}  // namespace paxledger::mirror
