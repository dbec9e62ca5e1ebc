#include "core/kv/mirror/mirror_state.hpp"

#include <algorithm>

#include "base/byte_reader.hpp"

namespace paxledger::kv {
namespace {

Timestamp read_timestamp(ByteReader& in) {
  return Timestamp(in.number<std::uint64_t>());
}

// Clocks jump, so the result is kept within what a Duration holds.
Duration time_between(Timestamp earlier, Timestamp later) {
  constexpr std::uint64_t kMicrosecondsMax = std::uint64_t{1} << 52;
  const std::uint64_t elapsed = later.microseconds() - std::min(earlier, later).microseconds();
  return std::chrono::microseconds(std::min(elapsed, kMicrosecondsMax));
}

}  // namespace

MirrorMark MirrorMark::parse(std::string_view value) {
  ByteReader in(value);
  return {in.number<std::uint64_t>(), in.number<std::uint64_t>(), std::string(in.rest())};
}

std::string MirrorMark::encode() const {
  std::string value;
  append_le(value, cluster_id);
  append_le(value, follower);
  return value + endpoints;
}

MirrorProgress MirrorProgress::parse(std::string_view value) {
  ByteReader in(value);
  return {read_timestamp(in), read_timestamp(in), in.id<Revision>(), in.number<std::uint8_t>() != 0,
          std::string(in.rest())};
}

std::string MirrorProgress::encode() const {
  std::string value;
  append_le(value, time.microseconds());
  append_le(value, current_at.microseconds());
  append_le(value, etcd_revision.value());
  value += static_cast<char>(has_diverged);
  return value + problem;
}

bool MirrorProgress::is_silent(Timestamp now) const {
  return time_between(time, now) > 3 * kInterval;
}

Duration MirrorProgress::lag(Timestamp now) const {
  const bool follows = problem.empty() && !is_silent(now);
  return time_between(current_at, follows ? time : now);
}

MirrorComparison MirrorComparison::parse(std::string_view value) {
  ByteReader in(value);
  return {read_timestamp(in), in.id<Revision>(), in.number<std::uint64_t>(),
          in.number<std::uint64_t>()};
}

std::string MirrorComparison::encode() const {
  std::string value;
  append_le(value, time.microseconds());
  append_le(value, revision.value());
  append_le(value, keys);
  append_le(value, differences);
  return value;
}

MirrorState MirrorState::parse(const std::function<std::string_view(std::string_view)>& value_of) {
  MirrorState state{.gaps = Gaps::parse(value_of(kGapsKey)),
                    .progress = MirrorProgress::parse(value_of(kProgressKey))};
  if (const auto value = value_of(kMirrorKey); !value.empty()) {
    state.mark = MirrorMark::parse(value);
  }
  if (const auto value = value_of(kComparisonKey); !value.empty()) {
    state.comparison = MirrorComparison::parse(value);
  }
  return state;
}

MirrorState MirrorState::of(const Tree& tree) {
  return parse([&tree](std::string_view key) { return tree.find(key).value_or(Entry()).value; });
}

}  // namespace paxledger::kv
