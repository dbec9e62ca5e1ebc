// The node ports and cluster addresses of Services.
//
// kube-apiserver hands both out from records of its own, and frees them with the Service:
//  - Node ports are a bitmap under ranges/. It is repaired only every few minutes, so a Service
//    that returns must set its bits, or a new Service can get the same port.
//  - Addresses are IPAddress objects, which kube-apiserver makes again as soon as it sees the
//    Service. Before Kubernetes 1.33 they are bitmaps too.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "undo/kube/plans/plan.hpp"

namespace paxledger::kube {

// Knows which Services use which ports and addresses.
class ServiceClaims {
 public:
  // Reads all present Services.
  static Result<ServiceClaims> read(Store& store, const Kinds& kinds);

  // Returns "node port 30080 now belongs to team/api", or an empty text.
  [[nodiscard]] std::string conflict_of(const ObjectName& name, std::string_view value) const;
  void add(const ObjectName& name, std::string_view value);

 private:
  std::multimap<std::string, std::string> holders_;
};

// Returns the keys that record whether the ports and addresses of these Services are in use.
[[nodiscard]] std::vector<std::string> reservation_keys(const Kinds& kinds,
                                                        const std::vector<SharedBytes>& services);
[[nodiscard]] bool is_bitmap_key(std::string_view prefix, std::string_view key);

// Returns the writes that go with `service`. They set the bits of the `unreserved` Services, and
// fail if kube-apiserver has handed out a port or its address since `present` was read.
// Precondition: `present` has the reservation_keys().
[[nodiscard]] std::vector<Write> reservations_for(const Kinds& kinds, const PresentObjects& present,
                                                  const SharedBytes& service,
                                                  const std::vector<SharedBytes>& unreserved);

// Returns a stored RangeAllocation in which the ports or addresses of the Service are taken.
[[nodiscard]] std::string with_reservations(std::string_view allocation, std::string_view service);

}  // namespace paxledger::kube
