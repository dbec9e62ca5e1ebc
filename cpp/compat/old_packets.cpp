#include "compat/old_packets.hpp"

#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "base/try.hpp"
#include "compat/old_block.hpp"
#include "compat/old_names.hpp"
#include "core/kv/user.hpp"
#include "network/wire/client/client_codec.hpp"
#include "network/wire/client/client_kinds.hpp"

namespace paxledger::compat {
namespace {

// In msgpack, a small number is one byte, and so is the header of a short array.
constexpr char kOldVersion = 1;
constexpr char kCurrentVersion = 2;
static_assert(kCurrentVersion == wire::kClientProtocolVersion, "translate the new version, too");
constexpr std::size_t kShortArray = 0x90;
constexpr std::size_t kShortArrayItemsMax = 15;

// Copies the next request, and gives a scan an `at` of 0. Returns whether it is msgpack.
bool import_request(wire::Unpacker& in, std::string_view packet, std::string& out) {
  const std::size_t start = in.offset();
  const std::size_t items = in.array(kShortArrayItemsMax - 1);
  const std::size_t first_item = in.offset();
  const bool is_scan =
      items > 0 && in.number() == static_cast<std::uint64_t>(wire::RequestKind::scan);
  in.rewind(start);
  in.skip();
  if (in.failed()) return false;
  if (is_scan) {
    out += static_cast<char>(kShortArray + items + 1);
    out += packet.substr(first_item, in.offset() - first_item);
    out += '\0';
  } else {
    out += packet.substr(start, in.offset() - start);
  }
  return true;
}

// Precondition: parse_old_command() refused these bytes.
Error flaw_of_old_command(std::string_view bytes) {
  if (!bytes.starts_with(kOldVersion)) {
    return {ErrorCode::bad_request, "command: a packet of protocol 1 needs commands of version 1"};
  }
  std::string current(bytes);
  current.front() = kCurrentVersion;
  const auto layout = kv::read_layout(current);
  if (layout && layout->value.size() > kv::kFirstVersionValueBytesMax) {
    return {ErrorCode::too_large,
            "value of " + std::to_string(layout->value.size()) + " bytes; protocol 1 allows 1 MiB"};
  }
  RETURN_IF_ERROR(kv::parse_command(current));
  return {ErrorCode::bad_request, "command: protocol 1 lacks this kind, or one of its fields"};
}

}  // namespace

std::optional<SharedBytes> import_old_packet(const SharedBytes& packet) {
  wire::Unpacker in(packet);
  in.array();
  std::string out(packet.view().substr(0, in.offset()));
  if (in.number() != kOldVersion) return std::nullopt;
  out += kCurrentVersion;
  std::size_t copied = in.offset();
  in.number();  // the cluster
  std::size_t count = in.array(wire::kClientPacketItemsMax);
  if (!in.failed()) {
    out += packet.view().substr(copied, in.offset() - copied);
    copied = in.offset();
    for (; count > 0 && import_request(in, packet.view(), out); --count) copied = in.offset();
  }
  out += packet.view().substr(copied);
  return SharedBytes(std::move(out));
}

std::string export_old_packet(std::string packet) {
  packet[1] = kOldVersion;  // behind the header of the array
  return packet;
}

Result<kv::Layout> read_old_command(std::string_view bytes) {
  const auto command = parse_old_command(bytes);
  if (!command) return flaw_of_old_command(bytes);
  // System keys were once ordinary. Now a write to one could change the nodes, or a session's id.
  if (kv::is_system_key(command->key)) {
    return Error{ErrorCode::bad_request,
                 "command: keys that begin with \\xffpaxledger/ are reserved; use another key"};
  }
  return *command;
}

std::string old_status(std::string_view json, std::uint64_t hidden_keys) {
  auto status = json::parse_or_throw<nlohmann::ordered_json>(with_old_status_fields(json));
  const auto ballot = status["ballot"].get<std::string>();
  status["ballot"] = ballot.substr(ballot.find('.') + 1);
  const auto keys = status["keys"].get<std::uint64_t>();
  status["keys"] = keys - std::min(keys, hidden_keys);
  return json::to_text(status);
}

}  // namespace paxledger::compat
