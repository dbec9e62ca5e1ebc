// One generation of the settings, and what they allow.
#pragma once

#include <array>
#include <map>
#include <string>
#include <vector>

#include "core/kv/key_range.hpp"
#include "etcd/store/settings.hpp"

namespace paxledger::etcd {

class Rules {
 public:
  Rules(std::string key, std::uint64_t generation, Settings settings, std::string restore)
      : key_(std::move(key)),
        generation_(generation),
        settings_(std::move(settings)),
        restore_(std::move(restore)) {}

  [[nodiscard]] const std::string& key() const { return key_; }
  [[nodiscard]] std::uint64_t generation() const { return generation_; }
  [[nodiscard]] bool are_newer_than(const Rules& other) const {
    return generation_ > other.generation_;
  }
  [[nodiscard]] const Settings& settings() const { return settings_; }
  // Tells a restored cluster from the one that it has replaced. It is empty in other clusters.
  [[nodiscard]] const std::string& restore() const { return restore_; }

  // Returns whether the roles of the user together cover these keys, to read or to write them. It
  // knows nothing of the role root.
  [[nodiscard]] bool allow(std::string_view user, Permission::Type use, const kv::Keys& keys) const;
  // Returns the widest range around `key` that these roles cover, or null.
  [[nodiscard]] const kv::KeyRange* allowed_range(std::string_view user, Permission::Type use,
                                                  std::string_view key) const;

 private:
  // The first list has the readable ranges, and the second the writable ones. Each is sorted, and
  // has gaps between its ranges.
  using Ranges = std::array<std::vector<kv::KeyRange>, 2>;
  [[nodiscard]] const Ranges& ranges_of(const Settings::User& user) const;

  std::string key_;
  std::uint64_t generation_ = 0;
  Settings settings_;
  std::string restore_;
  mutable std::map<const Settings::User*, Ranges> ranges_;  // a cache, filled on demand
};

}  // namespace paxledger::etcd
