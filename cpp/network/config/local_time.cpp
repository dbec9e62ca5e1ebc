#include "network/config/local_time.hpp"

#include <langinfo.h>

#include <algorithm>
#include <array>
#include <clocale>
#include <ctime>
#include <memory>
#include <set>
#include <string>
#include <type_traits>

#include "base/text.hpp"

namespace paxledger::config {
namespace {

constexpr std::time_t kSecondsPerDay = 86'400;

std::tm local_fields(std::time_t time) {
  std::tm fields{};
  ::tzset();
  ::localtime_r(&time, &fields);
  return fields;
}

std::string without_spaces(std::string text) {
  std::erase(text, ' ');
  return text;
}

}  // namespace

std::optional<std::chrono::minutes> local_zone_offset(std::string_view lower_name,
                                                      std::chrono::days day) {
  std::set<long> offsets;
  // The clocks may change on that day, so look before and after it.
  for (const int shift : {-1, 2}) {
    const std::tm fields = local_fields((day.count() + shift) * kSecondsPerDay);
    if (fields.tm_zone != nullptr && lower_ascii(fields.tm_zone) == lower_name)
      offsets.insert(fields.tm_gmtoff);
  }
  if (offsets.size() != 1) return std::nullopt;
  return std::chrono::minutes(*offsets.begin() / 60);
}

bool is_local_zone_utc(std::chrono::seconds around) {
  // London is on UTC in winter, but a script must not stop working in summer.
  return std::ranges::all_of(std::array{-120, 0, 120}, [around](int days) {
    return local_fields(around.count() + days * kSecondsPerDay).tm_gmtoff == 0;
  });
}

std::chrono::minutes offset_of_local_clock(std::chrono::seconds shown) {
  const std::time_t as_utc = shown.count();
  std::tm fields{};
  ::gmtime_r(&as_utc, &fields);
  fields.tm_isdst = -1;
  return std::chrono::minutes((as_utc - std::mktime(&fields)) / 60);
}

// strptime() is lenient, and ignores the zone. So it only proposes seconds, and one counts if
// printing it gives the text again.
std::optional<std::chrono::seconds> parse_output_of_date(std::string_view text) {
  const std::unique_ptr<std::remove_pointer_t<locale_t>, void (*)(locale_t)> locale(
      ::newlocale(LC_TIME_MASK, "", nullptr), ::freelocale);
  if (!locale) return std::nullopt;
  const char* const format = ::nl_langinfo_l(_DATE_FMT, locale.get());
  const std::string typed(text);
  std::tm fields{};
  if (::strptime_l(typed.c_str(), format, &fields, locale.get()) == nullptr) return std::nullopt;

  const auto prints_text = [&](const std::tm& candidate) {
    std::array<char, 256> printed{};
    const auto size =
        ::strftime_l(printed.data(), printed.size(), format, &candidate, locale.get());
    return without_spaces({printed.data(), size}) == without_spaces(typed);
  };
  std::set<std::time_t> matches;
  const std::time_t as_utc = ::timegm(&fields);
  fields.tm_zone = "UTC";
  if (prints_text(fields)) matches.insert(as_utc);
  for (const std::time_t shift : {-kSecondsPerDay, kSecondsPerDay}) {
    const std::time_t time = as_utc - local_fields(as_utc + shift).tm_gmtoff;
    if (prints_text(local_fields(time))) matches.insert(time);
  }
  if (matches.size() != 1) return std::nullopt;
  return std::chrono::seconds(*matches.begin());
}

}  // namespace paxledger::config
