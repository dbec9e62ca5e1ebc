#include "client/compat/old_reasons.hpp"

namespace paxledger::client {
namespace {

// The first match counts: the sentence of the first row quotes a key, which may have any words.
constexpr std::pair<std::string_view, Reason> kOldPhrases[] = {
    {"the transaction writes the key", Reason::key_written_twice},
    {"reads more than 100000 keys", Reason::too_many_keys_read},
    {"reads more than 4 MiB", Reason::too_many_bytes_read},
    {"of its block have read too much", Reason::block_read_too_much},
    {"it may have expired or been revoked", Reason::unknown_lease},
    {"belongs to another user", Reason::lease_of_another_user},
    {"is the time to live of one key", Reason::lease_of_one_key},
    {"would have more than 16384 keys", Reason::too_many_keys_of_lease},
    {"would have more than 1000000 leases", Reason::too_many_leases},
    {"the data has reached its limit", Reason::data_limit},
    {"a known kind of request", Reason::node_too_old},
    {"command: unknown kind", Reason::node_too_old},
};

}  // namespace

void add_old_reason(wire::ValueReply& failure, bool is_write) {
  // The sizes were checked before it was sent, and 0.1 forwards the code without a text.
  const bool has_text = !failure.message.empty() && failure.message != to_string(failure.code);
  if (is_write && failure.code == ErrorCode::too_large && !has_text) {
    failure.message = "the data has reached its limit; delete keys, or raise limits.data_bytes";
  }
  for (const auto& [phrase, reason] : kOldPhrases) {
    if (failure.reason != Reason::none || failure.message.find(phrase) == std::string::npos)
      continue;
    const ErrorCode code =
        reason == Reason::data_limit ? ErrorCode::too_large : ErrorCode::bad_request;
    // A refusal of the state machine has a value. Other messages may only quote such words.
    if (!failure.value.empty() || (reason >= Reason::data_limit && failure.code == code))
      failure.reason = reason;
  }
}

}  // namespace paxledger::client
