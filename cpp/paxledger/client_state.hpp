// What the files of the library share. It is not installed.
#pragma once

#include <unistd.h>

#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "client/proofs/verifier.hpp"
#include "client/transport/client.hpp"
#include "client/transport/spool.hpp"
#include "paxledger/client.hpp"

namespace paxledger {

struct Client::State {
  const pid_t owner = ::getpid();
  std::unique_ptr<client::Client> client;
  std::shared_ptr<client::Verifier> verifier;
  std::once_flag closed;
  std::mutex mutex;
  std::vector<std::weak_ptr<client::Spool>> scans;  // under mutex; those that may still fetch

  [[nodiscard]] bool is_forked() const { return owner != ::getpid(); }
  [[nodiscard]] client::Outcome read(std::string_view key, const ReadOptions& options,
                                     bool is_entry) const;
};

[[noreturn]] void throw_error(ErrorCode code, const std::string& message, bool unknown = false);

template <class T>
T value_or_throw(Result<T> result, const std::string& context = {}) {
  if (!result) throw_error(result.error().code, context + result.error().message);
  return std::move(*result);
}

// What a message begins with, such as "put 'alice': ".
[[nodiscard]] std::string context_of(std::string_view call, std::string_view key);
[[nodiscard]] client::CallOptions call_of(
    const std::optional<std::chrono::duration<double>>& timeout);
[[nodiscard]] kv::Consistency mode_of(Consistency consistency, bool verify);
[[nodiscard]] std::optional<Revision> revision_of(std::optional<std::uint64_t> revision);
// Of a time to live. Throws BadRequest.
[[nodiscard]] std::uint64_t milliseconds_of(std::chrono::duration<double> ttl);
[[nodiscard]] Entry entry_of(const kv::ScanItem& item, Height height);

}  // namespace paxledger
