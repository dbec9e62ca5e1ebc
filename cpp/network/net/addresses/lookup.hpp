// The lookup of a name, on a thread of its own.
#pragma once

#include <functional>
#include <future>
#include <optional>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "network/net/addresses/address.hpp"

namespace paxledger::net {

// As resolve(). It may outlive its caller, so it must own what it uses.
using Resolver = std::function<Result<std::vector<Address>>(const Address&)>;

// A lookup cannot be cancelled. So nothing waits for its thread, not even the destructor.
class Lookup {
 public:
  // The limit is for the whole process, and includes lookups that were abandoned.
  static constexpr int kThreadsMax = 256;

  // Errors: io (no thread is left).
  static Result<Lookup> start(Resolver resolver, Address address);

  // The result, once; nothing until the lookup has ended.
  [[nodiscard]] std::optional<Result<std::vector<Address>>> take();

 private:
  explicit Lookup(std::future<Result<std::vector<Address>>> result) : result_(std::move(result)) {}

  std::future<Result<std::vector<Address>>> result_;
};

}  // namespace paxledger::net
