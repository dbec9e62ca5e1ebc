#include "client/history/undo_refusal.hpp"

#include <algorithm>
#include <string>

#include "client/history/kubernetes_keys.hpp"
#include "client/keys/writes.hpp"

namespace paxledger::client {
namespace {

Error refused_undo(const std::string& problem, const char* advice) {
  return {ErrorCode::bad_request, problem + "; nothing was written. " + advice};
}

}  // namespace

std::optional<Error> refusal_of_patterns(const DiffFilter& filter,
                                         std::span<const kv::Difference> differences) {
  for (const KeyPattern& pattern : filter.exclude) {
    const auto matches = [&pattern](const kv::Difference& each) {
      return pattern.matches(each.last.key.view());
    };
    if (differences.empty() || std::ranges::any_of(differences, matches)) continue;
    return refused_undo("the pattern " + in_quotes(pattern.text()) + " excludes nothing",
                        "Leave it out, or make it match whole keys, as in 'config/tmp/*'");
  }
  return std::nullopt;
}

std::optional<Error> refusal_of_plan(const recipes::UndoPlan& plan, const UndoQuery& query) {
  const auto object = query.takes_objects ? plan.changes.end()
                                          : std::ranges::find_if(plan.changes, is_change_of_object);
  if (object != plan.changes.end()) {
    return refused_undo(
        in_quotes(object->last.key.view()) +
            " is an object of Kubernetes, and a plain undo also sets back the work of its "
            "controllers and of other teams",
        "Use `paxledger kube undelete` or `paxledger kube undo`, or insist with --as-plain-keys "
        "(in a program, as_plain_keys)");
  }
  if (plan.left_alone.empty() || query.allows_partial) return std::nullopt;
  const auto& [first, why] = plan.left_alone.front();
  std::string problem =
      in_quotes(first.last.key.view()) + " cannot go back, because " + std::string(to_string(why));
  if (plan.left_alone.size() > 1) {
    problem += ", nor can " + std::to_string(plan.left_alone.size() - 1) + " more";
  }
  return refused_undo(
      problem, "To take back the other keys, add --allow-partial (in a program, allow_partial)");
}

std::optional<Error> refusal_of_user(const recipes::UndoPlan& plan, const UndoQuery& query) {
  if (!query.user || !plan.changes.empty() || !plan.left_alone.empty()) return std::nullopt;
  return Error{ErrorCode::not_found,
               "found no change by " + in_quotes(*query.user) +
                   " to take back; nothing was written. `paxledger activity` shows who has "
                   "changed which keys"};
}

Error refusal_of_empty_backup(const UndoQuery& query) {
  const std::string keys = query.key ? in_quotes(*query.key)
                                     : "that begins with " + in_quotes(query.prefix.value_or(""));
  return refused_undo("the backup has no key " + keys,
                      "To delete what it lacks, add --only created");
}

}  // namespace paxledger::client
