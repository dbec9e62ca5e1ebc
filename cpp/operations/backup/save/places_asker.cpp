#include "operations/backup/save/places_asker.hpp"

#include <algorithm>
#include <future>
#include <utility>

#include "base/try.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/files/signed_messages.hpp"
#include "operations/backup/save/joint_note.hpp"

namespace paxledger::backup {
namespace {

std::string places_argument(std::span<const kv::Place> places, bool wants_content) {
  std::string numbers;
  for (const auto& [at, count] : places) {
    numbers += concat(numbers.empty() ? "" : ",", at.height.value(), ",", at.command, ",", at.index,
                      ",", count);
  }
  return concat(R"({"places":[)", numbers, R"(],"content":)", wants_content ? "true}" : "false}");
}

bool fits_places(const kv::PlacesAnswer& answer, std::span<const kv::Place> places) {
  const auto found = kv::decode_placed(answer.content);
  const auto is_same = [](const kv::PlacedMessages& messages, const kv::Place& place) {
    return messages.at == place.at && messages.values.size() == place.count;
  };
  return found && answer.count <= places.size() &&
         std::ranges::equal(*found, places.first(answer.count), is_same);
}

}  // namespace

PlacesAsker::PlacesAsker(const BackupSource& source) : source_(source) {
  for (const std::size_t endpoint : source.endpoints()) nodes_.push_back({endpoint});
}

Result<PlacesAsker::Verdict> PlacesAsker::ask(std::span<const kv::Place> places) {
  for (Whom whom = Whom::majority;; whom = Whom::all) {
    RETURN_IF_ERROR(source_.observer().check_not_cancelled());
    Verdict verdict = judge(places, collect(places, whom));
    if (verdict.has_majority) return verdict;
    const auto may_answer_later = [](const Node& node) {
      return node.failures > 0 && node.failures < kAttemptsOfRequest;
    };
    const bool is_settled = whom == Whom::all && verdict.count == places.size() &&
                            std::ranges::none_of(nodes_, may_answer_later);
    places = places.first(verdict.count);
    if (!is_settled) continue;
    if (verdict.is_disputed) {
      return Error{ErrorCode::unverified,
                   concat("the nodes disagree about the messages from block ",
                          places.front().at.height.value(), " on; run `paxledger verify`")};
    }
    RETURN_IF_ERROR(check_majority_answers());
    return verdict;
  }
}

std::vector<kv::PlacesAnswer> PlacesAsker::collect(std::span<const kv::Place> places, Whom whom) {
  std::ranges::stable_sort(
      nodes_, {}, [](const Node& node) { return std::pair(node.failures, !node.has_helped); });
  const std::size_t count = whom == Whom::all ? nodes_.size() : source_.keys().keys.size() / 2 + 1;
  client::Client& client = source_.client();
  std::vector<std::future<client::Outcome>> outcomes;
  for (const Node& node : nodes_) {
    if (outcomes.size() == count || node.failures >= kAttemptsOfRequest) break;
    const std::string argument = places_argument(places, whom == Whom::all || outcomes.empty());
    const Duration deadline = client.options().deadline * (1U << node.failures);
    outcomes.push_back(client.admin("messages", argument, {deadline, node.endpoint}));
  }
  std::vector<kv::PlacesAnswer> answers;
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    if (auto answer = note_answer(nodes_[i], outcomes[i].get()))
      answers.push_back(std::move(*answer));
  }
  return answers;
}

std::optional<kv::PlacesAnswer> PlacesAsker::note_answer(Node& node,
                                                         const client::Outcome& outcome) {
  auto answer = outcome.ok() ? kv::PlacesAnswer::decode(outcome.value.view()) : outcome.error();
  if (answer && answer->count == 0) answer = Error{ErrorCode::io, "its answer is empty"};
  node.failures = answer ? 0 : node.failures + 1;
  // The signature of a node that does not vote does not help.
  node.has_helped = answer && !ledger::signers_of(answer->note, source_.keys()).empty();
  node.silence.reset();
  if (!answer || answer->note.empty()) {
    problem_ = concat(source_.name_of(node.endpoint), ": ",
                      answer ? printable(answer->problem, 1000) : answer.error().message);
  }
  if (answer) return std::move(*answer);
  if (answer.error().code != ErrorCode::repairing) node.silence = answer.error();
  return std::nullopt;
}

// Without a majority, the count is the lowest of all answers.
PlacesAsker::Verdict PlacesAsker::judge(std::span<const kv::Place> places,
                                        std::vector<kv::PlacesAnswer> answers) const {
  Verdict verdict{.count = places.size()};
  for (kv::PlacesAnswer& candidate : answers) {
    verdict.count = std::min<std::size_t>(verdict.count, candidate.count);
    if (candidate.content.empty()) continue;
    if (!fits_places(candidate, places)) {
      verdict.is_disputed = true;
      continue;
    }
    JointNote note(text_to_sign(source_.cluster(), candidate.content), source_.keys());
    for (const kv::PlacesAnswer& other : answers) {
      if (!other.note.empty() && !note.add(other.note)) verdict.is_disputed = true;
    }
    if (note.has_majority())
      return {candidate.count, note.text(), std::move(candidate.content), true};
    verdict.note = note.text();
    verdict.content = std::move(candidate.content);
  }
  return verdict;
}

// A later run may succeed then, so this one must not save a file with a hole.
Result<void> PlacesAsker::check_majority_answers() const {
  const auto is_silent = [](const Node& node) { return node.silence.has_value(); };
  const auto silent = static_cast<std::size_t>(std::ranges::count_if(nodes_, is_silent));
  if (silent == 0 || 2 * (nodes_.size() - silent) > source_.keys().keys.size()) return {};
  Error error = *std::ranges::find_if(nodes_, is_silent)->silence;
  error.message = "no majority of the nodes answers for the messages: " + error.message;
  return error;
}

}  // namespace paxledger::backup
