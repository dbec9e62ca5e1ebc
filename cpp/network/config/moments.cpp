#include "network/config/moments.hpp"

#include <algorithm>
#include <string>

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "network/config/calendar_time.hpp"
#include "network/config/quantities.hpp"

namespace paxledger::config {
namespace {

namespace chrono = std::chrono;

Result<chrono::microseconds> unix_time(std::string_view text) {
  const std::string_view digits = text.substr(0, text.find_first_of(".,"));
  text.remove_prefix(digits.size());
  const auto seconds = parse_decimal<std::uint64_t>(digits);
  const chrono::microseconds fraction = take_fraction(text);
  if (!seconds || digits.size() > 11 || !text.empty())
    return Error{ErrorCode::configuration, "@ takes seconds since 1970, not milliseconds"};
  return chrono::seconds(static_cast<std::int64_t>(*seconds)) + fraction;
}

Result<chrono::microseconds> time_since_1970(std::string_view text, chrono::microseconds now) {
  const std::string lower = lower_ascii(text);
  if (lower == "now") return now;
  if (text.starts_with('@')) return unix_time(text.substr(1));
  if (text.starts_with('-')) {
    text.remove_prefix(1);
  } else if (lower.ends_with("ago")) {
    text.remove_suffix(3);
  } else if (!is_bare_duration(text)) {
    return parse_calendar_time(text, now);
  }
  ASSIGN_OR_RETURN(age, parse_duration(trimmed(text), " as its duration"));
  return now - chrono::floor<chrono::microseconds>(age);
}

}  // namespace

bool is_bare_duration(std::string_view text) {
  return trimmed(text) != "0" && parse_duration(text).ok();
}

Result<Timestamp> parse_time(std::string_view text, chrono::system_clock::time_point now) {
  const auto time =
      time_since_1970(trimmed(text), chrono::floor<chrono::microseconds>(now.time_since_epoch()));
  if (time) return Timestamp(static_cast<std::uint64_t>(std::max<std::int64_t>(time->count(), 0)));
  return Error{ErrorCode::configuration,
               "found \"" + printable(text) +
                   R"(", expected a time such as "2026-02-01 12:00Z", "10m ago" or @1770000000: )" +
                   time.error().message};
}

Result<kv::Moment> parse_moment(std::string_view text) {
  if (const auto number = parse_decimal<std::uint64_t>(trimmed(text)))
    return kv::Moment{Revision(*number), {}};
  ASSIGN_OR_RETURN(time, parse_time(text));
  return kv::Moment{{}, time};
}

}  // namespace paxledger::config
