#include "cmdline/arguments/manual.hpp"

#include <cctype>

#include "cmdline/arguments/help.hpp"

namespace paxledger::arguments {
namespace {

// Returns one line of text. Dashes and quotes stay ASCII, so that a reader can copy a command.
std::string roff_line(std::string_view text) {
  std::string line = text.starts_with('.') ? "\\&" : "";
  for (const char each : text) {
    switch (each) {
      case '\\':
        line += "\\e";
        break;
      case '-':
        line += "\\-";
        break;
      case '\'':
        line += "\\(aq";
        break;
      case '`':
        line += "\\(ga";
        break;
      case '"':
        line += "\\(dq";
        break;
      default:
        line += each;
    }
  }
  // Without a converter before it, groff cannot read UTF-8.
  constexpr std::string_view kEllipsis = "…";
  for (auto at = line.find(kEllipsis); at != std::string::npos; at = line.find(kEllipsis)) {
    line.replace(at, kEllipsis.size(), "\\&...");
  }
  return line + "\n";
}

std::string in_capitals(std::string text) {
  for (char& letter : text) letter = static_cast<char>(std::toupper(letter));
  return text;
}

}  // namespace

std::string manual_name(const Command& command) {
  return join(command.path(), "-");
}

std::string manual_page(const Command& command) {
  const std::string name = manual_name(command);
  const std::string& version = command.program().version;
  std::string page = ".TH " + in_capitals(name) + " 1 \"\" \"" +
                     version.substr(0, version.find(" (")) +
                     "\" \"Paxledger Manual\"\n.nr HY 0\n.nh\n.ad l\n";
  page += ".SH NAME\n" + roff_line(name + " - " + command.summary);
  page += ".SH SYNOPSIS\n.B " + roff_line(synopsis(command));
  for (const Section& section : sections_of(command)) {
    page += ".SH " + roff_line(in_capitals(section.title));
    for (const Section::Entry& entry : section.entries)
      page += ".TP\n.B " + roff_line(entry.term) + roff_line(entry.text);
  }
  if (!command.notes.empty()) page += ".SH NOTES\n" + roff_line(command.notes);
  if (!command.examples.empty()) page += ".SH EXAMPLES\n";
  for (const Command::Example& example : command.examples) {
    page += ".PP\n" + roff_line(example.purpose + ":");
    page += ".RS\n.EX\n" + roff_line(example.line) + ".EE\n.RE\n";
  }
  Words related;
  for (const Command* above = command.parent; above != nullptr; above = above->parent)
    related.push_back(manual_name(*above) + "(1)");
  for (const Command& below : command.commands) related.push_back(manual_name(below) + "(1)");
  if (!related.empty()) page += ".SH SEE ALSO\n" + roff_line(join(related, ", "));
  return page;
}

}  // namespace paxledger::arguments
