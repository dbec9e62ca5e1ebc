#include "undo/kube/plans/services.hpp"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>

#include "base/try.hpp"
#include "cmdline/arguments/words.hpp"
#include "undo/kube/objects/object.hpp"

namespace paxledger::kube {
namespace {

constexpr std::uint64_t kBitmapBitsMax = std::uint64_t{1} << 20;
constexpr std::string_view kBitmaps[] = {"servicenodeports", "serviceips", "secondaryserviceips"};

std::set<std::uint64_t> node_ports_of(const Fields& spec) {
  std::set<std::uint64_t> ports{spec.number("healthCheckNodePort")};
  for (const Fields& port : spec.parts("ports")) ports.insert(port.number("nodePort"));
  ports.erase(0);
  return ports;
}

std::set<std::string> addresses_of(const Fields& spec) {
  std::set<std::string> addresses{spec.text("clusterIP")};
  for (const std::string& address : spec.texts("clusterIPs")) addresses.insert(address);
  addresses.erase("");
  addresses.erase("None");
  return addresses;
}

std::set<std::string> claims_of(std::string_view service) {
  const Fields spec = Object(service).spec();
  std::set<std::string> claims;
  for (const std::uint64_t port : node_ports_of(spec))
    claims.insert(fmt::format("node port {}", port));
  for (const std::string& address : addresses_of(spec)) claims.insert("address " + address);
  return claims;
}

// Returns the place of an address in a network, where the network's own address is 0.
std::optional<std::uint64_t> place_in_network(const std::string& address,
                                              const std::string& network,
                                              std::uint64_t prefix_bits) {
  const int family = network.find(':') == std::string::npos ? AF_INET : AF_INET6;
  std::array<unsigned char, 16> own{};
  std::array<unsigned char, 16> base{};
  if (inet_pton(family, address.c_str(), own.data()) != 1) return {};
  if (inet_pton(family, network.c_str(), base.data()) != 1) return {};
  std::uint64_t place = 0;
  for (std::size_t bit = 0; bit < (family == AF_INET ? 32U : 128U); ++bit) {
    const bool differs = ((own[bit / 8] ^ base[bit / 8]) & (0x80 >> (bit % 8))) != 0;
    place = 2 * place + (differs ? 1 : 0);
    if ((differs && bit < prefix_bits) || place > kBitmapBitsMax) return {};
  }
  return place;
}

// `range` is "30000-32767" or "10.96.0.0/12". Bit 0 is the first port, or the first host.
std::set<std::uint64_t> bits_of(const Fields& spec, const std::string& range) {
  const auto number = [](const std::string& text) {
    return std::strtoull(text.c_str(), nullptr, 10);
  };
  std::set<std::uint64_t> bits;
  if (const arguments::Words ends = split(range, '-'); ends.size() == 2) {
    for (const std::uint64_t port : node_ports_of(spec)) {
      if (port >= number(ends[0]) && port <= number(ends[1]) && port <= UINT16_MAX)
        bits.insert(port - number(ends[0]));
    }
  }
  if (const arguments::Words network = split(range, '/'); network.size() == 2) {
    for (const std::string& address : addresses_of(spec)) {
      const std::uint64_t place =
          place_in_network(address, network[0], number(network[1])).value_or(0);
      if (place > 0) bits.insert(place - 1);
    }
  }
  return bits;
}

}  // namespace

Result<ServiceClaims> ServiceClaims::read(Store& store, const Kinds& kinds) {
  ServiceClaims claims;
  const auto range = kv::KeyRange::of_prefix(kinds.key_of(kServices, "", ""));
  RETURN_IF_ERROR(store.scan(range, {}, [&](const kv::ScanItem& item) {
    if (const auto name = kinds.name_of(item.key.view())) claims.add(*name, item.value.view());
    return true;
  }));
  return claims;
}

void ServiceClaims::add(const ObjectName& name, std::string_view value) {
  const std::string holder = name.namespace_name + "/" + name.name;
  for (const std::string& claim : claims_of(value)) holders_.emplace(claim, holder);
}

std::string ServiceClaims::conflict_of(const ObjectName& name, std::string_view value) const {
  const std::string own = name.namespace_name + "/" + name.name;
  for (const std::string& claim : claims_of(value)) {
    for (auto [each, end] = holders_.equal_range(claim); each != end; ++each) {
      if (each->second != own) return fmt::format("{} now belongs to {}", claim, each->second);
    }
  }
  return {};
}

std::string with_reservations(std::string_view allocation, std::string_view service) {
  const Object object(allocation);
  Fields fields = object.fields();
  // The bitmap is one large number, with its highest byte first.
  std::string bitmap = fields.bytes("data");
  for (const std::uint64_t bit : bits_of(Object(service).spec(), fields.text("range"))) {
    if (bitmap.size() <= bit / 8) bitmap.insert(0, bit / 8 + 1 - bitmap.size(), '\0');
    char& byte = bitmap[bitmap.size() - 1 - bit / 8];
    byte = static_cast<char>(static_cast<unsigned char>(byte) | (1U << (bit % 8)));
  }
  if (bitmap == fields.bytes("data")) return std::string(allocation);
  fields.set_bytes("data", bitmap);
  return object.with_fields(fields);
}

std::vector<std::string> reservation_keys(const Kinds& kinds,
                                          const std::vector<SharedBytes>& services) {
  std::vector<std::string> keys;
  if (services.empty()) return keys;
  for (const std::string_view name : kBitmaps) keys.push_back(kinds.key_of("ranges", "", name));
  for (const SharedBytes& service : services) {
    for (const std::string& address : addresses_of(Object(service.view()).spec()))
      keys.push_back(kinds.key_of("ipaddresses", "", address));
  }
  return keys;
}

bool is_bitmap_key(std::string_view prefix, std::string_view key) {
  const Kinds kinds(prefix);
  return std::ranges::any_of(
      kBitmaps, [&](std::string_view name) { return key == kinds.key_of("ranges", "", name); });
}

std::vector<Write> reservations_for(const Kinds& kinds, const PresentObjects& present,
                                    const SharedBytes& service,
                                    const std::vector<SharedBytes>& unreserved) {
  const std::vector<std::string> keys = reservation_keys(kinds, {service});
  std::vector<Write> writes;
  for (std::size_t i = unreserved.empty() ? std::size(kBitmaps) : 0; i < keys.size(); ++i) {
    const std::optional<StoredObject>& record = present.at(keys[i]);
    writes.push_back({keys[i], record ? record->revision : Revision(0)});
    if (i >= std::size(kBitmaps) || !record) continue;
    std::string value(record->value.view());
    for (const SharedBytes& each : unreserved) value = with_reservations(value, each.view());
    if (value != record->value.view()) writes.back().value = SharedBytes(std::move(value));
  }
  return writes;
}

}  // namespace paxledger::kube
