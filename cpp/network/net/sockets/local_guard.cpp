#include "network/net/sockets/local_guard.hpp"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <limits>
#include <sstream>

#include "base/bytes.hpp"
#include "base/os/input_file.hpp"
#include "base/os/text_file.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "network/net/sockets/socket_owner.hpp"

namespace paxledger::net {
namespace {

using GuardSetting = LocalGuard::Setting;

std::string place_of(GuardSetting setting) {
  if (setting == GuardSetting::file) return "`local_users` in cluster.yaml";
  if (setting == GuardSetting::option) return "--local-users";
  return "`local_users` in cluster.yaml, or --local-users,";
}

std::string way_to_admit_all(GuardSetting setting) {
  const std::string in_file = "write `local_users: all` into cluster.yaml";
  const std::string as_option = "pass `--local-users all`";
  const std::string start = "To serve every user of this machine, ";
  if (setting == GuardSetting::file) return start + in_file;
  if (setting == GuardSetting::option) return start + as_option;
  return start + in_file + ", or " + as_option;
}

std::optional<uid_t> parse_uid(std::string_view text) {
  uid_t user = 0;
  const char* const last = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), last, user);
  return error == std::errc() && end == last ? std::optional(user) : std::nullopt;
}

Result<uid_t> look_up_local_user(const std::string& word, GuardSetting setting) {
  if (const auto number = parse_uid(word)) return *number;
  constexpr std::size_t kEntryBytesMax = std::size_t{64} << 10;
  std::vector<char> buffer(kEntryBytesMax);
  passwd entry{};
  passwd* found = nullptr;
  ::getpwnam_r(word.c_str(), &entry, buffer.data(), buffer.size(), &found);
  if (found != nullptr) return found->pw_uid;
  return Error{ErrorCode::configuration,
               place_of(setting) + " names \"" + printable(word) +
                   "\", but this machine has no such user; correct the name, or give the number"};
}

// Only the file is read, because a directory service may have very many users, or hang.
std::map<uid_t, std::string> read_local_user_names() {
  std::map<uid_t, std::string> names;
  const Result<std::string> file = os::read_whole_file("/etc/passwd");
  if (!file) return names;
  for (const std::string& line : os::text_lines(*file)) {
    const std::vector<std::string> fields = split(line, ':');
    const auto number = fields.size() > 2 ? parse_uid(fields[2]) : std::nullopt;
    if (number) names.emplace(*number, printable(fields[0]));
  }
  return names;
}

// A user namespace shows all users that it does not map as one, the overflow user.
bool is_recognizable(uid_t user) {
  const Result<std::string> map = os::read_whole_file("/proc/self/uid_map");
  if (!map) return true;  // The kernel has no user namespaces.
  bool is_mapped = false;
  std::uint64_t mapped_count = 0;
  std::istringstream ranges(*map);
  for (std::uint64_t first = 0, outside = 0, count = 0; ranges >> first >> outside >> count;) {
    is_mapped |= user >= first && user - first < count;
    mapped_count += count;
  }
  if (mapped_count == std::numeric_limits<uid_t>::max()) return is_mapped;

  constexpr uid_t kUsualOverflowUser = 65'534;
  const Result<std::string> text = os::read_whole_file("/proc/sys/kernel/overflowuid");
  const auto overflow = text ? parse_uid(os::first_word(*text)) : std::nullopt;
  return is_mapped && user != overflow.value_or(kUsualOverflowUser);
}

}  // namespace

Result<std::shared_ptr<LocalGuard>> LocalGuard::open(const LocalUsers& users, Setting setting) {
  auto guard = std::make_shared<LocalGuard>();
  guard->setting_ = setting;
  guard->admits_all_ = users.is_all;
  if (users.is_all) return guard;

  guard->names_ = read_local_user_names();
  guard->admitted_ = {::geteuid()};
  for (const std::string& word : users.listed) {
    ASSIGN_OR_RETURN(user, look_up_local_user(word, setting));
    guard->admitted_.insert(user);
  }
  for (const uid_t user : guard->admitted_) {
    if (is_recognizable(user)) continue;
    return Error{ErrorCode::configuration,
                 "cannot tell the user " + guard->name_of(user) +
                     " from others in this user namespace; run outside of it, in a unit of "
                     "systemd with PrivateUsers=no. " +
                     way_to_admit_all(setting)};
  }
  if (const Result<void> told = check_kernel_tells_owners(); !told) {
    return Error{ErrorCode::configuration, "this kernel does not tell which user connects (" +
                                               told.error().message + "). " +
                                               way_to_admit_all(setting)};
  }
  guard->admitted_.insert(0);
  return guard;
}

std::optional<std::string> LocalGuard::refusal(int connection) {
  if (admits_all_) return std::nullopt;
  const std::optional<uid_t> user = owner_of_peer(connection);
  if (!user) {
    return "the user of the connection is unknown: it was closed, or comes through address "
           "translation. " +
           way_to_admit_all(setting_);
  }
  if (admitted_.contains(*user)) return std::nullopt;
  note_refused(*user);
  return "the user " + name_of(*user) + " of this machine is not admitted; " + place_of(setting_) +
         " admits more users";
}

std::vector<std::string> LocalGuard::refused_users() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> names;
  names.reserve(refused_.size());
  for (const uid_t user : refused_) names.push_back(name_of(user));
  return names;
}

std::string LocalGuard::name_of(uid_t user) const {
  const auto found = names_.find(user);
  const std::string number = std::to_string(user);
  return found == names_.end() ? number : found->second + " (" + number + ")";
}

void LocalGuard::note_refused(uid_t user) {
  const std::lock_guard lock(mutex_);
  std::erase(refused_, user);
  if (refused_.size() == kRefusedUsersMax) refused_.erase(refused_.begin());
  refused_.push_back(user);
}

}  // namespace paxledger::net
