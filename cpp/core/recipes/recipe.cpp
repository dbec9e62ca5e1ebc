#include "core/recipes/recipe.hpp"

#include "base/try.hpp"

namespace paxledger::recipes {

std::string Recipe::begin() {
  claim_ = {};
  transaction_ = first();
  return transaction_;
}

Result<Move> Recipe::take(std::string_view results, Revision revision) {
  ASSIGN_OR_RETURN(result, kv::decode_results(transaction_, results));
  ASSIGN_OR_RETURN(move, next(result, revision));
  transaction_ = move.transaction;
  return move;
}

Result<void> check_name(std::string_view what, std::string_view name) {
  if (kv::is_name(name)) return {};
  return Error{ErrorCode::bad_request, "invalid name of a " + std::string(what) + ": \"" +
                                           printable(name) + "\"; use 1 to 1024 bytes without #"};
}

bool is_bookkeeping(std::string_view key) {
  const std::string_view rest = key.substr(std::min(key.find('#'), key.size()));
  return rest.starts_with("#lock/") || rest.starts_with("#topic/group/") ||
         rest == "#topic/retention";
}

}  // namespace paxledger::recipes
