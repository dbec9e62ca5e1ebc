#include "undo/quota.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "base/try.hpp"
#include "undo/kube/objects/store.hpp"

namespace paxledger::undo {
namespace {

// etcd writes its transactions to the file every 100 ms, and only then does its size show them.
constexpr auto kEtcdFlushTime = std::chrono::milliseconds(200);
constexpr std::uint64_t kTransactionBytesMax = std::uint64_t{3} << 20;  // as stored_bytes() counts

std::string room_text(std::uint64_t bytes) {
  if (bytes < 1 << 20) return fmt::format("{} KiB", (bytes + 1023) / 1024);
  return fmt::format("{:.1f} MiB", static_cast<double>(bytes) / (1 << 20));
}

Error lack_of_room(const etcd::Client& member, const Space& space, const char* subject,
                   std::uint64_t bytes) {
  return {ErrorCode::disk_full,
          fmt::format("{} needs {} in etcd, which would bring {} too near its quota of {}: its "
                      "file has {}, of which {} are in use. Free room with `etcdctl compact` at "
                      "its newest revision and "
                      "`etcdctl defrag --cluster`, raise --quota-backend-bytes, or select less",
                      subject, room_text(bytes), member.access().endpoints_text(),
                      room_text(space.quota), room_text(space.file), room_text(space.in_use))};
}

}  // namespace

// A leaf of bbolt has at least two entries, and whole pages. etcd fills a page to nine tenths.
std::uint64_t stored_bytes(std::size_t key_bytes, std::size_t value_bytes) {
  constexpr std::uint64_t kPageBytes = 4096;
  constexpr std::uint64_t kFrameBytes = 80;  // revisions, lengths, and a share of the inner pages
  const std::uint64_t entry = key_bytes + value_bytes + kFrameBytes;
  const std::uint64_t entries_of_leaf = std::max<std::uint64_t>(2, kPageBytes * 9 / 10 / entry);
  const std::uint64_t pages_of_leaf = (entries_of_leaf * entry + kPageBytes - 1) / kPageBytes;
  return pages_of_leaf * kPageBytes / entries_of_leaf;
}

bool Space::has_room_for_undo(std::uint64_t bytes) const {
  const std::uint64_t transaction = std::min(bytes, kTransactionBytesMax);
  const std::uint64_t reserve = std::max(quota / 20, transaction);
  return in_use + bytes + reserve <= quota && has_room_for_transaction(transaction);
}

// bbolt also copies the pages that a transaction changes.
bool Space::has_room_for_transaction(std::uint64_t bytes) const {
  return file + 2 * bytes <= quota;
}

Quota::Quota(const config::EtcdAccess& access, std::uint64_t cluster_id, std::uint64_t named_bytes,
             const std::stop_token& stop)
    : named_bytes_(named_bytes), stop_(stop) {
  for (const std::string& url : access.endpoints) {
    config::EtcdAccess one = access;
    one.endpoints = {url};
    members_.push_back({etcd::Client(std::move(one), cluster_id, stop)});
  }
}

Result<void> Quota::ask(Member& member) const {
  const auto status = member.client.status();
  if (!status) {
    return Error{status.error().code, "does not report its size (" + status.error().message + ")"};
  }
  member.has_alarm = std::ranges::any_of(status->errors, [](const std::string& error) {
    return error.find("NOSPACE") != std::string::npos;
  });
  // A negative quota is none.
  member.space = {
      static_cast<std::uint64_t>(status->db_size),
      static_cast<std::uint64_t>(status->db_size_in_use),
      status->db_size_quota < 0 ? UINT64_MAX : static_cast<std::uint64_t>(status->db_size_quota)};
  if (named_bytes_ != 0) member.space.quota = named_bytes_;
  if (member.space.quota != 0 || member.has_alarm) return {};
  return Error{ErrorCode::configuration,
               "does not report its quota (name it with --etcd-quota; its default is 2GiB, and "
               "its file has " +
                   room_text(member.space.file) + ")"};
}

void Quota::ask_members() {
  std::erase_if(members_, [this](Member& member) {
    const Result<void> asked = ask(member);
    if (!asked && !warning_) {
      warning_ = fmt::format("etcd at {} {}, so it is unknown whether the undo fits there",
                             member.client.access().endpoints_text(), asked.error().message);
    }
    return !asked;
  });
  admitted_bytes_ = 0;
}

Result<void> Quota::check_undo(std::uint64_t bytes) {
  ask_members();
  for (const Member& member : members_) {
    if (member.has_alarm) return Error{ErrorCode::disk_full, kNoSpaceAdvice};
    if (member.space.has_room_for_undo(bytes)) continue;
    return lack_of_room(member.client, member.space, "the undo", bytes);
  }
  return {};
}

Result<void> Quota::admit_transaction(std::uint64_t bytes) {
  if (!admitted_bytes_) return {};
  const auto is_far_from_quota = [&](const Member& member) {
    return member.space.has_room_for_transaction(*admitted_bytes_ + bytes);
  };
  if (!std::ranges::all_of(members_, is_far_from_quota)) {
    RETURN_IF_ERROR(kube::pause_unless_stopped(kEtcdFlushTime, stop_));
    ask_members();
  }
  const auto full = std::ranges::find_if_not(members_, is_far_from_quota);
  if (full != members_.end()) return lack_of_room(full->client, full->space, "a write", bytes);
  *admitted_bytes_ += bytes;
  return {};
}

}  // namespace paxledger::undo
