// A command: an operation (core/kv/commands/operations.hpp), and its place in a session.
//
// The nodes agree on its bytes (core/kv/commands/layout.hpp) and hash them into blocks, so each
// command has exactly one encoding.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <variant>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/kv/commands/operations.hpp"

namespace paxledger::kv {

// How long a session may stay silent, in milliseconds of cluster time.
inline constexpr std::uint64_t kSessionMillisecondsMin = 1'000;
inline constexpr std::uint64_t kSessionMillisecondsMax = 24ull * 60 * 60 * 1000;
// How many results a session keeps until the client acknowledges them.
inline constexpr std::uint64_t kSessionWindow = 4096;
// How many results all sessions keep together. One more ends a session that keeps more than
// kResultsLight; the assertion below shows that there is one.
inline constexpr std::size_t kResultsMax = std::size_t{1} << 22;
inline constexpr std::size_t kResultsLight = 32;
// How many sessions are open at once; one more ends another.
inline constexpr std::size_t kSessionsMax = 100'000;
static_assert(kResultsMax > kSessionsMax * kResultsLight + kSessionWindow);

// Does not own its bytes.
struct Command {
  Operation operation;
  SessionId session;      // without a session: a random number that tells the answer from others
  Sequence sequence;      // position in the session, from 1; 0 without a session
  Sequence acknowledged;  // the client has seen the results of all commands up to here
  std::string_view via;   // an encoded Via, or empty

  // Null if the operation is of another kind.
  template <class Kind>
  [[nodiscard]] const Kind* as() const {
    return std::get_if<Kind>(&operation);
  }
};

[[nodiscard]] std::string encode_command(const Command& command);
[[nodiscard]] SharedBytes leader_command(const Operation& operation);
// Errors: bad_request (malformed, unknown format or kind, empty key, a field that the kind does not
// use, no session, sequence 0, acknowledged >= sequence), too_large (key or value over its limit).
[[nodiscard]] Result<Command> parse_command(std::string_view bytes);

// --- what every operation says of itself --------------------------------------------------------

template <class... Kinds>
[[nodiscard]] const Traits& traits_of(const std::variant<Kinds...>& operation) {
  static constexpr std::array kAll{Kinds::kTraits...};
  return kAll[operation.index()];
}
// E.g. "compare_and_put".
[[nodiscard]] std::string_view name_of(const Operation& operation);
[[nodiscard]] inline Sender sender_of(const Operation& operation) {
  return traits_of(operation).sender;
}
[[nodiscard]] Need need_of(const Operation& operation);
[[nodiscard]] inline Need need_of(const Command& command) {
  const Need need = need_of(command.operation);
  return command.via.empty() || need.version > Via::need().version ? need : Via::need();
}
[[nodiscard]] Cost cost_of(const Operation& operation, const Leases* leases);
// Whether it can change nothing, so that sessions need not keep its result.
[[nodiscard]] bool only_reads(const Operation& operation);

// Calls visit(KeyAccess) for each key or range that the operation may touch.
template <class Visit>
void for_each_access(const Operation& operation, Visit visit) {
  std::visit(
      [&visit]<class Kind>([[maybe_unused]] const Kind& each) {
        if constexpr (RunsInSession<Kind>) each.accesses(visit);
      },
      operation);
}

// The leases that the operation names, in any branch.
[[nodiscard]] std::vector<LeaseId> leases_of(const Operation& operation);

// Gives the puts and deletes of an operation that changed keys with this outcome, in their order.
void for_each_write(const Operation& operation, const Outcome& outcome, const AccessVisitor& visit);

// E.g. `put alice "555-0100"`. `show` and `items_max` are those of TextContext.
[[nodiscard]] std::string text_of(const Command& command,
                                  std::function<std::string(std::string_view)> show,
                                  std::size_t items_max = SIZE_MAX);
// The members of the command in JSON (docs/spec/export-format.md).
[[nodiscard]] Fields fields_of(const Command& command);

// --- results ------------------------------------------------------------------------------------

// The id of a new session, as the result of OpenSession holds it: 8 bytes, little-endian.
[[nodiscard]] SharedBytes encode_session_id(SessionId id);
// 0 if the bytes are not an id.
[[nodiscard]] SessionId decode_session_id(std::string_view bytes);

}  // namespace paxledger::kv
