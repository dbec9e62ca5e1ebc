// The index of the history is derived from the blocks, but no hash of the chain covers it. So each
// node computes a digest of its index (disk/history/audit.hpp), and this file compares the digests.
//
// Nodes have pruned different amounts, so the heights are split into ranges that the same nodes
// have. If their digests differ, or only one node has a range, the blocks are applied here to get
// the true digest. If no node has all blocks, the majority decides.
#include "operations/verify/history_check.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/try.hpp"
#include "client/history/block_reader.hpp"
#include "cmdline/terminal/json.hpp"
#include "core/engine/state/applied_state.hpp"
#include "disk/history/audit.hpp"
#include "operations/backup/files/cluster_versions.hpp"

namespace paxledger::verify {
namespace {

using terminal::dump;
using terminal::get_or;
using terminal::Json;

class HistoryCheck {
 public:
  HistoryCheck(admin::Connection& connection, const std::vector<std::size_t>& endpoints,
               Duration timeout, const admin::Progress& progress)
      : findings(endpoints.size()),
        connection_(connection),
        endpoints_(endpoints),
        timeout_(timeout),
        progress_(progress) {}

  void run(bool always_derives) {
    std::map<std::uint64_t, Revision> starts;  // the first blocks, and the revisions before them
    std::uint64_t last = UINT64_MAX;
    Revision until(UINT64_MAX);
    for (const auto& [node, json] : ask_all(UINT64_MAX, {})) {
      firsts_[node] = get_or(json, "first", std::uint64_t{1});
      starts[firsts_[node]] = Revision(get_or(json, "since", std::uint64_t{0}));
      last = std::min(last, get_or(json, "last", std::uint64_t{0}));
      until = std::min(until, Revision(get_or(json, "until", std::uint64_t{0})));
    }
    // Each range is compared among the nodes that have it.
    for (auto start = starts.begin(); start != starts.end() && start->first <= last; ++start) {
      const auto next = std::next(start);
      check_range(start->first, next == starts.end() ? last : std::min(next->first - 1, last),
                  always_derives);
      if (start->first > 1) compare_bases(start->first, start->second, until);
    }
  }

  std::vector<HistoryFindings> findings;

 private:
  using Digests = std::map<std::size_t, std::string>;  // by indices into `endpoints_`

  [[nodiscard]] bool has(std::size_t node, std::uint64_t first) const {
    return first == UINT64_MAX || (firsts_.contains(node) && firsts_.at(node) <= first);
  }

  // Asks the nodes that have the block `first`. Notes their problems, and returns the other
  // answers.
  std::map<std::size_t, Json> ask_all(std::uint64_t first, const std::string& argument) {
    std::map<std::size_t, std::future<client::Outcome>> asked;
    for (std::size_t node = 0; node < endpoints_.size(); ++node) {
      if (has(node, first))
        asked[node] = connection_.client->admin("history", argument, {timeout_, endpoints_[node]});
    }
    std::map<std::size_t, Json> answers;
    for (auto& [node, future] : asked) {
      const client::Outcome outcome = future.get();
      Json json = terminal::parse(outcome.value.view());
      if (!outcome.ok()) {
        add_unchecked(node, outcome.error());
        continue;
      }
      if (!json.is_object()) {
        add_unchecked(node, {ErrorCode::io, "the answer is malformed"});
        continue;
      }
      const Json problems = json.value("problems", Json::array());
      for (const Json& text : problems)
        add_problem(node, text.is_string() ? text.get<std::string>() : "?");
      if (problems.empty()) answers[node] = std::move(json);
    }
    return answers;
  }

  // Adds a note instead of a failure if the blocks were pruned meanwhile.
  void add_unchecked(std::size_t node, const Error& error) {
    std::string text = "its folder history is NOT checked: " + error.message;
    if (error.code == ErrorCode::pruned) {
      findings[node].notes.push_back(std::move(text));
    } else {
      findings[node].failure = Error{error.code, std::move(text)};
    }
  }

  void add_problem(std::size_t node, const std::string& text) {
    findings[node].problems.push_back(text + std::string(kHistoryAdvice));
  }

