#include "network/config/secrets.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "base/try.hpp"
#include "network/net/input_file.hpp"

namespace paxledger::config {

// Z85 has no character that YAML treats in a special way between double quotes.
bool is_key(std::string_view text) {
  constexpr std::size_t kCharacters = 40;
  constexpr std::string_view kZ85 = ".-:+=^!/*?&<>()[]{}@%$#";
  return text.size() == kCharacters && std::all_of(text.begin(), text.end(), [&](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                  kZ85.find(c) != std::string_view::npos;
         });
}

Result<void> check_private(const std::filesystem::path& path) {
  namespace fs = std::filesystem;
  std::error_code missing;
  const fs::file_status status = fs::status(path, missing);
  const fs::perms open = status.permissions() & (fs::perms::group_all | fs::perms::others_all);
  if (!fs::is_regular_file(status) || open == fs::perms::none) return {};
  return Error{ErrorCode::configuration,
               path.string() + ": other users may read this secret; chmod 600 it"};
}

Result<std::string> read_secret(const std::filesystem::path& path) {
  std::error_code unknown;
  if (!std::filesystem::exists(path, unknown) && !unknown) return std::string();
  const auto text = net::read_whole_file(path);
  if (!text) return Error{ErrorCode::configuration, text.error().message};
  std::string secret = first_word(*text);
  if (secret.empty()) return secret;
  RETURN_IF_ERROR(check_private(path));
  return secret;
}

}  // namespace paxledger::config
