#include "tools/cli/compat/old_names.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <memory>
#include <string>
#include <vector>

#include "network/config/quantities.hpp"
#include "tools/cli/compat/old_commands.hpp"
#include "tools/cli/compat/old_fields.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

void warn_of_old(std::string_view name, std::string_view successor) {
  say(fmt::format("warning: `{}` is deprecated; use `{}`", name, successor));
}

// The arguments of a command line, before it is parsed.
class Words {
 public:
  explicit Words(std::vector<std::string>& all) : all_(&all) {
    bool options_ended = false;
    for (std::size_t i = 0; i < all.size(); ++i) {
      const std::string& word = all[i];
      if (options_ended || word.size() < 2 || word[0] != '-' ||
          std::isdigit(static_cast<unsigned char>(word[1])) != 0) {
        operands_.push_back(i);
      } else if (word == "--") {
        options_ended = true;
      } else {
        options_.push_back(i);
        if (needs_next_word(word)) ++i;
      }
    }
  }

  // Returns word `n` of those that are neither an option nor its value. Word 0 is the command.
  [[nodiscard]] std::string operand(std::size_t n) const {
    return n < operands_.size() ? (*all_)[operands_[n]] : std::string();
  }
  [[nodiscard]] std::size_t operands() const { return operands_.size(); }
  [[nodiscard]] std::vector<std::string>::iterator at_operand(std::size_t n) const {
    return all_->begin() + static_cast<std::ptrdiff_t>(operands_[n]);
  }
  // Finds `NAME` or `NAME=…`, or returns the end.
  [[nodiscard]] std::vector<std::string>::iterator at_option(const std::string& name) const {
    for (const std::size_t i : options_) {
      const auto word = all_->begin() + static_cast<std::ptrdiff_t>(i);
      if (*word == name || word->starts_with(name + "=")) return word;
    }
    return all_->end();
  }

 private:
  // Knows only the flags of the commands that are rewritten.
  static bool needs_next_word(std::string_view option) {
    for (const std::string_view flag : {"-h", "--help", "--version", "--full", "--pause",
                                        "--minimize", "--stop-at-first", "--play", "--outcomes"}) {
      if (option == flag) return false;
    }
    return option.starts_with("--") ? option.find('=') == std::string_view::npos
                                    : option.size() == 2;
  }

  std::vector<std::string>* all_;
  std::vector<std::size_t> operands_;
  std::vector<std::size_t> options_;
};

// cas KEY REVISION VALUE. Without all three, `put` would find a value missing, and writes nothing.
void rewrite_cas(std::vector<std::string>& arguments, const Words& words) {
  warn_of_old("cas", "put --if-revision");
  *words.at_operand(0) = "put";
  if (words.operands() < 3) return;
  const std::string option = "--if-revision=" + words.operand(2);
  arguments.erase(words.at_operand(2));
  arguments.insert(words.at_operand(0) + 1, option);
}

void rewrite_chain(CommonOptions& common, const Words& words) {
  const std::string old = words.operand(1);
  if (old != "show" && old != "verify" && old != "export") return;
  const std::string successor = old == "show" ? "log" : old;
  warn_of_old("chain " + old, successor);
  if (old == "verify") {
    const bool is_export = words.at_option("--history") != common.arguments.end();
    common.amend = is_export ? add_old_export_fields : add_old_histories;
  }
  *words.at_operand(0) = successor;
  common.arguments.erase(words.at_operand(1));
}

void rewrite_fault_node(std::vector<std::string>& arguments, const Words& words) {
  const auto pause = words.at_option("--pause");
  const bool pauses = pause != arguments.end() && *pause == "--pause";
  warn_of_old(pauses ? "fault node --pause" : "fault node", pauses ? "fault pause" : "fault kill");
  *words.at_operand(1) = pauses ? "pause" : "kill";
  if (pauses) arguments.erase(pause);
}

// The simulator no longer alters blocks on their way, only those of a node.
void rewrite_tampering(std::vector<std::string>& arguments, const Words& words) {
  constexpr std::string_view kOld = "tampering";
  auto kinds = words.at_option("--faults");
  if (kinds != arguments.end() && *kinds == "--faults") ++kinds;
  if (kinds == arguments.end()) return;
  const std::size_t begin = kinds->find('=') + 1;  // 0 without one
  const std::size_t at = ("," + kinds->substr(begin) + ",").find(fmt::format(",{},", kOld));
  if (at == std::string::npos) return;
  warn_of_old("--faults tampering", "--faults forgery");
  kinds->replace(begin + at, kOld.size(), "forgery");
}

// --deadline now means --timeout, except for the commands that had both.
std::shared_ptr<const Duration> add_old_deadline(CommandLine& line, CommonOptions& common,
                                                 const std::string& command) {
  const auto deadline = std::make_shared<Duration>(0);
  const bool is_apart = command == "status" || command == "queue" || command == "kv";
  line.program.option("--deadline", *deadline, "").hidden();
  line.after_parsing = [&line, &common, deadline, is_apart] {
    if (!line.program.has("--deadline")) return;
    warn_of_old("--deadline", "--timeout");
    if (!is_apart && common.timeout == Duration::zero()) common.timeout = *deadline;
  };
  return deadline;
}

// `up` lets a node without data fetch the history by itself.
void add_old_rejoin(CommandLine& line) {
  const auto nodes = std::make_shared<std::vector<std::uint32_t>>();
  const auto warn_once = [nodes](const std::string&) {
    if (nodes->empty()) warn_of_old("up --rejoin", "up");
    return std::string();
  };
  line.program.command_named("up")
      .option("--rejoin", *nodes, "")
      .comma_separated()
      .hidden()
      .check(warn_once);
}

// Accepts sizes with a fraction, such as 1.5KiB.
void add_old_sizes(CommandLine& line) {
  const auto to_bytes = [](std::string& text) {
    const auto bytes = config::parse_size(text);
    if (bytes && text.find('.') != std::string::npos) text = std::to_string(*bytes);
    return std::string();
  };
  auto& checks = line.program.command_named("bench").option_named("--value-size").checks;
  checks.insert(checks.begin(), to_bytes);
}

}  // namespace

void accept_old_names(CommandLine& line, CommonOptions& common) {
  std::vector<std::string>& arguments = common.arguments;
  const Words words(arguments);
  const std::string command = words.operand(0);
  const std::string second = words.operand(1);
  const auto deadline = add_old_deadline(line, common, command);
  if (command == "up" || command == "down" ||
      (command == "fault" && (second == "link" || second == "node" || second == "heal"))) {
    common.amend = add_old_done;
  }
  if (command == "up") {
    add_old_rejoin(line);
  } else if (command == "status") {
    common.amend = add_old_status_fields;
  } else if (command == "del") {
    warn_of_old("del", "delete");
    *words.at_operand(0) = "delete";
  } else if (command == "cas") {
    rewrite_cas(arguments, words);
  } else if (command == "chain") {
    rewrite_chain(common, words);
  } else if (command == "kv") {
    warn_of_old("kv", "scan --node N --consistency local");
    add_old_kv_command(line, deadline);
  } else if (command == "fault" && second == "link") {
    warn_of_old("fault link", "fault cut|drop|delay|duplicate|reorder");
    add_old_link_command(line);
  } else if (command == "fault" && second == "node") {
    rewrite_fault_node(arguments, words);
  } else if (command == "bench") {
    add_old_sizes(line);
  } else if (command == "sim") {
    rewrite_tampering(arguments, words);
    common.amend = add_old_sim_fields;
  }
}

}  // namespace paxledger::cli
