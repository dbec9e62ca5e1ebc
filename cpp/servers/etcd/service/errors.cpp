#include "servers/etcd/service/errors.hpp"

#include <array>
#include <optional>
#include <string_view>

namespace paxledger::etcd {
namespace {

struct KnownError {
  Code code;
  std::string_view text;
};

// In the order of Refusal.
constexpr std::array<KnownError, static_cast<std::size_t>(Refusal::no_memory) + 1> kKnownErrors{{
    {Code::invalid_argument, "etcdserver: key is not provided"},
    {Code::invalid_argument, "etcdserver: key not found"},
    {Code::invalid_argument, "etcdserver: value is provided"},
    {Code::invalid_argument, "etcdserver: lease is provided"},
    {Code::invalid_argument, "etcdserver: duplicate key given in txn request"},
    {Code::invalid_argument, "etcdserver: too many operations in txn request"},
    {Code::invalid_argument, "etcdserver: request is too large"},
    {Code::invalid_argument, "etcdserver: invalid sort option"},
    {Code::out_of_range, "etcdserver: mvcc: required revision has been compacted"},
    {Code::out_of_range, "etcdserver: mvcc: required revision is a future revision"},
    {Code::out_of_range, "etcdserver: too large lease TTL"},
    {Code::not_found, "etcdserver: requested lease not found"},
    {Code::failed_precondition, "etcdserver: lease already exists"},
    {Code::failed_precondition, "etcdserver: authentication is not enabled"},
    {Code::unavailable, "etcdserver: no leader"},
    {Code::unavailable, "etcdserver: request timed out"},
    {Code::resource_exhausted, "etcdserver: too many requests"},
    {Code::resource_exhausted, "etcdserver: mvcc: database space exceeded"},
    {Code::permission_denied, "etcdserver: permission denied"},
    {Code::data_loss, "etcdserver: corrupt cluster"},
    {Code::invalid_argument, "etcdserver: user name is empty"},
    {Code::invalid_argument, "etcdserver: role name is empty"},
    {Code::invalid_argument, "etcdserver: authentication failed, invalid user ID or password"},
    {Code::unauthenticated, "etcdserver: invalid auth token"},
    {Code::invalid_argument, "etcdserver: invalid auth management"},
    {Code::invalid_argument, "etcdserver: permission not given"},
    {Code::failed_precondition, "etcdserver: root user does not exist"},
    {Code::failed_precondition, "etcdserver: root user does not have root role"},
    {Code::failed_precondition, "etcdserver: user name already exists"},
    {Code::failed_precondition, "etcdserver: user name not found"},
    {Code::failed_precondition, "etcdserver: role name already exists"},
    {Code::failed_precondition, "etcdserver: role name not found"},
    {Code::failed_precondition, "etcdserver: role is not granted to the user"},
    {Code::failed_precondition, "etcdserver: permission is not granted to the role"},
    {Code::unknown, "auth: authentication failed, password was given for no password user"},
    {Code::unknown, "bcrypt: password length exceeds 72 bytes"},
    {Code::unknown, "mutex: session is expired"},
    {Code::unknown, "election: no leader"},
    {Code::unknown, "election: not leader"},
    {Code::unknown, "\"leader\" field must be provided"},
    {Code::not_found, "unknown service"},
    {Code::failed_precondition, "etcdserver: bad leader transferee"},
    {Code::unimplemented, "RangeStream does not support custom sort orders"},
    {Code::unimplemented, "RangeStream does not support revision filters"},
    {Code::unimplemented,
     "paxledger: nodes clear this alarm by themselves, once they have room; see `paxledger "
     "status`"},
    {Code::resource_exhausted,
     "paxledger: the front has no memory left for this reply; use a limit in the order of the "
     "keys, or RangeStream"},
}};

// The reasons of refuse() begin here.
constexpr std::size_t kFirstReason = 192;

std::optional<Refusal> refusal_for(const Error& error) {
  const std::size_t own = static_cast<std::size_t>(error.reason) - kFirstReason;
  if (own < kKnownErrors.size()) return static_cast<Refusal>(own);
  if (error.code == ErrorCode::overloaded) return Refusal::too_many_requests;
  if (is_refusal(error.code)) return Refusal::no_leader;
  if (error.code == ErrorCode::timeout || error.code == ErrorCode::session_expired) {
    return Refusal::timed_out;
  }
  if (error.code == ErrorCode::unauthorized) return Refusal::permission_denied;
  if (error.code == ErrorCode::not_found) return Refusal::lease_not_found;
  if (error.code == ErrorCode::pruned) return Refusal::compacted;
  if (error.reason == Reason::data_limit) return Refusal::no_space;
  if (error.reason == Reason::key_written_twice) return Refusal::duplicate_key;
  return std::nullopt;
}

}  // namespace

Error refuse(Refusal refusal) {
  const auto index = static_cast<std::size_t>(refusal);
  return {ErrorCode::bad_request, std::string(kKnownErrors.at(index).text),
          static_cast<Reason>(kFirstReason + index)};
}

bool is_outage(const Error& error) {
  const auto refusal = refusal_for(error);
  return refusal == Refusal::no_leader || refusal == Refusal::timed_out ||
         refusal == Refusal::too_many_requests;
}

Status status_of(const Error& error) {
  if (error.reason == Reason::front_locked || error.code == ErrorCode::compare_failed) {
    return {Code::failed_precondition, "paxledger: " + error.message};
  }
  if (const auto refusal = refusal_for(error)) {
    const auto& [code, text] = kKnownErrors.at(static_cast<std::size_t>(*refusal));
    return {code, std::string(text)};
  }
  const bool is_of_request =
      error.code == ErrorCode::bad_request || error.code == ErrorCode::too_large;
  return {is_of_request ? Code::invalid_argument : Code::unavailable,
          "paxledger: " + error.message};
}

}  // namespace paxledger::etcd
