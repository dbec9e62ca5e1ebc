#include "tools/cli/history/diff_view.hpp"

#include <vector>

namespace paxledger::cli {
namespace {

std::vector<std::string> marked_lines(const ValueChange& change,
                                      const value_diff::Options& options) {
  std::vector<std::string> lines;
  if (change.is_before_pruned) {
    lines.emplace_back("@ the value before is pruned");
    if (!change.after) return lines;
    lines.back() += "; this is the whole new value";
  }
  for (const auto& line :
       value_diff::diff_lines(change.key, change.before, change.after, options)) {
    lines.push_back(std::string{static_cast<char>(line.mark), ' '} + line.text);
  }
  return lines;
}

}  // namespace

std::string diff_text(const ValueChange& change, const value_diff::Options& options) {
  std::string text;
  for (const std::string& line : marked_lines(change, options)) text.append(line).push_back('\n');
  return text;
}

Json diff_json(const ValueChange& change, const value_diff::Options& options) {
  Json json = Json::object();
  json["diff"] = marked_lines(change, options);
  if (change.is_before_pruned) json["previous_pruned"] = true;
  return json;
}

}  // namespace paxledger::cli
