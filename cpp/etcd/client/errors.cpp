// etcd gives one code to several errors. Their texts are part of its protocol, and its own clients
// tell them apart in the same way.
#include "etcd/client/errors.hpp"

#include "etcd/client/socket.hpp"

namespace paxledger::etcd {

Error error_of_status(const Status& status, const std::string& user) {
  const std::string& text = status.message;
  if (text.ends_with("required revision has been compacted")) return {ErrorCode::pruned, text};
  if (text.ends_with("database space exceeded")) return {ErrorCode::disk_full, text};
  if (text.ends_with("too many requests") || text.ends_with("not supported for learner")) {
    return unreachable(text);
  }
  if (text.ends_with("too many operations in txn request") ||
      text.ends_with("request is too large") || status.code == Code::resource_exhausted) {
    return {ErrorCode::too_large, text};
  }
  if (text.ends_with("user name is empty")) {
    return {ErrorCode::unauthorized,
            "it has authentication on; name a user with --etcd-user and --etcd-password-file"};
  }
  if (text.starts_with("etcdserver: authentication failed") || wants_new_token(status)) {
    return {ErrorCode::unauthorized, text};
  }
  switch (status.code) {
    case Code::permission_denied:
      return {ErrorCode::unauthorized,
              (user.empty() ? "the user of the certificate" : "the user '" + user + "'") +
                  " lacks a right (" + text + ")"};
    case Code::not_found:
      return {ErrorCode::not_found, text};
    case Code::invalid_argument:
    case Code::failed_precondition:
    case Code::out_of_range:
      return {ErrorCode::bad_request, text};
    case Code::unimplemented:
      return {ErrorCode::bad_request, "this needs etcd 3.5 or newer (" + text + ")"};
    default:
      // Some methods of etcd 3.5 give this refusal without its code.
      if (text.ends_with("permission denied")) return {ErrorCode::unauthorized, text};
      return unreachable(text);
  }
}

bool wants_new_token(const Status& status) {
  return status.code == Code::unauthenticated || status.message.ends_with("invalid auth token") ||
         status.message.ends_with("revision of auth store is old") ||
         status.message.ends_with("user name is empty");
}

Error malformed_answer() {
  return unreachable("its answer is malformed");
}

}  // namespace paxledger::etcd
