#include "network/config/run_record.hpp"

#include <unistd.h>

#include <string>

#include "base/os/input_file.hpp"
#include "base/os/replace_file.hpp"

namespace paxledger::config {
namespace {

constexpr std::string_view kRunRecordComment =
    "# The cluster has run in this folder. If that has no data, a start needs `up --new`.\n";

std::filesystem::path run_record_file(const Configuration& configuration) {
  return configuration.file.string() + ".has-run";
}

std::string run_record_head(const Configuration& configuration) {
  return std::string(kRunRecordComment) + configuration.data_dir.string() + "\n";
}

}  // namespace

void record_run(const Configuration& configuration) {
  if (configuration.is_incomplete() || !configuration.secret_key.empty()) return;
  std::string text = run_record_head(configuration);
  if (const auto choices = os::read_whole_file(configuration.data_dir / "local.yaml")) {
    text += *choices;
  }
  const auto stored = os::read_whole_file(run_record_file(configuration));
  if (stored && *stored == text) return;
  // A full disk must not prevent a start. The next start or stop tries again.
  (void)os::replace_file(run_record_file(configuration), text);
}

void forget_run(const Configuration& configuration) {
  std::error_code ignored;
  std::filesystem::remove(run_record_file(configuration), ignored);
}

std::optional<std::filesystem::path> recorded_data_dir(const Configuration& configuration) {
  std::error_code ignored;
  if (!std::filesystem::exists(run_record_file(configuration), ignored)) return std::nullopt;
  // A record that cannot be read still says that the cluster has run.
  const auto text = os::read_whole_file(run_record_file(configuration));
  if (!text || !text->starts_with(kRunRecordComment)) return configuration.data_dir;
  const std::string line = text->substr(kRunRecordComment.size());
  return line.substr(0, line.find('\n'));
}

std::string recorded_choices(const Configuration& configuration) {
  const std::string head = run_record_head(configuration);
  const auto text = os::read_whole_file(run_record_file(configuration));
  return text && text->starts_with(head) ? text->substr(head.size()) : "";
}

bool can_record_run(const Configuration& configuration) {
  return ::access(configuration.file.parent_path().c_str(), W_OK) == 0;
}

}  // namespace paxledger::config
