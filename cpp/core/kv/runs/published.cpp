#include "core/kv/runs/published.hpp"

#include <charconv>

#include "core/kv/runs/run_list.hpp"
#include "core/kv/topics/keys.hpp"

namespace paxledger::kv {

std::string published_key_of(std::string_view list) {
  std::string key;
  key.reserve(list.size() + kPublishedName.size());
  return key.append(list).append(kPublishedName);
}

std::string_view list_of_published(std::string_view key) {
  if (!key.ends_with(kPublishedName)) return {};
  key.remove_suffix(kPublishedName.size());
  return is_run_list(key) ? key : std::string_view();
}

std::string encode_published(std::span<const Run> runs) {
  constexpr std::size_t kUsualBytes = 96;
  std::string text;
  text.reserve(kUsualBytes);
  const auto append = [&text](std::string_view before, std::uint64_t number) {
    text.append(before).append(std::to_string(number));
  };
  append(R"({"height":)", runs.front().at.height.value());
  append(R"(,"command":)", runs.front().at.command);
  append(R"(,"time_ms":)", runs.front().time_ms);
  for (const Run& run : runs) {
    append(&run == runs.data() ? R"(,"runs":[[)" : "],[", run.first.value());
    append(",", run.count);
    append(",", run.at.index);
    append(",", run.bytes);
    append(",", run.is_large ? 1 : 0);
  }
  return text += "]]}";
}

std::vector<Run> parse_published(std::string_view value) {
  std::string_view rest = value;
  const auto next_number = [&rest] {
    rest.remove_prefix(std::min(rest.find_first_of("0123456789"), rest.size()));
    std::uint64_t number = 0;
    const char* const end = std::from_chars(rest.data(), rest.data() + rest.size(), number).ptr;
    rest.remove_prefix(static_cast<std::size_t>(end - rest.data()));
    return number;
  };
  Run run;
  run.at.height = Height(next_number());
  run.at.command = static_cast<std::uint32_t>(next_number());
  run.time_ms = next_number();
  std::vector<Run> runs;
  for (run.first = Revision(next_number()); !rest.empty(); run.first = Revision(next_number())) {
    run.count = static_cast<std::uint32_t>(next_number());
    run.at.index = static_cast<std::uint32_t>(next_number());
    run.bytes = next_number();
    run.is_large = next_number() != 0;
    if (run.count == 0 || !kAllNumbers.contains(run.first)) return {};
    runs.push_back(run);
  }
  if (!runs.empty() && encode_published(runs) != value) runs.clear();
  return runs;
}

}  // namespace paxledger::kv
