#include "servers/node/service/prove_argument.hpp"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "base/try.hpp"
#include "core/kv/commands/command.hpp"

namespace paxledger::node {
namespace {

Error bad_prove_argument() {
  return {ErrorCode::bad_request,
          R"(prove: expected an object such as {"from": "61", "to": "", "known": 0, "at": 0})"};
}

Result<std::string> hexadecimal_bound(const nlohmann::ordered_json& value) {
  if (!value.is_string()) return bad_prove_argument();
  const auto& digits = value.get_ref<const std::string&>();
  if (digits.size() % 2 != 0 || digits.size() / 2 > kv::kKeyBytesMax + 1) {
    return bad_prove_argument();
  }
  std::string bytes;
  for (std::size_t at = 0; at < digits.size(); at += 2) {
    const char* const pair = digits.data() + at;
    std::uint8_t byte = 0;
    if (std::from_chars(pair, pair + 2, byte, 16).ptr != pair + 2) return bad_prove_argument();
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

}  // namespace

Result<ProveArgument> parse_prove_argument(std::string_view json) {
  // Copying a deeply nested value would overflow the stack.
  const auto nests = [](char each) { return each == '[' || each == '{'; };
  if (std::ranges::count_if(json, nests) != 1) return bad_prove_argument();
  auto request = json::parse<nlohmann::ordered_json>(json);
  if (!request.is_object()) return bad_prove_argument();
  ASSIGN_OR_RETURN(from, hexadecimal_bound(request["from"]));
  ASSIGN_OR_RETURN(to, hexadecimal_bound(request["to"]));
  kv::KeyRange range{std::move(from), std::move(to)};
  const bool has_heights =
      request["known"].is_number_unsigned() && request["at"].is_number_unsigned();
  if (range.is_empty() || !has_heights) return bad_prove_argument();
  engine::Prove prove{.range = std::move(range),
                      .known = Height(request["known"].get<std::uint64_t>()),
                      .at = Height(request["at"].get<std::uint64_t>()),
                      .is_unlogged = true,
                      .knows_runs = request["runs"] == true};
  const auto& local = request["local"];
  return ProveArgument{std::move(prove), local.is_boolean() && local.get<bool>()};
}

}  // namespace paxledger::node
