// Keys that make a tree as deep as they can.
#pragma once

#include <string>
#include <vector>

namespace paxledger::kv {

// In rising order. Each leaves the path to the last one at another bit.
inline std::vector<std::string> deep_keys(const std::string& prefix, std::size_t bytes) {
  std::vector<std::string> keys;
  for (std::size_t size = 0; size < bytes; ++size) {
    for (int bit = 8; bit > 0; --bit) {
      keys.push_back(prefix + std::string(size, '\xff') + static_cast<char>(255 << bit));
    }
  }
  return keys;
}

}  // namespace paxledger::kv
