#include "tools/console/command_fields.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <stdexcept>
#include <utility>

#include "base/json/numbers.hpp"
#include "core/kv/transactions/transaction.hpp"

namespace paxledger::console {
namespace {

NodeId to_node(const Json& value) {
  const auto id = json::to_unsigned<std::uint32_t>(value);
  if (!id) throw std::invalid_argument("unknown node");
  return NodeId(*id);
}

}  // namespace

const Json& field_of(const Json& command, const char* name) {
  const auto found = command.find(name);
  if (found == command.end()) {
    throw std::invalid_argument(fmt::format("invalid command: {} is missing", name));
  }
  return *found;
}

std::string bytes_of(const Json& command, const char* name) {
  const std::string hex = command.value(name, "");
  std::string bytes;
  for (std::size_t i = 0; i < hex.size(); i += 2) {
    unsigned byte = 0;
    const char* const end = hex.data() + std::min(i + 2, hex.size());
    if (hex.size() % 2 != 0 || std::from_chars(hex.data() + i, end, byte, 16).ptr != end) {
      throw std::invalid_argument(fmt::format("{} is not hexadecimal", name));
    }
    bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

// A negative integer wraps around, so a limit of -1 is the largest.
std::uint64_t number_of(const Json& command, const char* name) {
  const Json& value = field_of(command, name);
  if (!value.is_number_integer() && !json::to_unsigned<std::uint64_t>(value)) {
    throw std::invalid_argument(fmt::format("invalid {}: must be from 0 to 2^64 - 1", name));
  }
  return value.get<std::uint64_t>();
}

std::optional<std::uint64_t> number_in(const Json& command, const char* name) {
  if (!command.contains(name)) return std::nullopt;
  return number_of(command, name);
}

std::optional<Revision> revision_in(const Json& command, const char* name) {
  if (!command.contains(name)) return std::nullopt;
  return Revision(number_of(command, name));
}

NodeId node_of(const Json& command) {
  return to_node(field_of(command, "node"));
}

std::vector<local_cluster::LinkFaultSetting> link_faults_of(const Json& command) {
  const Json& fault = field_of(command, "fault");
  std::vector<local_cluster::LinkFaultSetting> settings;
  for (const Json& link : field_of(command, "links").get_ref<const Json::array_t&>()) {
    settings.push_back({to_node(link.at(0)), to_node(link.at(1)), fault.value("block", false),
                        fault.value("drop", 0.0), fault.value("delay_ms", 0.0),
                        fault.value("jitter_ms", 0.0), fault.value("duplicate", 0.0),
                        fault.value("reorder", 0.0), fault.value("drop_large", 0.0),
                        number_in(fault, "above_bytes").value_or(0)});
  }
  return settings;
}

CommandWrites writes_of(const Json& command) {
  kv::TransactionWriter writer;
  std::vector<client::RangeDeletion> deletions;
  for (const Json& write : field_of(command, "writes")) {
    const std::string key = bytes_of(write, write.contains("prefix") ? "prefix" : "key");
    const auto range = kv::KeyRange::of_prefix(key);
    const bool is_all = key.empty() && write.value("all", false);
    if (write.contains("prefix") && !write.contains("value") && !is_all) {
      const auto bounded = client::check_deletion_is_bounded(range, key, R"(add "all": true)");
      if (!bounded) throw std::invalid_argument(bounded.error().message);
      if (!write.value("topics_and_locks", false)) {
        deletions.push_back({range, R"(add "topics_and_locks": true)"});
      }
    }
    if (write.contains("revision"))
      writer.when({.keys = {key}, .number = number_of(write, "revision")});
    if (write.contains("value")) {
      writer.then({kv::Step::Kind::put, {key}, bytes_of(write, "value")});
    } else {
      writer.then(
          {kv::Step::Kind::remove, write.contains("prefix") ? kv::Keys::of(range) : kv::Keys{key}});
    }
  }
  return {writer.encode(), std::move(deletions)};
}

KeyListQuery key_list_query(const Json& command) {
  const std::string after = bytes_of(command, "after");
  return {bytes_of(command, "prefix"),
          after.empty() ? bytes_of(command, "from") : after + '\0',
          number_in(command, "limit").value_or(20),
          revision_in(command),
          command.value("count", false),
          command.value("fold", false)};
}

client::UndoQuery undo_query(const Json& command) {
  client::UndoQuery query{.since = kv::Moment{Revision(number_of(command, "since")), {}},
                          .until = {revision_in(command, "until"), {}}};
  query.prefix = bytes_of(command, "prefix");
  query.takes_all_keys = command.value("all", false);
  query.allows_partial = command.value("allow_partial", false);
  query.takes_objects = command.value("as_plain_keys", false);
  return query;
}

PlanQuery plan_query(const Json& command) {
  const std::string verb = command.value("kubernetes", "undo");
  if (verb != "undo" && verb != "undelete") {
    throw std::invalid_argument("kubernetes must be undo or undelete");
  }
  PlanQuery query;
  query.prefix = bytes_of(command, "prefix");
  query.since = Revision(number_of(command, "since"));
  query.until = revision_in(command, "until");
  if (std::string user = bytes_of(command, "user"); !user.empty()) query.user = std::move(user);
  query.only_undeletes = verb == "undelete";
  query.namespace_name = bytes_of(command, "namespace");
  query.kind = bytes_of(command, "kind");
  return query;
}

std::vector<std::size_t> rows_in(const Json& command) {
  const Json& rows = field_of(command, "rows");
  if (!std::all_of(rows.begin(), rows.end(), std::mem_fn(&Json::is_number_unsigned))) {
    throw std::invalid_argument("rows must be a list of row numbers");
  }
  return rows.get<std::vector<std::size_t>>();
}

}  // namespace paxledger::console
