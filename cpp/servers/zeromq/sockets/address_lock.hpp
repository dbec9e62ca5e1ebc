// Tells the two fronts of an overlapping restart about each other.
//
// Each address has a file in the data folder of its cluster, and a front locks its bytes:
//
//   byte 0  while it serves the address. SO_REUSEPORT would let the fronts of two clusters share a
//           port without a word, so a front shares an address only with a holder of this lock.
//   byte 1  while it stops, until it has stored the last messages of its senders. A sender may
//   reach
//           the successor sooner, and its next messages must not overtake those.
//
// The locks are shared, so nobody waits for one, and they end with their process.
#pragma once

#include <filesystem>

#include "base/os/descriptor.hpp"
#include "network/config/zeromq_settings.hpp"

namespace paxledger::zeromq {

class AddressLock {
 public:
  // A lock without a file, which sees no other front.
  AddressLock() = default;
  // Marks this front as serving. An empty `folder`, or one that cannot be written, gives no file.
  AddressLock(const std::filesystem::path& folder, const config::ZeromqAddress& address);

  void begin_handover();
  void end_handover();

  [[nodiscard]] bool is_other_serving() const;
  [[nodiscard]] bool is_other_handing_over() const;

 private:
  os::Descriptor file_;
  bool is_handing_over_ = false;
};

}  // namespace paxledger::zeromq
