#include "servers/etcd/program/option_review.hpp"

#include <algorithm>
#include <array>

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "network/config/etcd_variables.hpp"
#include "servers/etcd/program/option_file.hpp"
#include "servers/etcd/program/option_values.hpp"

namespace paxledger::etcd {
namespace {

using Source = GivenOption::Source;

constexpr std::size_t kShownBytesMax = 512;

// Variables that etcd does not know, but whose user expects authentication. The scripts of
// Bitnami's image turn it on for the first two.
constexpr std::string_view kAuthVariables[] = {"ETCD_ROOT_PASSWORD", "ETCD_ROOT_PASSWORD_FILE",
                                               "ETCD_REQUIRE_AUTH"};

// Two spellings of one boolean get the same text.
std::string comparable_value(const GivenOption& given) {
  if (given.option->type == EtcdOption::Type::boolean) {
    if (const auto is_on = parse_boolean(given.value); is_on.ok()) return *is_on ? "true" : "false";
  }
  return std::string(trimmed(given.value));
}

Finding review_unknown_variable(const GivenOption& given) {
  if (!config::asks_etcd_for_protection(given.label, given.value))
    return {Verdict::harmless, given.label, "etcd has no such option"};
  return {Verdict::refused, given.label,
          "etcd has no such option, and the name looks like a protection; correct it, or unset it"};
}

Finding review_unknown(const GivenOption& given, const Flags& flags) {
  if (given.source == Source::file) return {Verdict::refused, given.label, given.value};
  if (given.source == Source::argument) {
    const std::string advice =
        suggest_option(given.label.substr(2), {flags.own_names.begin(), flags.own_names.end()});
    return {Verdict::refused, given.label, "unknown option" + advice};
  }
  if (std::ranges::count(kAuthVariables, given.label) == 0) return review_unknown_variable(given);
  if (flags.front.require_auth)
    return {Verdict::harmless, given.label, "it sets no password, but --require-auth is given"};
  return {Verdict::refused, given.label,
          "the front does not turn authentication on by itself; enable it with etcdctl unless the "
          "snapshot had it, and add --require-auth"};
}

Finding review_lacking(const GivenOption& given) {
  const EtcdOption& option = *given.option;
  const std::string value = comparable_value(given);
  if (value.empty() || value == option.harmless_value)
    return {Verdict::harmless, given.label, "that is the default of etcd"};
  const bool stops_start = option.is_protective || given.source != Source::variable;
  return {stops_start ? Verdict::refused : Verdict::harmless, given.label,
          std::string(option.note)};
}

// Returns the last argument that overrides `given`, which is an element of `all`; or null.
const GivenOption* find_override(const GivenOption& given, const std::vector<GivenOption>& all) {
  if (given.source == Source::file) return nullptr;
  if (given.source == Source::argument && given.option->type == EtcdOption::Type::urls)
    return nullptr;
  const GivenOption* last = nullptr;
  for (const GivenOption& other : all) {
    if (other.option == given.option && other.source == Source::argument) last = &other;
  }
  return last == &given ? nullptr : last;
}

Result<void> check_agreement(const GivenOption& of_file, const std::vector<GivenOption>& all) {
  for (const GivenOption& other : all) {
    if (other.option != of_file.option || find_override(other, all) != nullptr) continue;
    if (comparable_value(other) != comparable_value(of_file))
      return Error{ErrorCode::configuration,
                   other.label + " has another value; remove one of the two"};
  }
  return {};
}

// The options of a file that `given` names go to `of_file`.
Result<void> obey(const GivenOption& given, Flags& flags, std::vector<GivenOption>& of_file) {
  // An empty value mostly comes from a variable of the shell that is not set.
  if (trimmed(given.value).empty()) return Error{ErrorCode::configuration, "must not be empty"};
  if (given.source == Source::file) RETURN_IF_ERROR(check_agreement(given, flags.given));
  if (given.option->name != "config-file") return given.option->apply(given, flags);
  ASSIGN_OR_RETURN(path, parse_path(given.value));
  ASSIGN_OR_RETURN(options, read_option_file(path));
  of_file = std::move(options);
  return {};
}

Finding review_one(const GivenOption& given, Flags& flags, std::vector<GivenOption>& of_file) {
  if (given.option == nullptr) return review_unknown(given, flags);
  const EtcdOption& option = *given.option;
  if (option.verdict == Verdict::harmless)
    return {Verdict::harmless, given.label, std::string(option.note)};
  if (const GivenOption* const other = find_override(given, flags.given))
    return {Verdict::harmless, given.label, "the last " + other->label + " overrides it"};
  if (option.verdict == Verdict::refused) return review_lacking(given);
  if (!flags.listen.empty() && option.name.starts_with("listen-client-")) {
    if (given.source == Source::argument)
      return {Verdict::refused, given.label, "it excludes --listen; remove one of the two"};
    return {Verdict::harmless, given.label, "--listen overrides it"};
  }
  const auto applied = obey(given, flags, of_file);
  if (!applied) return {Verdict::refused, given.label, applied.error().message};
  return {Verdict::obeyed, given.label, printable(comparable_value(given), kShownBytesMax)};
}

}  // namespace

std::vector<Finding> review_options(Flags& flags) {
  std::vector<Finding> findings;
  // The list grows by the options of the file.
  while (findings.size() < flags.given.size()) {
    std::vector<GivenOption> of_file;
    findings.push_back(review_one(flags.given[findings.size()], flags, of_file));
    flags.given.insert(flags.given.end(), of_file.begin(), of_file.end());
  }
  return findings;
}

std::vector<Finding> review_table() {
  std::vector<Finding> findings;
  for (const EtcdOption& option : etcd_options()) {
    std::string note(option.note);
    if (!option.harmless_value.empty())
      note.append(" (harmless with =").append(option.harmless_value).append(")");
    findings.push_back({option.verdict, std::string("--").append(option.name), note});
  }
  return findings;
}

std::string format_findings(std::vector<Finding> findings) {
  constexpr std::array kVerdictColumn = {"obeyed    ", "harmless  ", "refused   "};
  std::ranges::stable_sort(findings, {}, &Finding::verdict);
  std::size_t width = 0;
  for (const Finding& finding : findings) width = std::max(width, finding.label.size());
  std::string text;
  for (const Finding& finding : findings) {
    text += kVerdictColumn.at(static_cast<std::size_t>(finding.verdict));
    text.append(finding.label).append(width + 2 - finding.label.size(), ' ');
    text.append(finding.note).append("\n");
  }
  return text;
}

}  // namespace paxledger::etcd
