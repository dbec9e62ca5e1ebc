#include "core/kv/commands/command.hpp"

#include <utility>

#include "base/try.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/user.hpp"

namespace paxledger::kv {
namespace {

Error bad_command(std::string_view problem, Reason reason = Reason::none) {
  return {ErrorCode::bad_request, "command: " + std::string(problem), reason};
}

// Each of these returns what is wrong, or nothing.

std::string_view validate_session(const Layout& layout, Sender sender) {
  if (layout.session == SessionId(0)) return "session must not be 0";
  if (sender == Sender::opener || sender == Sender::leader) {
    const bool has_none = layout.sequence == Sequence(0) && layout.acknowledged == Sequence(0);
    return has_none ? "" : "sequence and acknowledged of this kind must be 0";
  }
  if (layout.sequence == Sequence(0)) return "sequence must be at least 1";
  return layout.acknowledged < layout.sequence ? "" : "acknowledged must be below sequence";
}

// `canonical` is the layout of the operation that was read from `found`.
std::string_view validate_encoding(const Layout& found, const Layout& canonical) {
  if (found.key.size() != canonical.key.size()) return "unexpected key";
  if (found.value.size() != canonical.value.size()) return "unexpected value";
  if (found.argument != canonical.argument) return "unexpected argument";
  return found.receipt == canonical.receipt ? "" : "this kind has no receipt";
}

template <class Kind>
std::string_view validate_values([[maybe_unused]] const Kind& operation) {
  std::string_view problem;
  if constexpr (requires { operation.validate(); }) problem = operation.validate();
  if constexpr (RunsInSession<Kind>) {
    const auto check = [&problem](const KeyAccess& access) {
      if (access.key.empty() && !access.to) problem = "key must not be empty";
      if (access.key.starts_with(kStatePrefix)) problem = "this key is reserved for the nodes";
      if (access.to && is_system_key(access.key)) problem = "a range cannot have system keys";
    };
    operation.accesses(check);
  }
  return problem;
}

// Tries the alternatives of Operation from `index` on.
template <std::size_t index = 0>
Result<Command> command_from(const Layout& layout) {
  if constexpr (index == std::variant_size_v<Operation>) {
    return bad_command("unknown kind " + std::to_string(static_cast<unsigned>(layout.kind)),
                       Reason::node_too_old);
  } else {
    using Kind = std::variant_alternative_t<index, Operation>;
    const auto kind = layout.kind == CommandKind::compare_and_put ? CommandKind::put : layout.kind;
    if (kind != Kind::kTraits.kind) return command_from<index + 1>(layout);
    const Kind operation = Kind::from(layout);
    if constexpr (requires { operation.check(); }) {
      RETURN_IF_ERROR(operation.check());
    }
    std::string_view problem = validate_session(layout, Kind::kTraits.sender);
    if (problem.empty()) problem = validate_encoding(layout, operation.layout());
    if (problem.empty()) problem = validate_values(operation);
    if (!RunsInSession<Kind> && !layout.via.empty()) problem = "this kind names no other client";
    if (!problem.empty()) return bad_command(problem);
    return Command{operation, layout.session, layout.sequence, layout.acknowledged, layout.via};
  }
}

}  // namespace

std::string encode_command(const Command& command) {
  Layout layout = std::visit([](const auto& each) { return each.layout(); }, command.operation);
  if (layout.kind != CommandKind::compare_and_put) layout.kind = traits_of(command.operation).kind;
  layout.session = command.session;
  layout.sequence = command.sequence;
  layout.acknowledged = command.acknowledged;
  layout.via = command.via;
  return encode_layout(layout);
}

SharedBytes leader_command(const Operation& operation) {
  // No client draws this number for a session.
  return SharedBytes(encode_command({operation, SessionId(UINT64_MAX)}));
}

Result<Command> parse_command(std::string_view bytes) {
  // ASSIGN_OR_RETURN would copy the layout, and every write comes through here.
  const auto layout = read_layout(bytes);
  if (!layout) return layout.error();
  return command_from(*layout);
}

std::string_view name_of(const Operation& operation) {
  const auto* const put = std::get_if<Put>(&operation);
  return put != nullptr && put->if_revision ? "compare_and_put" : traits_of(operation).name;
}

Need need_of(const Operation& operation) {
  const auto ask = [](const auto& each) {
    if constexpr (requires { each.need(); }) return each.need();
    return Need();
  };
  return std::visit(ask, operation);
}

Cost cost_of(const Operation& operation, const Leases* leases) {
  const auto ask = [&](const auto& each) {
    if constexpr (requires { each.cost(leases); }) return each.cost(leases);
    return Cost();
  };
  return std::visit(ask, operation);
}

bool only_reads(const Operation& operation) {
  if (!traits_of(operation).may_only_read) return false;
  bool reads = true;
  for_each_access(operation, [&reads](const KeyAccess& access) {
    reads = reads && access.kind == KeyAccess::Kind::read;
  });
  return reads;
}

std::vector<LeaseId> leases_of(const Operation& operation) {
  std::vector<LeaseId> ids;
  const auto add = [&ids](const KeyAccess& access) {
    if (access.lease != kNoLease) ids.push_back(access.lease);
  };
  const auto ask = [&]<class Kind>(const Kind& each) {
    if constexpr (requires { each.leases(); }) ids = each.leases();
    if constexpr (RunsInSession<Kind>) each.accesses(add);
  };
  std::visit(ask, operation);
  return ids;
}

void for_each_write(const Operation& operation, const Outcome& outcome,
                    const AccessVisitor& visit) {
  const auto ask = [&](const auto& each) {
    if constexpr (requires { each.writes(outcome, visit); }) return each.writes(outcome, visit);
    for_each_access(operation, std::cref(visit));
  };
  std::visit(ask, operation);
}

std::string text_of(const Command& command, std::function<std::string(std::string_view)> show,
                    std::size_t items_max) {
  const TextContext context{command.session, std::move(show), items_max};
  return std::visit([&context](const auto& each) { return each.text(context); }, command.operation);
}

Fields fields_of(const Command& command) {
  Fields fields{{"kind", std::string(name_of(command.operation))}};
  if (const Sender sender = sender_of(command.operation); sender != Sender::leader) {
    // The id of a new session follows from its place in the log.
    if (sender != Sender::opener) fields.emplace_back("session", session_text(command.session));
    fields.emplace_back("sequence", command.sequence.value());
    fields.emplace_back("acknowledged", command.acknowledged.value());
  }
  if (const Via via = Via::parse(command.via); !via.client.empty()) {
    fields.emplace_back("client", via.client);
  }
  for (Field& field :
       std::visit([](const auto& each) { return each.fields(); }, command.operation)) {
    fields.push_back(std::move(field));
  }
  return fields;
}

SharedBytes encode_session_id(SessionId id) {
  std::string bytes;
  append_le(bytes, id.value());
  return SharedBytes(std::move(bytes));
}

SessionId decode_session_id(std::string_view bytes) {
  return bytes.size() == sizeof(std::uint64_t) ? SessionId(read_le<std::uint64_t>(bytes, 0))
                                               : SessionId(0);
}

}  // namespace paxledger::kv
