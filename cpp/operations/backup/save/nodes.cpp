#include "operations/backup/save/nodes.hpp"

#include <future>

namespace paxledger::backup {

std::vector<client::Outcome> Nodes::ask_all(std::string_view action, Duration timeout) const {
  invariant(names.size() == client.options().endpoints.size(), "each endpoint has a name");
  std::vector<std::future<client::Outcome>> answers;
  answers.reserve(names.size());
  for (std::size_t endpoint = 0; endpoint < names.size(); ++endpoint) {
    answers.push_back(client.admin(action, {}, {.deadline = timeout, .endpoint = endpoint}));
  }
  std::vector<client::Outcome> outcomes;
  outcomes.reserve(answers.size());
  for (auto& answer : answers) outcomes.push_back(answer.get());
  return outcomes;
}

std::vector<health::NodeReport> Nodes::read_status() const {
  std::vector<health::NodeReport> reports;
  reports.reserve(names.size());
  for (const client::Outcome& answer : ask_all("status", status_timeout)) {
    const std::string_view status = answer.ok() ? answer.value.view() : "{}";
    reports.push_back({client::NodeStatus::parse(status), answer.ok()});
  }
  return reports;
}

}  // namespace paxledger::backup
