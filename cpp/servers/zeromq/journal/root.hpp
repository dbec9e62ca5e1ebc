// The folder with the journals of a front (journal.hpp), and the room that they have on its disk.
//
// Each entry of each process has a journal of its own, because two fronts overlap at an upgrade.
// A thread does all that may wait for the disk, in the order of the calls.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <set>

#include "base/os/task_thread.hpp"
#include "network/config/disk_reserve.hpp"
#include "servers/zeromq/journal/folder.hpp"

namespace paxledger::zeromq {

struct JournalOptions {
  std::filesystem::path dir;
  std::uint64_t bytes_max = 0;  // 0 means a tenth of the disk, and at most 4 GiB.
  config::DiskReserve reserve;
};

class JournalRoot {
 public:
  explicit JournalRoot(JournalOptions options) : options_(std::move(options)) {}
  JournalRoot(const JournalRoot&) = delete;
  JournalRoot& operator=(const JournalRoot&) = delete;

  // Makes the folder. Errors: io, unless the disk is only full.
  [[nodiscard]] Result<void> open();
  // Waits for the thread, and removes the folder if it is empty.
  void finish();
  // Returns the journals that no front uses, the oldest first.
  [[nodiscard]] std::vector<JournalRemains> take_remains();
  // Returns how many bytes the journals may have together, if they now have `used_bytes`.
  [[nodiscard]] std::uint64_t measure_room(std::uint64_t used_bytes);
  void set_reserve(config::DiskReserve reserve) { options_.reserve = reserve; }

  [[nodiscard]] const JournalOptions& options() const { return options_; }
  [[nodiscard]] std::uint64_t bytes_max() const { return bytes_max_; }
  // Returns what needs a person, as of the last take_remains(), or an empty text.
  [[nodiscard]] std::string problem() const;
  // Returns whether a journal that was closed still has its lock.
  [[nodiscard]] bool is_closing() const { return closing_ > 0; }

  // The rest is for Journal.
  [[nodiscard]] Result<JournalFolder> create_folder(const JournalEntry& entry);
  [[nodiscard]] std::uint64_t segment_bytes() const;
  void sync(std::uint64_t id, std::vector<std::filesystem::path> paths);
  [[nodiscard]] bool is_syncing(std::uint64_t id) const;
  void remove_file(std::filesystem::path file);
  // Gives the segment a second name, under which it stays until a person deletes it. If it is
  // missing, an empty file gets that name.
  void keep_damaged(const std::filesystem::path& segment, std::uint64_t id);
  void release_folder(JournalFolder folder);
  void remove_folder(JournalFolder folder, std::function<void()> removed);

 private:
  [[nodiscard]] std::string damage_problem() const;

  JournalOptions options_;
  std::uint64_t bytes_max_ = 0;
  std::string problem_;  // of the files that take_remains() has seen

  std::atomic<std::size_t> closing_ = 0;
  mutable std::mutex mutex_;              // guards the next two
  std::multiset<std::uint64_t> syncing_;  // the ids of journals
  std::string sync_problem_;
  os::TaskThread thread_{{.name = "journal"}};  // last, because its tasks use the other members
};

}  // namespace paxledger::zeromq
