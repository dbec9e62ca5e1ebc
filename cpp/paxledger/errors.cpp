#include "paxledger/errors.hpp"

#include "paxledger/client_state.hpp"

namespace paxledger {
namespace {

[[noreturn]] void throw_error(const client::Outcome& outcome, const std::string& message) {
  if (outcome.reason == Reason::lock_lost) throw LockLost(message);
  if (outcome.reason == Reason::conflict) throw Conflict(message, 0);
  if (outcome.reason == Reason::closed) throw ClosedError(message);
  if (is_lack_of_room(outcome.reason)) throw DataLimit(message);
  switch (outcome.code) {
    case ErrorCode::timeout:
      throw Timeout(message, outcome.outcome_unknown);
    case ErrorCode::not_found:
      throw NotFound(message);
    case ErrorCode::no_quorum:
      throw NoQuorum(message);
    case ErrorCode::overloaded:
      throw Overloaded(message);
    case ErrorCode::too_large:
      throw TooLarge(message);
    case ErrorCode::session_expired:
      throw SessionExpired(message);
    case ErrorCode::unauthorized:
      throw Unauthorized(message);
    case ErrorCode::bad_request:
      throw BadRequest(message);
    case ErrorCode::shutting_down:
      throw ShuttingDown(message);
    case ErrorCode::repairing:
      throw Repairing(message);
    case ErrorCode::pruned:
      throw Pruned(message);
    case ErrorCode::io:
    case ErrorCode::disk_full:
      throw ProcessError(message);
    case ErrorCode::damaged:
      throw CorruptionError(message);
    case ErrorCode::configuration:
      throw ConfigurationError(message);
    case ErrorCode::unverified:
      throw VerificationError(message);
    case ErrorCode::compare_failed:
      throw CompareFailed(message, outcome.revision.value());
    case ErrorCode::ok:
      break;
  }
  throw Exception(message);
}

template <class Thrown>
Thrown with_evidence(Thrown thrown, Reason reason, const client::Verifier* verifier) {
  if (reason == Reason::history_changed && verifier != nullptr)
    thrown.evidence = verifier->evidence();
  return thrown;
}

}  // namespace

void refuse_in_fork() {
  throw ForkedError("this belongs to the process before the fork");
}

void refuse_oversized(std::string_view what, std::size_t bytes) {
  if (bytes <= kv::kValueBytesMax) return;
  throw TooLarge(std::string(what) + " has " + std::to_string(bytes) + " bytes; at most " +
                 std::to_string(kv::kValueBytesMax) + " are allowed in a request");
}

std::string context_of(std::string_view call, std::string_view key) {
  return std::string(call) + " " + client::in_quotes(key) + ": ";
}

void check(const client::Outcome& outcome, const std::string& context,
           const client::Verifier* verifier) {
  if (outcome.ok()) return;
  const std::string message = context + outcome.error().message;
  if (outcome.reason != Reason::history_changed) throw_error(outcome, message);
  throw with_evidence(VerificationError(message), outcome.reason, verifier);
}

void check(const client::ReceiptOutcome& write, const std::string& context,
           const client::Verifier* verifier) {
  check(write.put, context);
  if (write.receipt) return;
  const Error& error = write.receipt.error();
  throw with_evidence(ReceiptError(context + error.message, write.put.revision.value()),
                      error.reason, verifier);
}

}  // namespace paxledger
