#include "tools/cli/history/past_options.hpp"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <iostream>
#include <utility>

#include "base/os/input_file.hpp"
#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "client/history/diff.hpp"
#include "client/history/undo_start.hpp"
#include "network/config/moments.hpp"
#include "tools/cli/history/difference_list.hpp"

namespace paxledger::cli {
namespace {

std::string add_signers(Json& json, const std::vector<NodeId>& signers) {
  std::string text;
  for (const NodeId node : signers) {
    json["signers"].push_back(node.value());
    text += fmt::format("{}node {}", text.empty() ? "" : ", ", node.value());
  }
  return text;
}

// Returns a text such as "the history of config/a after revision 0, up to revision 17".
std::string question_text(const client::SignedAnswer& answer) {
  const kv::DiffQuery& question = answer.question;
  const auto& [from, to] = question.range;
  std::string keys = fmt::format("the keys from {} below {}", escape(from), escape(to));
  if (question.range == kv::KeyRange::of_prefix(from))
    keys = from.empty() ? "all keys" : "the keys that begin with " + escape(from);
  if (question.range.is_one_key()) keys = escape(from);
  const auto moment = [](const kv::Moment& asked, Revision revision) {
    const std::string time = asked.time ? format_time(asked.time->microseconds()) : "";
    return fmt::format("revision {}{}", revision.value(), time.empty() ? "" : " (" + time + ")");
  };
  return fmt::format(
      "the {} of {} after {}, up to {}{}{}", question.every_change ? "history" : "differences",
      keys, moment(question.since, answer.since), moment(question.until, answer.until),
      question.user ? ", by " + escape(*question.user) : "",
      question.limit == UINT64_MAX ? "" : fmt::format(", at most {}", question.limit));
}

// Returns a text such as "12 minutes ago", in the largest unit of which two have passed.
std::string time_ago_text(Timestamp time) {
  constexpr std::array<std::pair<std::int64_t, const char*>, 4> kUnits{
      {{86'400, "days"}, {3600, "hours"}, {60, "minutes"}, {1, "seconds"}}};
  const auto now = static_cast<std::int64_t>(os::wall_now().microseconds() / 1'000'000);
  const std::int64_t age = now - static_cast<std::int64_t>(time.microseconds() / 1'000'000);
  for (const auto& [seconds, name] : kUnits) {
    if (age >= 2 * seconds) return fmt::format("{} {} ago", age / seconds, name);
  }
  return age < -1 ? "ahead of this machine's clock" : "just now";
}

}  // namespace

Result<kv::Moment> parse_moment_option(const char* option, const std::optional<std::string>& text) {
  auto moment = text ? config::parse_moment(*text) : kv::Moment();
  if (moment) return moment;
  return Error{ErrorCode::configuration,
               fmt::format("invalid {}: {}", option, moment.error().message)};
}

Result<kv::Moment> moment_of(const char* option, const std::optional<std::string>& text) {
  ASSIGN_OR_RETURN(moment, parse_moment_option(option, text));
  if (const auto future = client::describe_future(option, moment)) say("warning: " + *future);
  return moment;
}

std::string moment_text(const kv::Moment& asked, Revision revision) {
  if (!asked.time) return fmt::format("revision {}", revision.value());
  return fmt::format("{} ({})", short_time(*asked.time), time_ago_text(*asked.time));
}

void add_filter_options(Command& command, std::vector<std::string>& only,
                        std::vector<std::string>& exclude) {
  const auto is_pattern = [](const std::string& text) {
    const auto pattern = client::KeyPattern::parse(text);
    return pattern ? std::string() : pattern.error().message;
  };
  command.option("--only", only, "Only keys to which this has happened")
      .one_of({"deleted", "changed", "created"})
      .comma_separated();
  command.option("--exclude", exclude, "Leave out the keys that match, such as 'config/tmp/*'")
      .shown_as("PATTERN")
      .check(is_pattern);
}

Result<Revision> revision_at(client::Client& client, const client::CallOptions& call,
                             const kv::Moment& moment) {
  if (moment.revision) return *moment.revision;
  return client::await<Result<Revision>>(
      [&](const auto& done) { client::find_revision(client, moment, call, done); });
}

Result<void> confirm(const std::string& summary) {
  std::cerr << summary << " Continue? [y/N] " << std::flush;
  std::string answer;
  if (!std::getline(std::cin, answer)) {
    std::cerr << "\n";
    return Error{ErrorCode::configuration, "nobody answered; add --yes. Nothing was written"};
  }
  std::erase_if(answer, [](char each) { return each == ' ' || each == '\r'; });
  for (const char* yes : {"y", "Y", "yes", "Yes", "YES"}) {
    if (answer == yes) return {};
  }
  return Error{ErrorCode::bad_request, "not confirmed; nothing was written"};
}

void add_verify_options(Command& command, VerifyAnswerArguments& arguments) {
  command.option("--verify", arguments.verify, "Demand an answer that a majority signed")
      .excludes({"--node"});
  add_keys_option(command, arguments.keys,
                  "File of `paxledger member keys` [those of the first use]");
  command
      .option("--backup", arguments.backup,
              "Read this file of `backup --history`, without a cluster")
      .input()
      .excludes({"--verify", "--node"});
  command.option("--save", arguments.save, "Save the signed answer, for `paxledger verify`")
      .path()
      .needs("--verify");
}

Result<void> VerifyAnswerArguments::check() const {
  if (keys.empty() || verify || !backup.empty()) return {};
  return Error{ErrorCode::configuration, "--keys requires --verify or --backup"};
}

Result<client::SignedAnswer> ask_verified(const CommonOptions& options,
                                          const Connection& connection,
                                          const VerifyAnswerArguments& arguments,
                                          const kv::DiffQuery& question, Json& json) {
  ASSIGN_OR_RETURN(verifier, connection.verifier(arguments.keys));
  std::optional<std::filesystem::path> file;
  if (!arguments.save.empty()) file = arguments.save;
  ASSIGN_OR_RETURN(verified, client::await<Result<client::VerifiedDiff>>([&](const auto& done) {
                     client::verify_diff(verifier, question, file, {}, done);
                   }));
  json["verified"] = true;
  const std::string signers = add_signers(json, verified.signers);
  json["dissent"] = verified.dissent;
  for (const std::string& sentence : verified.dissent) say("warning: " + sentence);
  if (!options.json()) {
    say(fmt::format("verified up to revision {}: signed by {}", verified.answer.until.value(),
                    signers));
  }
  return std::move(verified.answer);
}

Result<ExitCode> verify_answer_file(const CommonOptions& options, os::InputFile& file,
                                    const std::string& keys_file) {
  constexpr std::size_t kProofBytesMax = std::size_t{4} << 30;
  if (keys_file.empty()) {
    return Error{ErrorCode::configuration,
                 "a proof requires --keys, with what `paxledger member keys` printed"};
  }
  ASSIGN_OR_RETURN(keys, client::read_keys(keys_file));
  ASSIGN_OR_RETURN(bytes, file.read(kProofBytesMax));
  ASSIGN_OR_RETURN(answer, client::SignedAnswer::decode(SharedBytes(std::move(bytes))));
  ASSIGN_OR_RETURN(signers, answer.verify(keys));
  Json json{{"ok", true},
            {"question", question_text(answer)},
            {"since", answer.since.value()},
            {"until", answer.until.value()}};
  const std::string names = add_signers(json, signers);
  Listing listing(options);
  listing.open(json, "changes");
  listing.add_text(fmt::format("valid proof of {}; signed by {}\n", question_text(answer), names));
  const DifferenceList list(options, listing, {.is_history = answer.question.every_change});
  for (const kv::Difference& row : answer.rows) {
    if (auto added = list.add(row); !added) return listing.fail(added.error());
  }
  listing.close();
  return listing.finish();
}

}  // namespace paxledger::cli
