#include "cmdline/terminal/report.hpp"

#include <fmt/format.h>

#include <iostream>

#include "cmdline/terminal/json.hpp"
#include "cmdline/terminal/progress.hpp"

namespace paxledger::terminal {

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

Json error_json(const Error& error, bool outcome_unknown) {
  const bool timed_out = error.code == ErrorCode::timeout;
  Json json{{"error", timed_out && !outcome_unknown ? "timeout" : to_string(error.code)},
            {"message", error.message},
            {"outcome_unknown", outcome_unknown}};
  if (error.reason == Reason::gap) json["reason"] = "gap";
  return json;
}

ExitCode report(const CommonOptions& options, const Error& error, bool outcome_unknown) {
  end_progress();
  const Json json = error_json(error, outcome_unknown);
  if (options.json()) print(options, json, {});
  if (!options.json() || !std::cout.flush()) {
    const std::string code = json["error"];
    // The messages of these codes name the problem themselves.
    const bool is_complete = error.code >= ErrorCode::io || error.code == ErrorCode::bad_request ||
                             error.code == ErrorCode::too_large || error.message.starts_with(code);
    say(fmt::format("paxledger: {}{}", is_complete ? "" : code + ": ", error.message));
  }
  return exit_code_of(error.code);
}

ExitCode print(const CommonOptions& options, const Json& json, const std::string& text) {
  end_progress();
  std::ostream& out = options.is_output_taken ? std::cerr : std::cout;
  if (options.json() && options.amend) {
    Json amended = json;
    options.amend(amended);
    out << dump(amended);
  } else {
    out << (options.json() ? dump(json) : text);
  }
  if (options.json() || !text.ends_with('\n')) out << "\n";
  return ExitCode::ok;
}

}  // namespace paxledger::terminal
