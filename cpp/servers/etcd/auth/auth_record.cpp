#include "servers/etcd/auth/auth_record.hpp"

#include <sstream>
#include <system_error>
#include <utility>

#include "base/bytes.hpp"
#include "base/os/input_file.hpp"
#include "base/os/replace_file.hpp"

namespace paxledger::etcd {
namespace {

// A file that cannot be looked at counts too.
bool may_exist(const std::filesystem::path& file) {
  std::error_code unknown;
  return std::filesystem::status(file, unknown).type() != std::filesystem::file_type::not_found;
}

}  // namespace

AuthRecord::AuthRecord(std::filesystem::path file, Log log)
    : file_(std::move(file)), log_(std::move(log)) {
  if (file_.empty() || !may_exist(file_)) return;
  demands_authentication_ = true;
  if (const auto text = os::read_whole_file(file_)) {
    std::istringstream(*text) >> generation_ >> lineage_;
  }
}

std::function<bool()> AuthRecord::note(ClusterId cluster, const Rules& rules) {
  const std::string lineage =
      std::to_string(cluster.value()) + '/' + to_hex(rules.restore()) + '/' + to_hex(rules.key());
  const bool is_same_lineage = demands_authentication_ && lineage == lineage_;
  if (!rules.settings().is_enabled()) {
    if (!is_same_lineage || rules.generation() <= generation_) return {};
    demands_authentication_ = false;
    return removal();
  }
  if (is_same_lineage && rules.generation() == generation_) return {};
  demands_authentication_ = true;
  generation_ = rules.generation();
  lineage_ = lineage;
  return writing();
}

Result<void> AuthRecord::check_saved() const {
  if (!file_.empty() && !has_failed_) return {};
  const std::string problem = file_.empty() ? "has no file" : "cannot write " + file_.string();
  return Error{ErrorCode::unauthorized,
               "this etcd front is locked: it " + problem +
                   " to remember that authentication is on. Restart it with --auth-record and a "
                   "file that it can write, or with --require-auth",
               Reason::front_locked};
}

std::string AuthRecord::refusal() const {
  const std::string removing = file_.empty() ? "" : "delete " + file_.string() + " and ";
  return "this etcd front is locked: it has served with authentication, which is off in the "
         "present data. Restore a backup that has the accounts. To serve without passwords until "
         "`etcdctl auth enable`, " +
         removing + "restart the front";
}

std::function<bool()> AuthRecord::writing() const {
  if (file_.empty()) return {};
  return [file = file_, log = log_, text = std::to_string(generation_) + ' ' + lineage_ + '\n'] {
    const auto written = os::replace_file(file, text, {.is_private = true});
    if (!written && log) log("cannot record that authentication is on: " + written.error().message);
    return written.ok() || may_exist(file);  // An older record demands authentication too.
  };
}

std::function<bool()> AuthRecord::removal() const {
  if (file_.empty()) return {};
  return [file = file_] {
    std::error_code ignored;  // A file that stays only demands more.
    std::filesystem::remove(file, ignored);
    return true;
  };
}

}  // namespace paxledger::etcd
