#include "network/net/addresses/lookup.hpp"

#include <pthread.h>

#include <atomic>
#include <chrono>
#include <string>
#include <system_error>
#include <thread>

namespace paxledger::net {

Result<Lookup> Lookup::start(Resolver resolver, Address address) {
  static std::atomic<int> threads = 0;
  const auto failed = [host = address.host](const std::string& reason) {
    --threads;
    return Error{ErrorCode::io, "cannot resolve " + host + ": " + reason};
  };
  if (++threads > kThreadsMax) return failed("too many lookups are under way");
  std::promise<Result<std::vector<Address>>> promise;
  Lookup lookup(promise.get_future());
  try {
    std::thread([resolver = std::move(resolver), address = std::move(address),
                 promise = std::move(promise)]() mutable {
      ::pthread_setname_np(::pthread_self(), "name lookup");
      promise.set_value(resolver(address));
      --threads;
    }).detach();
  } catch (const std::system_error& error) {
    return failed(error.what());
  }
  return lookup;
}

std::optional<Result<std::vector<Address>>> Lookup::take() {
  if (result_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return std::nullopt;
  return result_.get();
}

}  // namespace paxledger::net
