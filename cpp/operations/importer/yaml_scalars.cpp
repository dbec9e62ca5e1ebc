#include "operations/importer/yaml_scalars.hpp"

#include <algorithm>
#include <charconv>

#include "operations/importer/source.hpp"

namespace paxledger::importer {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";

std::string json_of_hexadecimal(std::string_view digits) {
  std::uint64_t number = 0;
  const char* const last = digits.data() + digits.size();
  const auto [end, failure] = std::from_chars(digits.data(), last, number, 16);
  return failure == std::errc() && end == last ? std::to_string(number) : "";
}

// JSON allows no plus sign, and needs a digit on both sides of the point.
std::string json_of_decimal(std::string_view text) {
  TextCursor in{text};
  std::string json = in.skip("-") ? "-" : "";
  if (json.empty()) in.skip("+");
  const std::string_view whole = in.take_while(kDecimalDigits);
  const bool has_point = in.skip(".");
  const std::string_view fraction = in.take_while(kDecimalDigits);
  if (whole.empty() && fraction.empty()) return {};
  json += whole.empty() ? "0" : whole;
  if (has_point) json.append(".").append(fraction.empty() ? "0" : fraction);
  json += in.rest;
  return Json::accept(json) ? json : "";
}

}  // namespace

std::string json_of_scalar(std::string_view text) {
  if (text == "True" || text == "TRUE") return "true";
  if (text == "False" || text == "FALSE") return "false";
  return text.starts_with("0x") ? json_of_hexadecimal(text.substr(2)) : json_of_decimal(text);
}

bool may_have_type(std::string_view text) {
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  const std::string lower = lower_ascii(text);
  for (const char* const word : {"yes", "no", "on", "off", ".inf", ".nan"}) {
    if (lower == word) return true;
  }
  if (lower.find_first_of(kDecimalDigits) != 0) return false;
  if (lower.starts_with("0x") || lower.starts_with("0o") || lower.starts_with("0b"))
    return lower.find_first_not_of("0123456789abcdef_", 2) == std::string::npos;
  return lower.find_first_not_of("0123456789_.") == std::string::npos &&
         std::ranges::count(lower, '.') <= 1;
}

}  // namespace paxledger::importer
