// The command with which clients of cluster versions 3 to 5 publish.
//
// It still works at version 6, where its messages become runs. So a ZeroMQ front of 0.6.0 can store
// what it holds when the version rises.
#pragma once

#include "core/kv/topics/commands.hpp"

namespace paxledger::kv {

// publication := topic:str value:str delay_ms:u64 id:str id_ms:u64
void append_publication(std::string& list, const Publication& message);
Publication read_publication(ByteReader& in);

// Adds messages. With a transaction, it runs that first, and adds them if all conditions held. Its
// result is that of Append.
struct Publish {
  std::string_view body;            // the transaction, then the publications
  std::uint64_t transaction_bytes;  // may be 0

  static constexpr Traits kTraits{CommandKind::publish, "publish"};
  [[nodiscard]] Need need() const;
  static Publish from(const Layout& layout) { return {layout.value, layout.argument}; }
  [[nodiscard]] Layout layout() const { return {.argument = transaction_bytes, .value = body}; }
  [[nodiscard]] std::string_view transaction() const { return body.substr(0, transaction_bytes); }
  [[nodiscard]] std::string_view list() const { return body.substr(transaction().size()); }
  [[nodiscard]] Result<void> check() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  void accesses(const AccessVisitor& visit) const;
  [[nodiscard]] Cost cost(const Leases* leases) const;
  [[nodiscard]] std::string note(const CommandResult& result,
                                 std::span<const Change> changes) const;
  void writes(const Outcome& outcome, const AccessVisitor& visit) const;
  CommandResult run(WriteTransaction& writes) const;
};

}  // namespace paxledger::kv
