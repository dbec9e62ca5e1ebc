// Types that cross the border to Python as plain values.
#pragma once

#include <pybind11/pybind11.h>
#include <pybind11/stl.h>
#include <pybind11/stl/filesystem.h>

#include "base/bytes.hpp"
#include "base/strong_id.hpp"
#include "base/time.hpp"
#include "core/kv/changes/moment.hpp"
#include "core/kv/key_range.hpp"

namespace pybind11::detail {

template <class Tag, class Rep>
struct type_caster<paxledger::StrongId<Tag, Rep>> {
  using Id = paxledger::StrongId<Tag, Rep>;
  PYBIND11_TYPE_CASTER(Id, const_name("int"));
  bool load(handle number, bool /*convert*/) {
    value = Id(number.cast<Rep>());
    return true;
  }
  static handle cast(Id id, return_value_policy /*policy*/, handle /*parent*/) {
    return int_(id.value()).release();
  }
};

// Python passes a duration in seconds.
template <>
struct type_caster<paxledger::Duration> {
  PYBIND11_TYPE_CASTER(paxledger::Duration, const_name("float"));
  bool load(handle number, bool /*convert*/) {
    const std::chrono::duration<double> seconds(number.cast<double>());
    if (!(seconds.count() >= 0) || seconds.count() > 86400)
      throw value_error("a wait is 0 to 86400 seconds");
    value = std::chrono::duration_cast<paxledger::Duration>(seconds);
    return true;
  }
};

template <>
struct type_caster<paxledger::SharedBytes> {
  PYBIND11_TYPE_CASTER(paxledger::SharedBytes, const_name("bytes"));
  static handle cast(const paxledger::SharedBytes& data, return_value_policy /*policy*/,
                     handle /*parent*/) {
    return bytes(data.view()).release();
  }
};

template <>
struct type_caster<paxledger::kv::KeyRange> {
  PYBIND11_TYPE_CASTER(paxledger::kv::KeyRange, const_name("tuple[bytes, bytes]"));
  bool load(handle bounds, bool /*convert*/) {
    std::tie(value.from, value.to) = bounds.cast<std::pair<std::string, std::string>>();
    return true;
  }
  static handle cast(const paxledger::kv::KeyRange& range, return_value_policy /*policy*/,
                     handle /*parent*/) {
    return pybind11::make_tuple(bytes(range.from), bytes(range.to)).release();
  }
};

// A revision, and a time in microseconds.
template <>
struct type_caster<paxledger::kv::Moment> {
  PYBIND11_TYPE_CASTER(paxledger::kv::Moment, const_name("tuple[int | None, int | None]"));
  bool load(handle pair, bool /*convert*/) {
    using Number = std::optional<std::uint64_t>;
    const auto [revision, time] = pair.cast<std::pair<Number, Number>>();
    value = {std::optional<paxledger::Revision>(revision),
             std::optional<paxledger::Timestamp>(time)};
    return true;
  }
};

}  // namespace pybind11::detail
