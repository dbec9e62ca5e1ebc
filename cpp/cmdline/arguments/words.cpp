#include "cmdline/arguments/words.hpp"

#include <algorithm>

#include "base/text.hpp"

namespace paxledger::arguments {
namespace {

// Counts inserted, deleted, replaced and swapped letters (the optimal string alignment distance).
std::size_t typing_errors(std::string_view a, std::string_view b) {
  std::vector cost(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i) cost[i][0] = i;
  for (std::size_t j = 0; j <= b.size(); ++j) cost[0][j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t replaced = cost[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      cost[i][j] = std::min({replaced, cost[i - 1][j] + 1, cost[i][j - 1] + 1});
      const bool is_swap = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (is_swap) cost[i][j] = std::min(cost[i][j], cost[i - 2][j - 2] + 1);
    }
  }
  return cost[a.size()][b.size()];
}

std::string_view without_dashes(std::string_view word) {
  return word.substr(std::min(word.find_first_not_of('-'), word.size()));
}

}  // namespace

std::string join(const Words& words, std::string_view separator) {
  std::string text;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (i > 0) text += separator;
    text += words[i];
  }
  return text;
}

Words closest(std::string_view typed, const Words& known) {
  constexpr std::size_t kLettersMax = 80;
  const std::string word = lower_ascii(without_dashes(typed));
  Words found;
  if (word.size() < 2 || word.size() > kLettersMax) return found;
  std::size_t fewest = word.size() > 4 ? 2 : 1;
  for (const std::string& each : known) {
    const std::string_view letters = without_dashes(each);
    std::size_t errors = typing_errors(word, letters);
    if (word.size() >= 3 && letters.starts_with(word)) errors = std::min<std::size_t>(errors, 1);
    if (errors > fewest) continue;
    if (errors < fewest) found.clear();
    fewest = errors;
    found.push_back(each);
  }
  return found;
}

std::string did_you_mean(const Words& candidates) {
  if (candidates.empty()) return {};
  return ". Did you mean '" + join(candidates, "' or '") + "'?";
}

}  // namespace paxledger::arguments
