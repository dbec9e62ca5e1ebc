#include "recipes/recipe.hpp"

#include <charconv>

namespace paxledger::recipes {

std::string Recipe::begin() {
  claim_ = {};
  return transaction_ = first();
}

Result<Move> Recipe::take(std::string_view results, Revision revision) {
  const auto result = kv::decode_results(transaction_, results);
  auto move = result ? next(*result, revision) : result.error();
  if (move) transaction_ = move->transaction;
  return move;
}

Result<void> check_name(std::string_view what, std::string_view name) {
  if (!name.empty() && name.size() <= kNameBytesMax && name.find('#') == std::string::npos)
    return {};
  return Error{ErrorCode::bad_request, "invalid name of a " + std::string(what) + ": \"" +
                                           printable(name) + "\"; use 1 to 1024 bytes without #"};
}

bool is_bookkeeping(std::string_view key) {
  const std::string_view rest = key.substr(std::min(key.find('#'), key.size()));
  return rest.starts_with("#lock/") || rest.starts_with("#topic/group/") ||
         rest == "#topic/retention";
}

kv::KeyRange numbered_keys(const std::string& prefix) {
  return kv::KeyRange::of_prefix(prefix + "0");  // no revision has 20 digits
}

Revision number_in(std::string_view key) {
  if (key.size() < kv::kNumberDigits) return {};
  const char* const end = key.data() + key.size();
  std::uint64_t number = 0;
  return Revision(std::from_chars(end - kv::kNumberDigits, end, number).ptr == end ? number : 0);
}

}  // namespace paxledger::recipes
