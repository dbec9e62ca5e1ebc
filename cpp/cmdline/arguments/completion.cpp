#include "cmdline/arguments/completion.hpp"

namespace paxledger::arguments {
namespace {

constexpr std::string_view kBashScript = R"sh(# Load with: source <(paxledger completion bash)
_paxledger() {
  local words=() word candidate glue=
  # Bash splits words at = and :, so join those again.
  for word in "${COMP_WORDS[@]:0:COMP_CWORD+1}"; do
    if [[ $word == [=:] || $glue ]]; then words[${#words[@]}-1]+=$word; else words+=("$word"); fi
    if [[ $word == [=:] ]]; then glue=yes; else glue=; fi
  done
  COMPREPLY=()
  while IFS=$'\t' read -r candidate _; do
    if [[ $candidate == :files ]]; then compopt -o default; else COMPREPLY+=("${candidate#*=}"); fi
  done < <("${words[0]/#\~/$HOME}" __complete "${words[@]:1}" 2>/dev/null)
}
complete -F _paxledger paxledger
)sh";

constexpr std::string_view kZshScript = R"sh(#compdef paxledger
# Load after compinit with: source <(paxledger completion zsh)
_paxledger() {
  local -a lines
  lines=(${(f)"$(${~words[1]} __complete "${(@)words[2,CURRENT]}" 2>/dev/null)"})
  if [[ $lines[1] == :files ]]; then
    compset -P '--*='
    _files
  else
    lines=(${lines%$'\t'})
    lines=(${lines/$'\t'/:})
    _describe paxledger lines
  fi
}
if [[ $funcstack[1] == _paxledger ]]; then _paxledger; else compdef _paxledger paxledger; fi
)sh";

constexpr std::string_view kFishScript = R"sh(# Load with: paxledger completion fish | source
function __paxledger_candidates
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l program (string replace -r '^~' $HOME -- $words[1])
    set -e words[1]
    $program __complete $words "$current" 2>/dev/null
end
complete -c paxledger -f -a '(__paxledger_candidates | string match -v :files)'
complete -c paxledger -F -n '__paxledger_candidates | string match -q :files'
)sh";

// Where the complete words of a command line have led.
struct Position {
  const Command* command = nullptr;
  const Option* waiting = nullptr;  // The next word is its value.
  std::size_t arguments = 0;
  bool options_ended = false;

  void advance(const std::string& word) {
    if (waiting != nullptr) {
      waiting = nullptr;
    } else if (word == "--") {
      options_ended = true;
    } else if (!options_ended && word.size() > 1 && word.starts_with('-')) {
      const Option* const option = command->find_option(word);
      if (option != nullptr && !option->is_flag()) waiting = option;
    } else if (const Command* const below = command->find_command(word)) {
      // The words after `help` are commands again.
      if (word != "help") command = below;
    } else {
      ++arguments;
    }
  }

  [[nodiscard]] const Option* next_argument() const {
    std::size_t place = 0;
    for (const Option& option : command->options) {
      if (!option.is_argument()) continue;
      if (place == arguments || option.is_list) return &option;
      ++place;
    }
    return nullptr;
  }
};

struct Candidates {
  std::string typed;
  std::string lines;

  void offer(const std::string& word, const std::string& description) {
    if (word.starts_with(typed)) lines += word + "\t" + description + "\n";
  }

  void offer_values(const Option* option, const std::string& before = {}) {
    if (option == nullptr) return;
    if (option->type == "FILE" || option->type == "PATH") lines = ":files\n";
    for (const std::string& choice : option->choices) offer(before + choice, "");
  }

  void offer_options(const Command& command) {
    for (const Option* const option : command.visible_options()) {
      for (const std::string& name : option->names) {
        if (name.starts_with("--")) offer(name, option->help);
      }
    }
    offer("--help", "Show the help");
    if (!command.version.empty()) offer("--version", "Show the version");
  }
};

}  // namespace

Completion complete(const Command& program, Words words) {
  if (words.empty()) words.emplace_back();
  const std::string typed = words.back();
  words.pop_back();
  Position at{&program};
  for (const std::string& word : words) at.advance(word);

  Candidates found{typed, {}};
  const std::size_t equals = typed.find('=');
  if (at.waiting != nullptr) {
    found.offer_values(at.waiting);
  } else if (at.options_ended || !typed.starts_with('-')) {
    for (const Command& below : at.command->commands) found.offer(below.name, below.summary);
    found.offer_values(at.next_argument());
  } else if (equals != std::string::npos) {
    found.offer_values(at.command->find_option(typed.substr(0, equals)),
                       typed.substr(0, equals + 1));
  } else {
    found.offer_options(*at.command);
  }
  return {at.command, found.lines};
}

std::string_view completion_script(std::string_view shell) {
  if (shell == "bash") return kBashScript;
  return shell == "zsh" ? kZshScript : kFishScript;
}

}  // namespace paxledger::arguments
