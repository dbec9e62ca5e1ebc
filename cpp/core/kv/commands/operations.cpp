#include "core/kv/commands/operations.hpp"

#include "base/byte_reader.hpp"
#include "core/kv/state_keys.hpp"
#include "core/ledger/checkpoint.hpp"

namespace paxledger::kv {
namespace {

constexpr std::size_t kStateDigitsShown = 12;

std::string if_revision_text(Revision revision) {
  return " if revision " + std::to_string(revision.value());
}

std::vector<std::uint32_t> nodes_of(const ChangeMembers::Voters& voters) {
  std::vector<std::uint32_t> nodes;
  nodes.reserve(voters.size());
  for (const auto& [node, incarnation] : voters) nodes.push_back(node.value());
  return nodes;
}

std::vector<std::uint32_t> nodes_of(const ledger::SignedCheckpoint& record) {
  std::vector<std::uint32_t> nodes;
  nodes.reserve(record.signatures.size());
  for (const auto& signature : record.signatures) nodes.push_back(signature.node.value());
  return nodes;
}

std::string nodes_text(const std::vector<std::uint32_t>& nodes) {
  std::string text;
  for (const std::uint32_t node : nodes) text += " " + std::to_string(node);
  return text;
}

}  // namespace

std::string session_text(SessionId session) {
  return to_hex(numbered_key({}, session.value()));
}

// --- OpenSession, CloseSession ------------------------------------------------------------------

std::string_view OpenSession::validate() const {
  return owner.size() > kOwnerBytesMax ? "the owner of a session has at most 64 bytes" : "";
}

std::string OpenSession::text(const TextContext& /*context*/) const {
  return "open session for " + std::to_string(silence_ms_max) + " ms";
}

Fields OpenSession::fields() const {
  Fields fields{{"ttl_ms", silence_ms_max}};
  if (!owner.empty()) fields.emplace_back("user", std::string(owner));
  return fields;
}

std::string CloseSession::text(const TextContext& context) {
  return "close session " + session_text(context.session);
}

// --- Put ----------------------------------------------------------------------------------------

Put Put::from(const Layout& layout) {
  Put put{.key = layout.key, .value = layout.value, .receipt = layout.receipt};
  if (layout.kind == CommandKind::compare_and_put) put.if_revision = Revision(layout.argument);
  return put;
}

Layout Put::layout() const {
  return {.kind = if_revision ? CommandKind::compare_and_put : CommandKind::put,
          .argument = if_revision.value_or(Revision(0)).value(),
          .key = key,
          .value = value,
          .receipt = receipt};
}

std::string Put::text(const TextContext& context) const {
  return "put " + context.show(key) + " \"" + context.show(value) + "\"" +
         (if_revision ? if_revision_text(*if_revision) : "") + (receipt ? " with a receipt" : "");
}

Fields Put::fields() const {
  Fields fields{{"key", key}};
  if (if_revision) fields.emplace_back("expected_revision", if_revision->value());
  fields.emplace_back("value", value);
  if (receipt) fields.emplace_back("receipt", true);
  return fields;
}

Need Put::need() const {
  if (value.size() <= kFirstVersionValueBytesMax) return {};
  return {Version(2), "a value of more than 1 MiB", ErrorCode::too_large};
}

CommandResult Put::run(WriteTransaction& transaction) const {
  if (if_revision) {
    const Revision current = transaction.find(key).value_or(Entry()).revision;
    if (current != *if_revision) return {ErrorCode::compare_failed, current, {}};
  }
  const Revision revision = transaction.put(key, value);
  if (receipt) transaction.keep_receipt(key, value);
  return {ErrorCode::ok, revision, {}};
}

// --- Remove, Read, RaiseRevision ----------------------------------------------------------------

std::string Remove::text(const TextContext& context) const {
  return "delete " + context.show(key) +
         (if_revision == Revision(0) ? "" : if_revision_text(if_revision));
}

Fields Remove::fields() const {
  Fields fields{{"key", key}};
  if (if_revision != Revision(0)) fields.emplace_back("expected_revision", if_revision.value());
  return fields;
}

CommandResult Remove::run(WriteTransaction& transaction) const {
  const auto entry = transaction.find(key);
  if (!entry) return {ErrorCode::not_found, {}, {}};
  if (if_revision != Revision(0) && entry->revision != if_revision) {
    return {ErrorCode::compare_failed, entry->revision, {}};
  }
  transaction.remove({key});
  return {};
}

std::string Read::text(const TextContext& context) const {
  return "read " + context.show(key);
}

std::string_view RaiseRevision::validate() const {
  return revision > kRaisedRevisionMax ? "revision must be at most 2^56" : "";
}

std::string RaiseRevision::text(const TextContext& /*context*/) const {
  return "raise the revision to " + std::to_string(revision.value());
}

// --- ChangeMembers ------------------------------------------------------------------------------

std::string ChangeMembers::encode(const Voters& voters) {
  std::string bytes;
  for (const auto& [node, incarnation] : voters) {
    append_le(bytes, node.value());
    append_le(bytes, incarnation.value());
  }
  return bytes;
}

ChangeMembers::Voters ChangeMembers::voters() const {
  Voters voters;
  for (ByteReader in(encoded_voters); !in.empty();) {
    const auto node = in.id<NodeId>();
    const auto incarnation = in.id<Incarnation>();
    const bool rises = node > (voters.empty() ? kNobody : voters.back().first);
    if (in.failed() || !rises || ends_epoch >= UINT32_MAX) return {};
    voters.emplace_back(node, incarnation);
  }
  return voters;
}

std::string ChangeMembers::text(const TextContext& /*context*/) const {
  const auto nodes = nodes_of(voters());
  if (nodes.empty()) return "change the voters (invalid)";
  return "begin epoch " + std::to_string(ends_epoch + 1) + " with the voters" + nodes_text(nodes);
}

Fields ChangeMembers::fields() const {
  const auto nodes = nodes_of(voters());
  if (nodes.empty()) return {};
  return {{"epoch", ends_epoch + 1}, {"voters", nodes}};
}

// --- LogCheckpoint, RaiseVersion ----------------------------------------------------------------

std::string LogCheckpoint::text(const TextContext& /*context*/) const {
  const auto decoded = ledger::decode_checkpoint(record);
  if (!decoded) return "checkpoint (invalid)";
  return "checkpoint of block " + std::to_string(decoded->checkpoint.height.value()) +
         " with the state " + decoded->checkpoint.state.hex().substr(0, kStateDigitsShown) +
         ", signed by" + nodes_text(nodes_of(*decoded));
}

Fields LogCheckpoint::fields() const {
  const auto decoded = ledger::decode_checkpoint(record);
  if (!decoded) return {};
  return {{"height", decoded->checkpoint.height.value()},
          {"chain", decoded->checkpoint.chain.hex()},
          {"state", decoded->checkpoint.state.hex()},
          {"signers", nodes_of(*decoded)}};
}

std::string RaiseVersion::text(const TextContext& /*context*/) const {
  return "raise the cluster version to " + std::to_string(version.value());
}

}  // namespace paxledger::kv
