// Keeps the other users of this machine away from a listener that has no key (docs/decisions/0138).
//
// Every user of a machine reaches its loopback ports. So each server asks this guard once for each
// connection, and the guard asks the kernel who has made the socket at the other end.
//
// Invariants:
//  1. It admits the process's own user, root, and the LocalUsers. If the kernel names no user, it
//     refuses.
//  2. Only open() looks names up or reads files.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "network/net/sockets/local_users.hpp"

namespace paxledger::net {

// Any thread may use it.
class LocalGuard {
 public:
  static constexpr std::size_t kRefusedUsersMax = 8;

  // Where the users of this program are set. Messages name that place.
  enum class Setting : unsigned char { file, option, file_or_option };

  // Errors: configuration, if a listed user does not exist, or if this process cannot tell users
  // apart.
  [[nodiscard]] static Result<std::shared_ptr<LocalGuard>> open(const LocalUsers& users,
                                                                Setting setting);

  // Returns nothing if the other end of this TCP or Unix connection is admitted. Otherwise it
  // returns a sentence that names the user and the way to admit that user.
  [[nodiscard]] std::optional<std::string> refusal(int connection);

  // The users whom it has refused last, such as "daq (1004)"; at most kRefusedUsersMax.
  [[nodiscard]] std::vector<std::string> refused_users() const;

 private:
  [[nodiscard]] std::string name_of(uid_t user) const;
  void note_refused(uid_t user);

  Setting setting_ = Setting::file;
  bool admits_all_ = false;
  std::set<uid_t> admitted_;
  std::map<uid_t, std::string> names_;  // from /etc/passwd
  mutable std::mutex mutex_;            // guards refused_
  std::vector<uid_t> refused_;          // the latest last
};

}  // namespace paxledger::net
