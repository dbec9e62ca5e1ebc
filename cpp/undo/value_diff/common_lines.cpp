#include "undo/value_diff/common_lines.hpp"

#include <algorithm>
#include <map>
#include <span>
#include <string_view>
#include <utility>

namespace paxledger::value_diff {
namespace {

struct NumberedLine {
  std::size_t content = 0;  // the same for equal lines
  std::size_t index = 0;
};
using NumberedLines = std::span<const NumberedLine>;

// reached[d][i]: how many lines of `a` a path with d edits has passed, if i of them are removals.
using Reached = std::vector<std::vector<std::size_t>>;

bool ends_with_removal(const Reached& reached, std::size_t d, std::size_t i) {
  return i == d || (i > 0 && reached[d - 1][i - 1] >= reached[d - 1][i]);
}

// Where that path is right after its last edit.
std::size_t after_edit(const Reached& reached, std::size_t d, std::size_t i) {
  if (d == 0) return 0;
  return ends_with_removal(reached, d, i) ? reached[d - 1][i - 1] + 1 : reached[d - 1][i];
}

// Myers, "An O(ND) Difference Algorithm and Its Variations", section 3. Adds the pairs backwards.
void add_longest_common(NumberedLines a, NumberedLines b, std::vector<LinePair>& pairs) {
  constexpr std::size_t kEditsMax = 2000;
  constexpr std::size_t kStepsMax = 20'000'000;
  Reached reached;
  std::size_t steps = 0;
  for (std::size_t d = 0; d <= kEditsMax && steps < kStepsMax; ++d) {
    reached.emplace_back(d + 1);
    for (std::size_t i = 0; i <= d; ++i) {
      std::size_t x = after_edit(reached, d, i);
      std::size_t y = x + d - 2 * i;
      for (; x < a.size() && y < b.size() && a[x].content == b[y].content; ++x, ++y) ++steps;
      reached[d][i] = x;
      if (x < a.size() || y < b.size()) continue;
      for (;; --d) {
        for (x = reached[d][i]; x > after_edit(reached, d, i); --x) {
          pairs.push_back({a[x - 1].index, b[x - 1 + d - 2 * i].index});
        }
        if (d == 0) return;
        if (ends_with_removal(reached, d, i)) --i;
      }
    }
  }
}

// Without lines that only one side has: they cannot be paired, and would count as edits.
std::pair<std::vector<NumberedLine>, std::vector<NumberedLine>> numbered(const TextLines& before,
                                                                         const TextLines& after) {
  std::map<std::pair<std::string_view, std::string_view>, std::size_t> contents;
  std::vector<NumberedLine> a;
  std::vector<NumberedLine> b;
  a.reserve(before.size());
  for (std::size_t i = 0; i < before.size(); ++i) {
    a.push_back({contents.try_emplace({before[i].shown, before[i].unshown}, i).first->second, i});
  }
  std::vector<bool> is_shared(before.size());
  for (std::size_t i = 0; i < after.size(); ++i) {
    const auto found = contents.find({after[i].shown, after[i].unshown});
    if (found == contents.end()) continue;
    b.push_back({found->second, i});
    is_shared[found->second] = true;
  }
  std::erase_if(a, [&](const NumberedLine& line) { return !is_shared[line.content]; });
  return {std::move(a), std::move(b)};
}

}  // namespace

std::vector<LinePair> common_lines(const TextLines& before, const TextLines& after) {
  auto [a, b] = numbered(before, after);
  std::size_t head = 0;
  while (head < std::min(a.size(), b.size()) && a[head].content == b[head].content) ++head;
  std::vector<LinePair> pairs;
  while (head < std::min(a.size(), b.size()) && a.back().content == b.back().content) {
    pairs.push_back({a.back().index, b.back().index});
    a.pop_back();
    b.pop_back();
  }
  add_longest_common(NumberedLines(a).subspan(head), NumberedLines(b).subspan(head), pairs);
  for (; head > 0; --head) pairs.push_back({a[head - 1].index, b[head - 1].index});
  std::ranges::reverse(pairs);
  return pairs;
}

}  // namespace paxledger::value_diff
