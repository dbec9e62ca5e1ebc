#include "tools/cli/compat/old_fields.hpp"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <limits>
#include <sstream>
#include <vector>

#include "compat/old_names.hpp"

namespace paxledger::cli {
namespace {

// A group of chains that agree: each is a beginning of the first one.
struct OldHistory {
  std::vector<const Json*> chains;
  std::uint64_t parts_at = 0;  // the first block that differs from another history
  std::string block;           // "block 7 has the hash …"; empty for the history of the majority
};

std::uint64_t height_in(const Json& json) {
  return get_or(json, "height", std::uint64_t{0});
}

// Puts a chain with others that have the same block where they part from the rest.
void place_in_history(const Json& chain, std::vector<OldHistory>& histories) {
  OldHistory own{{&chain}};
  if (chain["verdict"] == "diverged") {
    const Json& problem = chain["problems"].back();
    const auto text = get_or(problem, "text", std::string());
    own.parts_at = height_in(problem);
    own.block = text.substr(0, text.find(','));
  }
  const auto differs = [&chain](const Json* other) {
    return height_in(*other) == height_in(chain) && (*other)["head"] != chain["head"];
  };
  bool is_placed = false;
  for (OldHistory& history : histories) {
    // A chain that ends before histories part is in all of them.
    const bool fits =
        history.block == own.block || (own.block.empty() && height_in(chain) < history.parts_at);
    if (!fits || std::ranges::any_of(history.chains, differs)) continue;
    history.chains.push_back(&chain);
    is_placed = true;
  }
  if (!is_placed) histories.push_back(std::move(own));
}

// Returns the offset of a line, or 0 if the file cannot be read again, as with a pipe.
std::uint64_t offset_of_line(const std::string& file, std::uint64_t line) {
  std::error_code unknown;
  if (!std::filesystem::is_regular_file(file, unknown)) return 0;
  std::ifstream in(file, std::ios::binary);
  std::uint64_t offset = 0;
  for (; line > 1 && in.ignore(std::numeric_limits<std::streamsize>::max(), '\n'); --line) {
    offset += static_cast<std::uint64_t>(in.gcount());
  }
  return offset;
}

}  // namespace

void add_old_done(Json& result, const std::string& text) {
  if (!result.contains("error")) result["done"] = text;
}

void add_old_status_fields(Json& result, const std::string& /*text*/) {
  if (!result.contains("nodes")) return;
  for (Json& node : result["nodes"]) {
    if (get_or(node, "reachable", false)) node = parse(compat::with_old_status_fields(dump(node)));
  }
}

void add_old_sim_fields(Json& result, const std::string& /*text*/) {
  if (result.contains("failures")) {
    for (Json& failure : result["failures"]) failure["undecided_histories"] = 0;
  }
  if (result.contains("elections")) result["undecided_histories"] = 0;
}

void add_old_histories(Json& result, const std::string& /*text*/) {
  if (!result.contains("chains")) return;
  std::vector<const Json*> chains;
  for (const Json& chain : result["chains"]) {
    if (chain["verdict"] == "intact" || chain["verdict"] == "diverged") chains.push_back(&chain);
  }
  std::ranges::stable_sort(chains, std::greater(),
                           [](const Json* each) { return height_in(*each); });
  std::vector<OldHistory> histories;
  for (const Json* chain : chains) place_in_history(*chain, histories);
  std::ranges::stable_sort(histories, std::greater(),
                           [](const OldHistory& each) { return each.chains.size(); });
  if (histories.size() > 1) histories[0].parts_at = histories[1].parts_at;
  Json list = Json::array();
  for (const OldHistory& history : histories) {
    Json names = Json::array();
    for (const Json* chain : history.chains) names.push_back((*chain)["name"]);
    const Json& longest = *history.chains.front();
    list.push_back({{"chains", std::move(names)},
                    {"height", longest["height"]},
                    {"head", longest["head"]},
                    {"parts_at", history.parts_at}});
  }
  result["histories"] = std::move(list);
}

void add_old_export_fields(Json& result, const std::string& /*text*/) {
  if (!result.contains("chains")) return;
  for (Json& chain : result["chains"]) {
    const auto file = get_or(chain, "name", std::string());
    for (Json& problem : chain["problems"]) {
      // "line 4: …"; otherwise lines are missing at the end.
      std::istringstream words(get_or(problem, "text", std::string()));
      std::string first;
      std::uint64_t line = 0;
      if (!(words >> first >> line) || first != "line") {
        const bool is_empty = problem["text"] == "the file is empty";
        line = is_empty ? 1 : get_or(chain, "blocks", std::uint64_t{0}) + 2;
      }
      problem.update({{"file", file}, {"offset", offset_of_line(file, line)}, {"line", line}});
    }
  }
  result["histories"] = Json::array();
}

}  // namespace paxledger::cli
