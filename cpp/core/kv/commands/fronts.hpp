// What the state machine does for etcd fronts (docs/decisions/0063). It keeps their settings,
// and runs a command only under the settings that its front has checked.
//
// In the tree:  kFrontsPrefix        →  settings    of the users without a prefix
//               kFrontsPrefix owner  →  settings    of a user with one
//
// The version of such an entry counts its changes, and is called its generation.
#pragma once

#include "base/byte_reader.hpp"
#include "core/kv/commands/operation.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kFrontsPrefix = "\xffpaxledger/state/fronts/";

// `owner`: a public key, or empty.
[[nodiscard]] inline std::string fronts_key(std::string_view owner) {
  return std::string(kFrontsPrefix).append(owner);
}

// For whom a front sends a command (Layout::via).
struct Via {
  std::uint64_t generation = 0;
  std::string_view client;  // empty if it has no name

  [[nodiscard]] static Need need() { return {Version(3), "a command for another client"}; }
  [[nodiscard]] static Via parse(std::string_view bytes) {
    ByteReader in(bytes);
    return {in.number<std::uint64_t>(), in.rest()};
  }
  // Shortens a long name.
  [[nodiscard]] std::string encode() const {
    std::string bytes;
    append_le(bytes, generation);
    return bytes.append(client.substr(0, kViaBytesMax - kViaBytesMin));
  }
  [[nodiscard]] bool is_current(const WriteTransaction& transaction) const {
    const auto settings = transaction.is_confined()
                              ? transaction.find(fronts_key(transaction.owner()))
                              : transaction.find(kFrontsPrefix);
    return settings.value_or(Entry()).version == generation;
  }
};

// Replaces the settings. It takes no revision, as in etcd.
struct ConfigureFronts {
  std::string_view owner;
  std::string_view settings;

  static constexpr Traits kTraits{CommandKind::configure_fronts, "configure_fronts"};
  [[nodiscard]] static Need need() { return {Version(3), "a user, a role or an alarm of etcd"}; }

  static ConfigureFronts from(const Layout& layout) { return {layout.key, layout.value}; }
  [[nodiscard]] Layout layout() const { return {.key = owner, .value = settings}; }
  [[nodiscard]] std::string_view validate() const {
    return owner.size() > kOwnerBytesMax ? "the owner has at most 64 bytes" : "";
  }
  // Neither shows the hashes of passwords.
  [[nodiscard]] static std::string text(const TextContext& /*context*/) {
    return "set the users, roles and alarms of etcd";
  }
  [[nodiscard]] static Fields fields() { return {}; }
  static void accesses(auto& /*visit*/) {}

  CommandResult run(WriteTransaction& transaction) const {
    const std::string key = fronts_key(owner);
    transaction.put_state(key, settings, transaction.find(key).value_or(Entry()).version + 1);
    return {ErrorCode::ok, transaction.revision(), {}};
  }
};

}  // namespace paxledger::kv
