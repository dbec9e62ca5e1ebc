#include "undo/value_diff/gaps.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace paxledger::value_diff {
namespace {

// The members that enclose a line of JSON or YAML, as the indentation tells.
class Outline {
 public:
  void pass(std::string_view line) {
    constexpr std::size_t kNameBytesMax = 64;
    const std::size_t indent = leave_for(line);
    const std::size_t colon = line.rfind(':');
    if (colon == line.npos || line.find_first_not_of(" {[|-", colon + 1) != line.npos) return;
    std::string_view name = line.substr(indent, colon - indent);
    if (name.size() > 2 && name.starts_with('"') && name.ends_with('"')) {
      name = name.substr(1, name.size() - 2);
    }
    if (name.size() <= kNameBytesMax) open_.push_back({indent, name});
  }

  std::string place_of(std::string_view line) {
    constexpr std::size_t kNamesMax = 8;
    leave_for(line);
    std::string place;
    for (std::size_t i = open_.size() - std::min(open_.size(), kNamesMax); i < open_.size(); ++i) {
      place.append(place.empty() ? ", then in " : ".").append(open_[i].name);
    }
    return place;
  }

 private:
  struct Member {
    std::size_t indent;
    std::string_view name;
  };

  std::size_t leave_for(std::string_view line) {
    const std::size_t indent = line.find_first_not_of(" -");
    while (!open_.empty() && open_.back().indent >= indent) open_.pop_back();
    return indent;
  }

  std::vector<Member> open_;
};

}  // namespace

std::vector<Line> with_gaps(const std::vector<Line>& lines) {
  constexpr std::size_t kContext = 3;
  std::vector<Line> kept;
  Outline outline;
  for (std::size_t next = 0; next < lines.size();) {
    const auto keep_until = [&](std::size_t end) {
      for (; next < std::min(end, lines.size()); ++next) {
        outline.pass(lines[next].text);
        kept.push_back(lines[next]);
      }
    };
    std::size_t change = next;
    while (change < lines.size() && lines[change].mark == Line::Mark::same) ++change;
    const std::size_t leading = next == 0 ? 0 : kContext;
    const std::size_t trailing = change == lines.size() ? 0 : kContext;
    if (change - next > leading + trailing + 1) {
      keep_until(next + leading);
      const std::size_t count = change - trailing - next;
      for (; next < change - trailing; ++next) outline.pass(lines[next].text);
      const std::string place = trailing == 0 ? "" : outline.place_of(lines[next].text);
      kept.push_back({Line::Mark::gap, fmt::format("{} equal lines{}", count, place)});
    }
    keep_until(change + 1);
  }
  return kept;
}

}  // namespace paxledger::value_diff
