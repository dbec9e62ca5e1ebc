#include "network/net/sockets/local_users.hpp"

#include <algorithm>
#include <string_view>

#include "base/bytes.hpp"

namespace paxledger::net {
namespace {

constexpr const char* kAllLocalUsers = "all";

// Commas separate the users of an option, and a leading dash would begin another option.
bool is_user_word(std::string_view word) {
  const auto is_odd = [](unsigned char c) { return c <= ' ' || c == ',' || c == ':'; };
  return !word.empty() && !word.starts_with('-') && std::ranges::none_of(word, is_odd);
}

}  // namespace

Result<LocalUsers> LocalUsers::parse(const std::vector<std::string>& words) {
  if (words.size() == 1 && words.front() == kAllLocalUsers) return LocalUsers{.is_all = true};
  for (const std::string& word : words) {
    if (word == kAllLocalUsers) {
      return Error{ErrorCode::configuration, "found all beside other users, expected it alone"};
    }
    if (!is_user_word(word)) {
      return Error{ErrorCode::configuration,
                   "found \"" + printable(word) + "\", expected the name or the number of a user"};
    }
  }
  return LocalUsers{.listed = words};
}

std::vector<std::string> LocalUsers::words() const {
  return is_all ? std::vector<std::string>{kAllLocalUsers} : listed;
}

}  // namespace paxledger::net
