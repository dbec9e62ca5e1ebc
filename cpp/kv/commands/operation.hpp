// What an operation says of itself. kv/commands/operations.hpp lists them all.
//
// Every operation has:
//   kSender          who may send it
//   kKinds           its numbers and names in the log
//   from(), layout() its encoding; kv/commands/command.cpp refuses bytes that do not come back the
//   same text(), fields() how it reads to people, and to programs
// One that runs in a session also has:
//   accesses()       the keys that it touches: for access checks, limits and histories
//   need()           the cluster version that it needs
//   run()            its effect
// It may have flaw(), which says what is wrong with its values, or is empty; or check(), on which
// all its other members rely.
//
// Operations do not own their bytes.
#pragma once

#include <array>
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
#include "kv/commands/layout.hpp"
#include "kv/transactions/transaction.hpp"
#include "kv/transactions/write_transaction.hpp"

namespace paxledger::kv {

// The highest cluster version that this program knows (docs/guide/upgrade.md).
inline constexpr Version kVersionMax{3};
inline constexpr std::size_t kFirstVersionValueBytesMax = std::size_t{1} << 20;
inline constexpr std::size_t kOwnerBytesMax = 64;

enum class Sender : std::uint8_t {
  opener,         // a client, without a session yet
  closer,         // the owner of a session, which need not be open
  writer,         // the owner of an open session
  administrator,  // the same with the role `admin`
  leader,         // no client
};

struct KindName {
  CommandKind kind;
  std::string_view name;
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
  // Of a put.
  LeaseId lease;
  bool has_ttl = false;

  [[nodiscard]] Keys keys() const { return {key, to}; }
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
  std::variant<std::uint64_t, bool, std::string_view, std::string, std::vector<std::uint32_t>,
               std::vector<std::uint64_t>, std::vector<std::vector<Field>>>
      value;
};
using Fields = std::vector<Field>;

template <class Kind>
concept RunsInSession = Kind::kSender == Sender::writer || Kind::kSender == Sender::administrator;

}  // namespace paxledger::kv
