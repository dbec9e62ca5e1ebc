#include "network/config/typed_path.hpp"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdlib>

#include "base/text.hpp"

namespace paxledger::config {
namespace {

// Returns the home of `user`, or that of this process if `user` is empty. The result is empty if
// there is none.
std::string home_of(const std::string& user) {
  const char* const own = std::getenv("HOME");
  if (user.empty() && own != nullptr && *own == '/') return own;
  std::array<char, 16'384> buffer{};
  passwd entry{};
  passwd* known = nullptr;
  if (user.empty()) {
    ::getpwuid_r(::getuid(), &entry, buffer.data(), buffer.size(), &known);
  } else {
    ::getpwnam_r(user.c_str(), &entry, buffer.data(), buffer.size(), &known);
  }
  return known != nullptr ? known->pw_dir : "";
}

bool has_variable(std::string_view text) {
  if (text.find("${") != std::string_view::npos) return true;
  return std::ranges::any_of(std::filesystem::path(text), [](const std::filesystem::path& part) {
    const std::string& name = part.native();
    const bool is_of_windows = name.size() > 2 && name.starts_with('%') && name.ends_with('%');
    return is_of_windows || (name.size() > 1 && name[0] == '$' &&
                             std::isalpha(static_cast<unsigned char>(name[1])) != 0);
  });
}

bool names_home(std::string_view first_part) {
  return first_part.starts_with('~') || first_part == "$HOME" || first_part == "${HOME}";
}

Result<std::filesystem::path> meant_folder(std::string_view text) {
  if (text.starts_with("./") || text.starts_with("/./")) return std::filesystem::path(text);
  if (text.starts_with("“") || text.starts_with("‘") || text.starts_with("„")) {
    return Error{ErrorCode::configuration, "YAML needs straight quotes, not typographic ones"};
  }
  const std::size_t slash = std::min(text.find('/'), text.size());
  if (has_variable(names_home(text.substr(0, slash)) ? text.substr(slash) : text)) {
    return Error{ErrorCode::configuration,
                 "only ~ and $HOME are expanded; write the path out, or begin it with ./ or /./ "
                 "if it is meant as it stands"};
  }
  return expand_home(text);
}

}  // namespace

Result<std::filesystem::path> expand_home(std::string_view text) {
  const std::string_view first = text.substr(0, text.find('/'));
  if (!names_home(first)) return std::filesystem::path(text);
  const std::string user(first.starts_with('~') ? first.substr(1) : "");
  const std::string home = home_of(user);
  if (!home.empty()) return std::filesystem::path(home + std::string(text.substr(first.size())));
  return Error{ErrorCode::configuration,
               user.empty() ? "this user has no home folder" : "there is no user " + user};
}

Result<Folder> configured_folder(std::string_view text, const std::filesystem::path& base) {
  const auto literal = (base / text).lexically_normal();
  const auto meant = meant_folder(text);
  if (meant && (base / *meant).lexically_normal() == literal) return Folder{literal, {}};
  // What cannot be looked at may have data.
  std::error_code error;
  const bool is_empty = std::filesystem::is_empty(literal, error);
  if (error ? error != std::errc::no_such_file_or_directory : !is_empty) {
    return Folder{literal, "the files stay in " + shell_word(literal.string()) +
                               ", where the name was not expanded. To change that, stop the nodes, "
                               "and move that folder"};
  }
  if (!meant) return meant.error();
  return Folder{(base / *meant).lexically_normal(), {}};
}

}  // namespace paxledger::config
