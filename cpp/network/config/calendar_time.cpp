#include "network/config/calendar_time.hpp"

#include <algorithm>
#include <array>
#include <clocale>
#include <ctime>
#include <optional>
#include <string>
#include <utility>

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "network/config/local_time.hpp"
#include "network/config/quantities.hpp"

namespace paxledger::config {
namespace {

namespace chrono = std::chrono;

// The formats of strptime() around the clock and the zone, for a text in lower case.
struct TimeLayout {
  const char* before_clock = "";
  const char* before_zone = "";
  const char* after_zone = "";
  std::optional<int> days_ago = std::nullopt;  // in place of a date
};

constexpr std::array<TimeLayout, 15> kTimeLayouts{{
    {"%Y-%m-%dt"},
    {"%Y-%m-%d"},
    {"%Y/%m/%d"},
    {"%b %d %Y"},
    {"%b %d, %Y"},
    {"%d %b %Y"},
    {"%a %Y-%m-%d"},         // journalctl -o short-full
    {"%a, %d %b %Y"},        // date -R
    {"%a %d %b %Y"},         // date, in several English locales
    {"%a %d %b", "", "%Y"},  // date, in Britain
    {"%a %b %d", "", "%Y"},  // date
    {"%a %b %d", "%Y"},      // git log
    {"yesterday", "", "", 1},
    {"today", "", "", 0},
    {"", "", "", 0},
}};

// Not BST, CST, IST or PST: each is the name of several zones.
constexpr std::array<std::pair<std::string_view, int>, 18> kZoneHours{{{"z", 0},
                                                                       {"utc", 0},
                                                                       {"gmt", 0},
                                                                       {"wet", 0},
                                                                       {"west", 1},
                                                                       {"cet", 1},
                                                                       {"cest", 2},
                                                                       {"eet", 2},
                                                                       {"eest", 3},
                                                                       {"jst", 9},
                                                                       {"kst", 9},
                                                                       {"aest", 10},
                                                                       {"aedt", 11},
                                                                       {"edt", -4},
                                                                       {"est", -5},
                                                                       {"mdt", -6},
                                                                       {"mst", -7},
                                                                       {"pdt", -7}}};

// The parts of a text that has one of the layouts.
struct WrittenTime {
  std::tm fields{};
  std::optional<int> days_ago;
  std::optional<unsigned> weekday;            // 0 for Sunday
  std::optional<chrono::microseconds> clock;  // since midnight
  std::optional<chrono::seconds> offset;
  std::string zone;
};

// Removes what the format matches. If it does not match, neither argument changes.
bool take_format(std::string_view& text, const char* format, std::tm& fields) {
  static const auto kEnglish = ::newlocale(LC_ALL_MASK, "C", nullptr);
  const std::string terminated(text);
  std::tm read = fields;
  const char* const end = ::strptime_l(terminated.c_str(), format, &read, kEnglish);
  if (end == nullptr) return false;
  text.remove_prefix(static_cast<std::size_t>(end - terminated.c_str()));
  fields = read;
  return true;
}

std::optional<chrono::microseconds> take_clock(std::string_view& text) {
  std::tm read{};
  const bool has_seconds = take_format(text, "%I:%M:%S %p", read) || take_format(text, "%T", read);
  if (!has_seconds && !take_format(text, "%I:%M %p", read) && !take_format(text, "%R", read))
    return std::nullopt;
  if (read.tm_sec > 59) return std::nullopt;
  const auto whole =
      chrono::hours(read.tm_hour) + chrono::minutes(read.tm_min) + chrono::seconds(read.tm_sec);
  return whole + (has_seconds ? take_fraction(text) : chrono::microseconds(0));
}

std::optional<WrittenTime> match_layout(std::string_view text, const TimeLayout& layout) {
  WrittenTime time;
  time.days_ago = layout.days_ago;
  const std::string_view date_format = layout.before_clock;
  if (!take_format(text, layout.before_clock, time.fields)) return std::nullopt;
  if (date_format.starts_with("%a")) time.weekday = static_cast<unsigned>(time.fields.tm_wday);
  const std::size_t left = text.size();
  time.clock = take_clock(text);
  if (!time.clock && (date_format.empty() || text.size() != left)) return std::nullopt;
  if (!take_format(text, layout.before_zone, time.fields)) return std::nullopt;
  // Without a clock, 2026-02-01-12:00 would be midnight in a zone.
  if (time.clock && take_format(text, "%z", time.fields))
    time.offset = chrono::seconds(time.fields.tm_gmtoff);
  text = trimmed(text);
  time.zone = text.substr(0, text.find_first_not_of("abcdefghijklmnopqrstuvwxyz"));
  text.remove_prefix(time.zone.size());
  if (!take_format(text, layout.after_zone, time.fields) || !text.empty()) return std::nullopt;
  // %Y also takes fewer than four digits, and would read 01/02/26 as a day of the year 1.
  if (!time.days_ago && time.fields.tm_year + 1900 < 1000) return std::nullopt;
  return time;
}

Error invalid_time(std::string reason) {
  return {ErrorCode::configuration, std::move(reason)};
}

// `today` is that of the time's zone.
Result<chrono::days> day_of(const WrittenTime& time, chrono::days today) {
  if (time.days_ago) return today - chrono::days(*time.days_ago);
  const chrono::year_month_day date =
      chrono::year(time.fields.tm_year + 1900) / (time.fields.tm_mon + 1) / time.fields.tm_mday;
  if (!date.ok()) return invalid_time("there is no such day");
  if (time.weekday && *time.weekday != chrono::weekday(date).c_encoding())
    return invalid_time("that date is another day of the week");
  return chrono::sys_days(date).time_since_epoch();
}

// Returns the offset from UTC, which is 0 without a zone.
Result<chrono::seconds> offset_of(const WrittenTime& time, chrono::days day) {
  if (time.offset && chrono::abs(*time.offset) >= chrono::days(1))
    return invalid_time("the offset is out of range");
  if (time.zone.empty()) return time.offset.value_or(chrono::seconds(0));
  std::optional<chrono::seconds> named = local_zone_offset(time.zone, day);
  for (const auto& [name, hours] : kZoneHours) {
    if (!named && name == time.zone) named = chrono::hours(hours);
  }
  if (!named || time.offset.value_or(*named) != *named) {
    return invalid_time('"' + time.zone +
                        "\" is unknown or ambiguous; write the zone as an offset such as +01:00");
  }
  return *named;
}

// Returns a text such as "-05:00".
std::string offset_text(chrono::minutes offset) {
  const chrono::hh_mm_ss parts(offset);
  const auto two_digits = [](auto part) { return std::to_string(100 + part.count()).substr(1); };
  return (parts.is_negative() ? "-" : "+") + two_digits(parts.hours()) + ":" +
         two_digits(parts.minutes());
}

Error missing_zone(std::string_view text, bool has_clock, chrono::seconds shown) {
  // An offset needs a clock before it.
  const std::string time = printable(text) + (has_clock ? "" : " 00:00");
  const std::string local = time + " " + offset_text(offset_of_local_clock(shown));
  return invalid_time("it has no zone, and this machine is not on UTC. Write \"" + local +
                      "\" for local time, or \"" + time + " UTC\"");
}

}  // namespace

chrono::microseconds take_fraction(std::string_view& text) {
  if (!text.starts_with('.') && !text.starts_with(',')) return chrono::microseconds(999'999);
  text.remove_prefix(1);
  std::string digits(text.substr(0, text.find_first_not_of("0123456789")));
  text.remove_prefix(digits.size());
  digits.resize(6, '0');
  return chrono::microseconds(parse_decimal<unsigned>(digits).value_or(0));
}

Result<chrono::microseconds> parse_calendar_time(std::string_view text, chrono::microseconds now) {
  const std::string lower = lower_ascii(text);
  for (const TimeLayout& layout : kTimeLayouts) {
    const auto time = match_layout(lower, layout);
    if (!time) continue;
    ASSIGN_OR_RETURN(utc_day, day_of(*time, chrono::floor<chrono::days>(now)));
    ASSIGN_OR_RETURN(offset, offset_of(*time, utc_day));
    ASSIGN_OR_RETURN(day, day_of(*time, chrono::floor<chrono::days>(now + offset)));
    const chrono::microseconds since_1970 =
        day + time->clock.value_or(chrono::microseconds(0)) - offset;
    const auto second = chrono::floor<chrono::seconds>(since_1970);
    if (!time->offset && time->zone.empty() && !is_local_zone_utc(second))
      return missing_zone(text, time->clock.has_value(), second);
    return since_1970;
  }
  return invalid_time(
      "it has another form, or a number is out of range; write a date with the year first, and "
      "Unix time with @");
}

}  // namespace paxledger::config
