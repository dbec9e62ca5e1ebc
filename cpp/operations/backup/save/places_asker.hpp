// Gets the messages at some places of the ledger from the nodes, with the signatures of a majority.
//
// As a rule, one node sends and signs the content, and as many others as a majority needs only sign
// it. If that fails, all nodes are asked for the content. A node may answer for fewer places than
// it was asked for, because its answer is full, or because it can read only some blocks. The
// question then shrinks to those. So a hole at one node costs no message around it.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/kv/runs/placed_messages.hpp"
#include "operations/backup/save/backup_source.hpp"

namespace paxledger::backup {

class PlacesAsker {
 public:
  // What the nodes have said about the first places of a question.
  struct Verdict {
    std::size_t count = 0;  // of those places; at least 1
    std::string note;       // empty if no node can read them
    std::string content;
    bool has_majority = false;
    bool is_disputed = false;  // Some node has signed other content.
  };

  // The source must outlive it.
  explicit PlacesAsker(const BackupSource& source);

  // Precondition: there are places, and at most PlacesQuery::kPlacesMax.
  // Errors: unverified, if the nodes disagree; that of a node, if no majority answers.
  [[nodiscard]] Result<Verdict> ask(std::span<const kv::Place> places);
  // Says why a node could not help, the last time that one could not.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  struct Node {
    std::size_t endpoint = 0;
    unsigned failures = 0;  // errors in a row; after kAttemptsOfRequest, it is given up
    bool has_helped = true;
    std::optional<Error> silence;  // its last error, if that says nothing about its blocks
  };
  enum class Whom : std::uint8_t { majority, all };

  std::vector<kv::PlacesAnswer> collect(std::span<const kv::Place> places, Whom whom);
  std::optional<kv::PlacesAnswer> note_answer(Node& node, const client::Outcome& outcome);
  [[nodiscard]] Verdict judge(std::span<const kv::Place> places,
                              std::vector<kv::PlacesAnswer> answers) const;
  [[nodiscard]] Result<void> check_majority_answers() const;

  const BackupSource& source_;
  std::vector<Node> nodes_;
  std::string problem_;
};

}  // namespace paxledger::backup
