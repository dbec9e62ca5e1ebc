// The prefixes that one SUB socket has subscribed to.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>

namespace paxledger::zeromq {

// As in libzmq's PUB socket, one cancel ends a subscription however often it was made.
class PrefixSet {
 public:
  static constexpr std::size_t kCountMax = 10'000;
  static constexpr std::size_t kBytesMax = std::size_t{4} << 20;

  // Returns false if the set is now beyond one of its limits.
  [[nodiscard]] bool add(std::string_view prefix);
  void remove(std::string_view prefix);

  [[nodiscard]] bool contains(std::string_view prefix) const { return prefixes_.contains(prefix); }
  [[nodiscard]] bool matches(std::string_view first_frame) const;
  [[nodiscard]] bool matches_all() const { return !empty() && prefixes_.begin()->empty(); }
  [[nodiscard]] bool empty() const { return prefixes_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] auto begin() const { return prefixes_.begin(); }
  [[nodiscard]] auto end() const { return prefixes_.end(); }

 private:
  std::set<std::string, std::less<>> prefixes_;
  std::size_t bytes_ = 0;
};

}  // namespace paxledger::zeromq
