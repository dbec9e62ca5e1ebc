#include "network/config/moments.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <string>

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "network/config/local_time.hpp"
#include "network/config/quantities.hpp"

namespace paxledger::config {
namespace {

namespace chrono = std::chrono;

constexpr chrono::microseconds kRestOfSecond(999'999);
constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::array<std::string_view, 12> kMonths{"january",   "february", "march",    "april",
                                                   "may",       "june",     "july",     "august",
                                                   "september", "october",  "november", "december"};
constexpr std::array<std::string_view, 7> kWeekdays{"monday", "tuesday",  "wednesday", "thursday",
                                                    "friday", "saturday", "sunday"};

struct Zone {
  std::string_view name;
  int hours;
};
// Not BST, CST or IST: each is the name of several widely used zones. Those count only where
// they name the local zone.
constexpr std::array<Zone, 19> kZones{{{"z", 0},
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
                                       {"pdt", -7},
                                       {"pst", -8}}};

// The place, from 1, of the name that `word` spells or abbreviates; 0 if there is none.
unsigned place_of_name(std::string_view word, std::span<const std::string_view> names) {
  for (unsigned i = 0; i < names.size() && word.size() >= 3; ++i) {
    if (names[i].starts_with(word)) return i + 1;
  }
  return 0;
}

// Reads the parts of a time in any order, because tools agree on no order. Each may appear once.
class TimeReader {
 public:
  // Precondition: `text` is trimmed and in lower case.
  TimeReader(std::string_view text, chrono::microseconds now) : rest_(text), now_(now) {}

  // Since 1970. Errors: configuration, with the reason alone.
  Result<chrono::microseconds> read() {
    if (rest_ == "now") return now_;
    const auto time = skip("@") ? unix_time() : calendar_time();
    if (!problem_.empty()) return Error{ErrorCode::configuration, problem_};
    return time;
  }

  // Tells after read() whether the zone has two meanings on this machine.
  [[nodiscard]] bool is_contradicted() const { return is_contradicted_; }
  // Tell after read() which parts the text has. A calendar time without a zone was read as UTC.
  [[nodiscard]] bool lacks_zone() const { return is_calendar_time_ && !zone_ && !offset_; }
  [[nodiscard]] bool has_clock() const { return clock_.has_value(); }

 private:
  void require(bool holds, std::string_view problem) {
    if (!holds && problem_.empty()) problem_ = problem;
  }
  template <class Part>
  void set(std::optional<Part>& part, Part value) {
    require(!part, "a part is given twice");
    part = value;
  }
  bool skip(std::string_view any) {
    const bool is_next = rest_.find_first_of(any) == 0;
    if (is_next) rest_.remove_prefix(1);
    return is_next;
  }
  std::string_view take(std::string_view any, std::size_t most = SIZE_MAX) {
    const std::string_view taken = rest_.substr(0, std::min(most, rest_.find_first_not_of(any)));
    rest_.remove_prefix(taken.size());
    return taken;
  }
  unsigned number(std::size_t digits_min, std::size_t digits_max, unsigned most) {
    const std::string_view digits = take(kDecimalDigits, digits_max);
    const unsigned value = parse_decimal<unsigned>(digits).value_or(0);
    require(digits.size() >= digits_min, "a digit is missing");
    require(value <= most, std::string(digits) + " is out of range");
    return value;
  }

  chrono::microseconds fraction() {
    if (rest_.starts_with(", ") || !skip(".,")) return kRestOfSecond;
    std::string digits(take(kDecimalDigits));
    digits.resize(6, '0');
    return chrono::microseconds(*parse_decimal<unsigned>(digits));
  }

  chrono::microseconds unix_time() {
    const auto seconds = parse_decimal<std::int64_t>(take(kDecimalDigits, 11));
    const auto time = chrono::seconds(seconds.value_or(0)) + fraction();
    require(seconds && rest_.empty(), "@ takes seconds since 1970, not milliseconds");
    return time;
  }

  chrono::microseconds calendar_time() {
    is_calendar_time_ = true;
    while (problem_.empty() && !rest_.empty()) {
      read_part();
      take(" \t,");
    }
    const chrono::minutes offset = utc_offset();
    return date(offset) + clock_.value_or(chrono::microseconds(0)) - offset;
  }

  chrono::minutes utc_offset() {
    if (!zone_) return offset_.value_or(chrono::minutes(0));
    const auto* const known = std::ranges::find(kZones, *zone_, &Zone::name);
    if (known != kZones.end() && offset_) return *offset_;
    const auto local = local_zone_offset(*zone_, date(chrono::minutes(0)));
    const std::string name = "\"" + std::string(*zone_) + "\"";
    const std::string advice = "; write a zone as an offset such as +01:00";
    if (known == kZones.end()) {
      require(local.has_value(), name + " is unknown or ambiguous" + advice);
      return offset_.value_or(local.value_or(chrono::minutes(0)));
    }
    const chrono::hours usual(known->hours);
    is_contradicted_ = local && *local != usual;
    require(!is_contradicted_,
            name + " is ambiguous: the zone of this machine has that name too" + advice);
    return usual;
  }

  chrono::days date(chrono::minutes offset) {
    if (!year_ && !month_ && !day_) {
      require(!weekday_ && (clock_ || days_ago_), "the date is missing");
      return chrono::floor<chrono::days>(now_ + offset) - chrono::days(days_ago_.value_or(0));
    }
    require(year_ && month_ && day_ && !days_ago_, "a date needs a year, a month and a day");
    const chrono::year_month_day named{chrono::year(static_cast<int>(year_.value_or(0))),
                                       chrono::month(month_.value_or(1)),
                                       chrono::day(day_.value_or(1))};
    require(named.ok(), "there is no such day");
    require(!weekday_ || weekday_ == chrono::weekday(named).iso_encoding(),
            "that date is another day of the week");
    return chrono::sys_days(named).time_since_epoch();
  }

  void read_part() {
    const std::size_t digits = std::min(rest_.find_first_not_of(kDecimalDigits), rest_.size());
    const std::string_view after = rest_.substr(digits);
    if (digits == 0) return clock_ && rest_.find_first_of("+-") == 0 ? read_offset() : read_word();
    if (after.starts_with(':')) return read_clock();
    if (after.find_first_of("-/.") == 0) {
      require(digits == 4, "the order of day and month is ambiguous; write the year first");
      return read_date(after.substr(0, 1));
    }
    require(digits <= 2 || digits == 4, "write a date with hyphens, and Unix time with @");
    set(digits == 4 ? year_ : day_, number(1, 4, 9999));
  }

  void read_date(std::string_view separator) {
    set(year_, number(4, 4, 9999));
    skip(separator);
    set(month_, number(1, 2, 12));
    require(skip(separator), "the day is missing");
    set(day_, number(1, 2, 31));
    if (skip("t")) read_clock();
  }

  void read_clock() {
    chrono::hours hour(number(1, 2, 23));
    require(skip(":"), "the minutes are missing");
    chrono::microseconds within_hour = chrono::minutes(number(2, 2, 59));
    if (skip(":")) {
      within_hour += chrono::seconds(number(2, 2, 59));
      within_hour += fraction();
    }
    take(" ");
    if (rest_.starts_with("am") || rest_.starts_with("pm")) {
      require(hour.count() >= 1 && hour.count() <= 12, "AM and PM need an hour from 1 to 12");
      hour = chrono::make24(hour, take("apm", 2) == "pm");
    }
    set(clock_, hour + within_hour);
  }

  void read_offset() {
    const int sign = take("+-", 1) == "-" ? -1 : 1;
    chrono::minutes offset = chrono::hours(number(1, 2, 23));
    if (skip(":") || rest_.find_first_of(kDecimalDigits) == 0)
      offset += chrono::minutes(number(2, 2, 59));
    set(offset_, sign * offset);
  }

  void read_word() {
    const std::string_view word = take("abcdefghijklmnopqrstuvwxyz");
    if (word.empty()) return require(false, "\"" + printable(rest_) + "\" is unexpected");
    if (const unsigned month = place_of_name(word, kMonths)) return set(month_, month);
    if (const unsigned weekday = place_of_name(word, kWeekdays)) return set(weekday_, weekday);
    if (word == "today" || word == "yesterday") return set(days_ago_, word == "today" ? 0 : 1);
    const bool is_known = std::ranges::count(kZones, word, &Zone::name) > 0;
    // Go ends a time with the offset and the name of its zone: +0530 IST.
    if (!is_known && offset_ && rest_.empty() && word.size() <= 4 && word.ends_with('t')) return;
    require(is_known || clock_, "\"" + std::string(word) + "\" is unknown or ambiguous");
    set(zone_, word);
  }

  std::string_view rest_;
  chrono::microseconds now_;
  std::string problem_;  // the first
  std::optional<unsigned> year_;
  std::optional<unsigned> month_;
  std::optional<unsigned> day_;
  std::optional<unsigned> weekday_;
  std::optional<int> days_ago_;
  std::optional<chrono::microseconds> clock_;
  std::optional<std::string_view> zone_;
  bool is_calendar_time_ = false;
  bool is_contradicted_ = false;
  std::optional<chrono::minutes> offset_;  // wins over the zone, as in GMT+0100
};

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
  return {ErrorCode::configuration, "it has no zone, and this machine is not on UTC. Write \"" +
                                        local + "\" for local time, or \"" + time + " UTC\""};
}

Result<chrono::microseconds> time_since_1970(std::string_view text, chrono::microseconds now) {
  const std::string lower = lower_ascii(text);
  const bool has_sign = text.starts_with('-');
  if (!has_sign && !lower.ends_with("ago")) {
    TimeReader reader(lower, now);
    auto time = reader.read();
    if (time && reader.lacks_zone()) {
      const auto shown = chrono::floor<chrono::seconds>(*time);
      if (!is_local_zone_utc(shown)) return missing_zone(text, reader.has_clock(), shown);
    }
    if (time || reader.is_contradicted()) return time;
    if (is_bare_duration(text))
      return now - chrono::floor<chrono::microseconds>(*parse_duration(text));
    if (const auto second = parse_output_of_date(text)) return *second + kRestOfSecond;
    return time;
  }
  ASSIGN_OR_RETURN(
      age, parse_duration(trimmed(has_sign ? text.substr(1) : text.substr(0, text.size() - 3)),
                          " as its duration"));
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
