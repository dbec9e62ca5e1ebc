// What an operation says of itself. core/kv/commands/operations.hpp lists them all.
//
// Every operation has:
//   kTraits           its number and name in the log, and who may send it
//   from(), layout()  its encoding; parse_command() refuses bytes that do not come back the same
//   text(), fields()  how it reads to people, and to programs
// One that runs in a session also has:
//   accesses()        the keys that it touches: for access checks, limits and histories
//   run()             its effect
// It may have:
//   need()            the cluster version that it needs
//   validate()        what is wrong with its values; or check(), on which all other members rely
//   leases(), cost()  the leases that it names, and what it takes, apart from its accesses
//   note(), writes()  what its outcome keeps of its result and changes, and the writes that ran
//
// Operations do not own their bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/kv/commands/layout.hpp"
#include "core/kv/commands/outcome.hpp"
#include "core/kv/transactions/transaction.hpp"
#include "core/kv/transactions/write_transaction.hpp"

namespace paxledger::kv {

// The highest cluster version that this program knows (docs/guide/upgrade.md).
inline constexpr Version kVersionMax{6};
inline constexpr std::size_t kFirstVersionValueBytesMax = std::size_t{1} << 20;
inline constexpr std::size_t kOwnerBytesMax = 64;
inline constexpr Revision kRaisedRevisionMax{std::uint64_t{1} << 56};

enum class Sender : std::uint8_t {
  opener,         // a client, without a session yet
  closer,         // the owner of a session, which need not be open
  writer,         // the owner of an open session
  administrator,  // the same with the role `admin`
  leader,         // no client
};

struct Traits {
  CommandKind kind;
  std::string_view name;
  Sender sender = Sender::writer;
  bool may_only_read = false;  // it has no effect beyond its accesses, which may all be reads
  bool expires = false;        // the keys that it deletes have expired
  bool helps_to_free = false;  // so it may exceed the data limit a little
  // Whether lists of what clients did leave it out.
  bool is_housekeeping = sender != Sender::writer && sender != Sender::administrator && !expires;
};

struct KeyAccess {
  enum class Kind : std::uint8_t { read, put, remove };
  Kind kind = Kind::read;
  std::string_view key;
  std::string_view value;
  std::optional<Revision> if_revision;
  bool receipt = false;
  std::optional<std::string_view> to;  // of a range that begins at `key`
  std::uint32_t reads_max = 0;         // entries that it may copy or compare
  // Only a put has the next two fields.
  LeaseId lease;
  bool has_ttl = false;
  // The value is computed from the state. The key keeps its lease, and `value` is the longest that
  // it may get.
  bool is_computed = false;

  [[nodiscard]] Keys keys() const { return {key, to}; }
};
using AccessVisitor = std::function<void(const KeyAccess&)>;

struct Cost {
  std::uint64_t bytes = 0;  // by which the data grows at most
  std::uint64_t steps = 0;  // through the tree
};

// Below `version`, `feature` is refused with `code`.
struct Need {
  Version version = kFirstVersion;
  std::string_view feature;
  ErrorCode code = ErrorCode::bad_request;
};

// What text() needs beside the operation.
struct TextContext {
  SessionId session;
  std::function<std::string(std::string_view)> show;  // makes a key or a value printable
  std::size_t items_max = SIZE_MAX;                   // of a list; further ones are only counted
};

// A member of the operation in JSON. A string_view has any bytes, a string is text.
struct Field {
  template <class Value>
  Field(std::string_view its_name, Value its_value) : name(its_name), value(std::move(its_value)) {}

  std::string_view name;
  std::variant<std::uint64_t, std::int64_t, bool, std::string_view, std::string,
               std::vector<std::uint32_t>, std::vector<std::uint64_t>,
               std::vector<std::vector<Field>>>
      value;
};
using Fields = std::vector<Field>;

template <class Kind>
concept RunsInSession =
    Kind::kTraits.sender == Sender::writer || Kind::kTraits.sender == Sender::administrator;

}  // namespace paxledger::kv
