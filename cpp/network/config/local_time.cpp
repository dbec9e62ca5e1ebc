#include "network/config/local_time.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include <set>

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

}  // namespace paxledger::config
