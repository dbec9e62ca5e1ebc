#include "cli/report.hpp"

#include <fmt/format.h>

#include <iostream>

#include "cli/escape.hpp"
#include "cli/json.hpp"

namespace paxledger::cli {

ExitCode exit_code_of(ErrorCode code) {
  switch (code) {
    case ErrorCode::ok:
      return ExitCode::ok;
    case ErrorCode::not_found:
      return ExitCode::not_found;
    case ErrorCode::compare_failed:
      return ExitCode::compare_failed;
    case ErrorCode::no_quorum:
    case ErrorCode::overloaded:
    case ErrorCode::shutting_down:
    case ErrorCode::repairing:
      return ExitCode::no_quorum;
    case ErrorCode::timeout:
      return ExitCode::timeout;
    case ErrorCode::too_large:
    case ErrorCode::session_expired:
    case ErrorCode::unauthorized:
    case ErrorCode::bad_request:
    case ErrorCode::pruned:
      return ExitCode::refused;
    case ErrorCode::configuration:
      return ExitCode::usage;
    case ErrorCode::damaged:
    case ErrorCode::unverified:
      return ExitCode::corrupt;
    case ErrorCode::io:
    case ErrorCode::disk_full:
      break;
  }
  return ExitCode::other;
}

ExitCode report(const CommonOptions& options, const Error& error, bool outcome_unknown) {
  const bool timed_out = error.code == ErrorCode::timeout;
  const std::string_view code = timed_out && !outcome_unknown ? "timeout" : to_string(error.code);
  if (options.json()) {
    std::cout << dump({{"error", code},
                       {"message", error.message},
                       {"outcome_unknown", outcome_unknown}})
              << "\n";
  } else {
    // The messages of these codes name the problem themselves.
    const bool is_complete = error.code >= ErrorCode::io || error.code == ErrorCode::bad_request ||
                             error.code == ErrorCode::too_large || error.message.starts_with(code);
    std::cerr << fmt::format("paxledger: {}{}{}\n", is_complete ? "" : code,
                             is_complete ? "" : ": ", escape_message(error.message));
  }
  return exit_code_of(error.code);
}

ExitCode print(const CommonOptions& options, const Json& json, const std::string& text) {
  std::cout << (options.json() ? dump(json) : text);
  if (options.json() || !text.ends_with('\n')) std::cout << "\n";
  return ExitCode::ok;
}

}  // namespace paxledger::cli
