// Remembers that a front has served with authentication.
//
// The accounts are data of the cluster, so the restore of an older backup, or a wiped cluster, can
// turn authentication off without anybody asking for that. The record is therefore a file outside
// the cluster. Fronts with the same credentials may share it.
//
//     record := generation SP lineage LF
//
// The generation is that of the last rules with authentication. The lineage names the cluster, its
// restore and the owner of the accounts. Only newer rules of the same lineage, as after `etcdctl
// auth disable`, end the record. A file that cannot be understood matches no lineage.
//
// A front without the file would be open after a restart, so it does not serve with authentication.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "servers/etcd/auth/rules.hpp"

namespace paxledger::etcd {

class AuthRecord {
 public:
  using Log = std::function<void(const std::string& line)>;

  // Reads the file. With an empty path, the record lasts as long as the process.
  AuthRecord(std::filesystem::path file, Log log);

  // Takes note of the front's newest rules. Returns the work that brings the file up to date, which
  // waits for the disk; or nothing if it is up to date. Pass the work's result to end_saving().
  [[nodiscard]] std::function<bool()> note(ClusterId cluster, const Rules& rules);
  void end_saving(bool is_safe) { has_failed_ = !is_safe; }

  // Fails with Reason::front_locked if a new start would not know that authentication is on.
  [[nodiscard]] Result<void> check_saved() const;

  // Whether the front has seen authentication, and nobody has turned it off.
  [[nodiscard]] bool demands_authentication() const { return demands_authentication_; }
  // Returns why the front serves nobody, and what to do.
  [[nodiscard]] std::string refusal() const;

 private:
  [[nodiscard]] std::function<bool()> writing() const;
  [[nodiscard]] std::function<bool()> removal() const;

  std::filesystem::path file_;
  Log log_;
  bool demands_authentication_ = false;
  bool has_failed_ = false;  // The file is needed, and could not be created.
  std::uint64_t generation_ = 0;
  std::string lineage_;
};

}  // namespace paxledger::etcd
