#include "network/config/quantities.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <span>
#include <utility>

#include "base/bytes.hpp"
#include "base/text.hpp"

namespace paxledger::config {
namespace {

struct Unit {
  std::string_view name;
  std::uint64_t factor;
};

constexpr std::array kDurationUnits{
    Unit{"us", 1'000},
    Unit{"ms", 1'000'000},
    Unit{"s", 1'000'000'000},
    Unit{"min", 60'000'000'000},
    Unit{"h", 3'600'000'000'000},
    Unit{"d", 86'400'000'000'000},
    Unit{"w", 604'800'000'000'000},
};
constexpr std::array kSizeUnits{
    Unit{"B", 1},
    Unit{"KiB", 1ull << 10},
    Unit{"MiB", 1ull << 20},
    Unit{"GiB", 1ull << 30},
    Unit{"kB", 1'000},
    Unit{"MB", 1'000'000},
    Unit{"GB", 1'000'000'000},
    Unit{"TB", 1'000'000'000'000},
    Unit{"TiB", 1ull << 40},
};

// How people also spell units, in lower case.
constexpr std::array<std::pair<std::string_view, std::string_view>, 28> kSpellings{{
    {"µs", "us"},           {"μs", "us"},      {"msec", "ms"},     {"sec", "s"},
    {"secs", "s"},          {"second", "s"},   {"seconds", "s"},   {"m", "min"},
    {"mins", "min"},        {"minute", "min"}, {"minutes", "min"}, {"hr", "h"},
    {"hrs", "h"},           {"hour", "h"},     {"hours", "h"},     {"day", "d"},
    {"days", "d"},          {"byte", "b"},     {"bytes", "b"},     {"ki", "kib"},
    {"mi", "mib"},          {"gi", "gib"},     {"ti", "tib"},      {"millisecond", "ms"},
    {"milliseconds", "ms"}, {"usec", "us"},    {"week", "w"},      {"weeks", "w"},
}};

// Null if there is none. M is not a minute: it can mean a month, or megabytes.
const Unit* find_unit(std::string_view typed, std::span<const Unit> units) {
  std::string name = lower_ascii(typed);
  for (const auto& [spelling, usual] : kSpellings) {
    if (name == spelling && typed != "M") name = usual;
  }
  const auto unit =
      std::ranges::find(units, name, [](const Unit& each) { return lower_ascii(each.name); });
  return unit == units.end() ? nullptr : &*unit;
}

Error invalid_quantity(std::string reason) {
  return {ErrorCode::configuration, std::move(reason)};
}

Error unknown_unit(const std::string& number, std::string_view name, bool is_size) {
  if (name.empty()) return invalid_quantity("the unit is missing");
  const std::size_t prefix = std::string_view("kmgt").find(lower_ascii(name));
  if (!is_size || name.size() > 1 || prefix == std::string_view::npos) {
    return invalid_quantity("the unit \"" + printable(name) + "\" is unknown");
  }
  const std::string start = number + std::string_view("KMGT")[prefix];
  return invalid_quantity("the unit is ambiguous: write " + start + "B or " + start + "iB");
}

// Removes and returns the beginning of `text`, up to a position that may be beyond its end.
std::string_view take(std::string_view& text, std::size_t end) {
  const std::string_view taken = text.substr(0, end);
  text.remove_prefix(taken.size());
  return taken;
}

// In base units, rounded to the nearest. Errors: configuration, with the reason alone.
Result<std::uint64_t> parse(std::string_view text, std::span<const Unit> units, bool is_size) {
  if (text.find(',') != std::string_view::npos) {
    return invalid_quantity("a number has no comma; write decimals with a point");
  }
  std::string_view rest = trimmed(text);
  if (rest == "0") return std::uint64_t{0};
  double sum = 0;
  std::uint64_t previous_factor = UINT64_MAX;
  do {
    std::string number(take(rest, rest.find_first_not_of("0123456789._")));
    std::erase(number, '_');
    double value = 0;
    const char* const last = number.data() + number.size();
    const auto [end, failure] =
        std::from_chars(number.data(), last, value, std::chars_format::fixed);
    if (failure != std::errc() || end != last || number.ends_with('.')) {
      return invalid_quantity(rest.starts_with('-') ? "it is negative" : "it is not a number");
    }
    const std::string_view name = trimmed(take(rest, rest.find_first_of("0123456789")));
    const Unit* const unit = find_unit(name.empty() && is_size ? "B" : name, units);
    if (unit == nullptr) return unknown_unit(number, name, is_size);
    // Only durations have parts, as in 1h30min.
    if (unit->factor >= previous_factor) return invalid_quantity("it has more than one number");
    previous_factor = is_size ? 0 : unit->factor;
    sum += std::round(value * static_cast<double>(unit->factor));
  } while (!rest.empty());
  if (sum > 9e18) return invalid_quantity("it is too large");
  return static_cast<std::uint64_t>(sum);
}

std::string format(std::uint64_t value, std::span<const Unit> units) {
  for (auto unit = units.rbegin(); unit != units.rend(); ++unit) {
    if (value != 0 && value % unit->factor == 0) {
      return std::to_string(value / unit->factor) + std::string(unit->name);
    }
  }
  return {};
}

Error refusal(std::string_view text, const Error& reason, std::string_view expected) {
  return invalid_quantity("found \"" + printable(text) + "\"" + std::string(expected) + " (" +
                          reason.message + ")");
}

}  // namespace

Result<Duration> parse_duration(std::string_view text, std::string_view expected) {
  const auto nanoseconds = parse(text, kDurationUnits, false);
  if (nanoseconds) return Duration(static_cast<Duration::rep>(*nanoseconds));
  return refusal(text, nanoseconds.error(), expected);
}

Result<Duration> parse_duration_or_seconds(std::string_view text) {
  const std::string number(trimmed(text));
  const bool is_bare =
      !number.empty() && number.find_first_not_of("0123456789._") == std::string::npos;
  return is_bare ? parse_duration(number + "s") : parse_duration(text);
}

Result<std::uint64_t> parse_size(std::string_view text, std::string_view expected) {
  auto bytes = parse(text, kSizeUnits, true);
  if (bytes) return bytes;
  return refusal(text, bytes.error(), expected);
}

std::string format_duration(Duration duration) {
  const auto nanoseconds = static_cast<std::uint64_t>(duration.count());
  // Without weeks, since people write "7d".
  const std::string text = format(nanoseconds, std::span(kDurationUnits).first(6));
  return text.empty() ? std::to_string(nanoseconds / 1'000) + "us" : text;
}

std::string format_size(std::uint64_t bytes) {
  const std::string text = format(bytes, std::span(kSizeUnits).first(4));
  return text.empty() ? "0B" : text;
}

}  // namespace paxledger::config
