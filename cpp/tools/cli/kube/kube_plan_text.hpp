// Shows the rows and notes of a plan, as text and as JSON.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/kube/kube_commands.hpp"
#include "undo/kube/plans/plan.hpp"

namespace paxledger::cli {

class KubePlanPrinter {
 public:
  KubePlanPrinter(const kube::Selection& selection, const kube::DiffStyle& style)
      : selection_(selection), style_(style) {}

  [[nodiscard]] std::string plan_text(const kube::Plan& plan) const;
  [[nodiscard]] std::string rows_text(const std::vector<kube::Row>& rows) const;
  [[nodiscard]] Json rows_json(const std::vector<kube::Row>& rows) const;
  [[nodiscard]] Json notes_json(const std::vector<kube::Note>& notes) const;

 private:
  [[nodiscard]] arguments::Words diff_of(const kube::Row& row) const;
  [[nodiscard]] std::string row_text(const kube::Row& row) const;
  [[nodiscard]] std::string note_text(const kube::Note& note) const;

  const kube::Selection& selection_;
  const kube::DiffStyle& style_;
};

// Returns each command on a line of its own.
[[nodiscard]] std::string indented_commands(const std::vector<std::string>& commands);

}  // namespace paxledger::cli