  void check_range(std::uint64_t first, std::uint64_t last, bool always_derives) {
    progress_(
        fmt::format("waiting while the nodes check the history of blocks {} to {}", first, last));
    Digests digests;
    std::set<std::string> distinct;
    for (const auto& [node, json] : ask_all(first, dump({{"first", first}, {"last", last}}))) {
      digests[node] = get_or(json, "digest", std::string());
      distinct.insert(digests[node]);
    }
    if (digests.empty() || (digests.size() > 1 && distinct.size() == 1 && !always_derives)) return;
    const std::string what = fmt::format("its history of the blocks {} to {}", first, last);
    const auto derived = derive(Height(first), Height(last));
    if (!derived && derived.error().code != ErrorCode::pruned) {
      for (const auto& [node, digest] : digests) add_unchecked(node, derived.error());
    } else if (!derived && digests.size() == 1) {
      findings[digests.begin()->first].notes.push_back(fmt::format(
          "the authors, times and keys in {} are NOT checked: no other node has it, and {}", what,
          derived.error().message));
    }
    if (!derived) return compare(digests, what);
    for (const auto& [node, digest] : digests) {
      if (digest != derived->hex())
        add_problem(node, what + " is not what follows from the blocks");
    }
  }

  void compare(const Digests& digests, const std::string& what) {
    for (const auto& [node, digest] : digests) {
      const auto equal = std::ranges::count(digests, digest, &Digests::value_type::second);
      if (2 * static_cast<std::size_t>(equal) > digests.size()) continue;
      findings[node].problems.push_back(
          fmt::format("{} differs from that of {} of the {} other nodes that have it", what,
                      digests.size() - static_cast<std::size_t>(equal), digests.size() - 1));
    }
  }

  // Compares the state at `since`, which checks the base: it has the values replaced since then.
  void compare_bases(std::uint64_t first, Revision since, Revision until) {
    const auto has_it = [first](const auto& each) { return each.second <= first; };
    if (std::ranges::count_if(firsts_, has_it) < 2) return;
    Digests digests;
    for (const auto& [node, json] :
         ask_all(first, dump({{"since", since.value()}, {"until", until.value()}}))) {
      if (findings[node].problems.empty()) digests[node] = get_or(json, "digest", std::string());
    }
    compare(digests, fmt::format("its state at revision {}", since.value()));
  }

  // Computes the true digest by applying all blocks. That needs memory for all keys and values.
  Result<Digest> derive(Height first, Height last) {
    const auto whole = std::ranges::find(firsts_, 1U, &decltype(firsts_)::value_type::second);
    if (whole == firsts_.end()) return Error{ErrorCode::pruned, "the first blocks are pruned"};
    const std::size_t endpoint = endpoints_[whole->first];
    const auto status = connection_.ask("status", {endpoint}).front();
    if (!status.ok()) return status.error();
    engine::AppliedState state(ledger::cluster_id(admin::status_in(status).cluster));
    state.keep_recent_changes(0);
    Digest digest;
    const auto apply = [&](const ledger::Block& block, const auto& /*outcomes*/) -> Result<void> {
      progress_(fmt::format("applying block {} of {}", block.header.height.value(), last.value()));
      history::Table table({block.header.height, state.height(), state.store().revision(),
                            state.store().revision()});
      ASSIGN_OR_RETURN(applied, state.apply_block(block));
      RETURN_IF_ERROR(backup::check_cluster_version(state.store().version()));
      state.drop_trees_below(Height(UINT64_MAX));
      table.add(std::move(applied.record));
      history::add_to_digest(digest, table, first, last);
      return {};
    };
    RETURN_IF_ERROR(
        read_blocks(*connection_.client, {.endpoint = endpoint}, Height(1), last, apply));
    return digest;
  }

  admin::Connection& connection_;
  const std::vector<std::size_t>& endpoints_;
  Duration timeout_;
  const admin::Progress& progress_;
  std::map<std::size_t, std::uint64_t> firsts_;  // the first block of each node's history
};

}  // namespace

std::vector<HistoryFindings> check_histories(admin::Connection& connection,
                                             const std::vector<std::size_t>& endpoints,
                                             bool always_derives, Duration timeout,
                                             const admin::Progress& progress) {
  HistoryCheck check(connection, endpoints, timeout, progress);
  check.run(always_derives);
  return std::move(check.findings);
}

}  // namespace paxledger::verify
