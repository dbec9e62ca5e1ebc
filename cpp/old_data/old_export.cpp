#include "old_data/old_export.hpp"

#include <fmt/format.h>

#include <charconv>
#include <ctime>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json/text.hpp"
#include "base/try.hpp"

namespace paxledger::old_data {
namespace {

// The texts of that release are part of its format, so none of this is shared with `cli`.
constexpr std::size_t kKeyBytesShown = 64;
constexpr std::size_t kValueBytesShown = 32;

std::string value_text(std::string_view value) {
  std::string text = fmt::format("\"{}\"", printable(value, kValueBytesShown));
  if (value.size() <= kValueBytesShown) return text;
  if (value.size() < 1024) return fmt::format("{} ({} B)", text, value.size());
  const double kib = static_cast<double>(value.size()) / 1024;
  return kib < 1024 ? fmt::format("{} ({:.1f} KiB)", text, kib) : text + " (1.0 MiB)";
}

std::string old_operation_text(std::string_view bytes) {
  const auto command = parse_old_command(bytes);
  if (!command) return fmt::format("no command ({} bytes)", bytes.size());
  const std::string key = printable(command->key, kKeyBytesShown);
  const std::uint64_t session = command->session.value();
  switch (command->kind) {
    case kv::CommandKind::open_session:
      return fmt::format("open session {:016x} for {} ms", session, command->argument);
    case kv::CommandKind::close_session:
      return fmt::format("close session {:016x}", session);
    case kv::CommandKind::put:
      return fmt::format("put {} {}", key, value_text(command->value));
    case kv::CommandKind::remove:
      return "del " + key;
    case kv::CommandKind::read:
      return "read " + key;
    default:
      return fmt::format("cas {} revision {} {}", key, command->argument,
                         value_text(command->value));
  }
}

std::string old_time_text(Timestamp time) {
  const auto seconds = static_cast<std::time_t>(time.microseconds() / 1'000'000);
  std::tm parts{};
  char text[32] = {};
  if (::gmtime_r(&seconds, &parts) != nullptr) {
    (void)std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &parts);
  }
  return fmt::format("{}.{:06}Z", text, time.microseconds() % 1'000'000);
}

// Ends at the first pair that is not hexadecimal.
std::string bytes_of_hex(const std::string& hex) {
  std::string bytes;
  for (std::size_t at = 0; at + 2 <= hex.size(); at += 2) {
    unsigned char byte = 0;
    const char* const end = hex.data() + at + 2;
    if (std::from_chars(hex.data() + at, end, byte, 16).ptr != end) break;
    bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

}  // namespace

Result<std::uint64_t> append_old_export_line(OldHead& head, std::string_view line) {
  auto json = json::parse<nlohmann::json>(line);
  if (!json.is_object() || !json["octets"].is_string()) {
    return Error{ErrorCode::damaged, "it is not one JSON object with `octets`"};
  }
  const SharedBytes bytes(bytes_of_hex(json["octets"].get_ref<const std::string&>()));
  ASSIGN_OR_RETURN(block, decode_old_block(bytes));
  nlohmann::json expected;
  expected["height"] = block.header.height.value();
  expected["time"] = old_time_text(block.header.proposal.timestamp);
  expected["hash"] = block.hash.hex();
  expected["previous"] = block.header.previous.hex();
  expected["nonce"] = block.header.nonce;
  expected["work_bits"] = block.header.work_bits;
  expected["octets"] = to_hex(bytes.view());
  auto& operations = expected["operations"];
  for (const auto command : commands_of(block)) operations.push_back(old_operation_text(command));
  if (operations.empty()) operations.push_back("no-op");
  if (json != expected) return Error{ErrorCode::damaged, "its members do not match `octets`"};
  RETURN_IF_ERROR(head.append(block));
  return bytes.size();
}

}  // namespace paxledger::old_data
