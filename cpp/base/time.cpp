#include "base/time.hpp"

#include <algorithm>

namespace paxledger {
namespace {

std::string zero_padded(std::int64_t number, std::size_t digits) {
  const std::string text = std::to_string(number);
  return std::string(digits - text.size(), '0') + text;
}

}  // namespace

std::string to_utc_text(Timestamp time) {
  constexpr std::uint64_t kEndOfYear9999 = 253'402'300'799'999'999;
  const std::chrono::microseconds since_1970(std::min(time.microseconds(), kEndOfYear9999));
  const auto days = std::chrono::floor<std::chrono::days>(since_1970);
  const std::chrono::year_month_day date{std::chrono::sys_days(days)};
  const std::chrono::hh_mm_ss clock(since_1970 - days);

  std::string text = zero_padded(static_cast<int>(date.year()), 4);
  text += '-' + zero_padded(static_cast<unsigned>(date.month()), 2);
  text += '-' + zero_padded(static_cast<unsigned>(date.day()), 2);
  text += 'T' + zero_padded(clock.hours().count(), 2);
  text += ':' + zero_padded(clock.minutes().count(), 2);
  text += ':' + zero_padded(clock.seconds().count(), 2);
  text += '.' + zero_padded(clock.subseconds().count(), 6);
  return text + 'Z';
}

}  // namespace paxledger
