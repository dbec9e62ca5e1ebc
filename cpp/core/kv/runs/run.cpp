#include "core/kv/runs/run.hpp"

#include "base/byte_reader.hpp"

namespace paxledger::kv {
namespace {

void append_difference(std::string& out, std::uint64_t number, std::uint64_t before) {
  append_varint(out, number >= before ? 2 * (number - before) : 2 * (before - number) - 1);
}

std::uint64_t read_difference(ByteReader& in, std::uint64_t before) {
  const std::uint64_t zigzag = in.varint();
  return zigzag % 2 == 0 ? before + zigzag / 2 : before - zigzag / 2 - 1;
}

}  // namespace

Run Run::slice(NumberRange range) const {
  const NumberRange kept = numbers().intersection(range);
  if (kept.empty()) return {};
  const std::uint64_t begin = kept.first.value() - first.value();
  const std::uint64_t end = begin + kept.size();
  Run part = *this;
  part.first = kept.first;
  part.count = static_cast<std::uint32_t>(kept.size());
  part.at.index += static_cast<std::uint32_t>(begin);
  // The shares of all slices add up to the whole.
  part.bytes = bytes * end / count - bytes * begin / count;
  return part;
}

void append_runs(std::string& out, std::span<const Run> runs) {
  Run before{.first = Revision(0), .count = 1};
  for (const Run& run : runs) {
    append_varint(out, run.first.value() - before.last().value());
    append_varint(out, 2 * std::uint64_t{run.count} + (run.is_large ? 1 : 0));
    append_difference(out, run.at.height.value(), before.at.height.value());
    append_varint(out, run.at.command);
    append_varint(out, run.at.index);
    append_varint(out, run.bytes);
    append_difference(out, run.time_ms, before.time_ms);
    before = run;
  }
}

std::vector<Run> decode_runs(std::string_view bytes) {
  constexpr std::size_t kRunBytesMin = 7;
  std::vector<Run> runs;
  runs.reserve(bytes.size() / kRunBytesMin + 1);
  Run run{.first = Revision(0), .count = 1};
  for (ByteReader in(bytes); !in.empty();) {
    run.first = run.last().plus(in.varint());
    const std::uint64_t size = in.varint();
    run.count = static_cast<std::uint32_t>(size / 2);
    run.is_large = size % 2 == 1;
    run.at.height = Height(read_difference(in, run.at.height.value()));
    run.at.command = static_cast<std::uint32_t>(in.varint());
    run.at.index = static_cast<std::uint32_t>(in.varint());
    run.bytes = in.varint();
    run.time_ms = read_difference(in, run.time_ms);
    if (in.failed() || run.count == 0) break;
    runs.push_back(run);
  }
  return runs;
}

}  // namespace paxledger::kv
