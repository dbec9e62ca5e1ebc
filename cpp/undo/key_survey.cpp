#include "undo/key_survey.hpp"

#include <memory>

#include "base/try.hpp"
#include "client/history/diff.hpp"
#include "client/history/kubernetes_keys.hpp"
#include "client/keys/writes.hpp"
#include "undo/kube/objects/prefixes.hpp"

namespace paxledger::undo {
namespace {

// Other programs also have keys such as /services/web, so the value decides.
Result<void> check_plain_value(std::string_view key, std::string_view value) {
  if (!client::read_kubernetes_meta(key, value)) return {};
  return Error{ErrorCode::unauthorized,
               client::in_quotes(key) +
                   " is an object of Kubernetes; to plan its undo, the console needs credentials "
                   "for the whole --etcd-prefix"};
}

}  // namespace

Result<KeySurvey> survey_keys(client::Client& db, const kv::DiffQuery& query,
                              const CheckSize& check_size) {
  const auto diff = std::make_shared<client::Diff>(query);
  kube::Prefixes prefixes(db);
  std::set<std::string> found;
  std::size_t keys = 0;
  std::size_t bytes = 0;
  while (diff->has_more()) {
    ASSIGN_OR_RETURN(page, client::await<Result<client::Diff::Page>>(
                               [&](const auto& done) { diff->next(db, {}, done); }));
    for (const auto& [before, last] : page) {
      ASSIGN_OR_RETURN(kinds, prefixes.find(last.key.view()));
      if (kinds != nullptr) {
        found.insert(kinds->prefix());
        continue;
      }
      if (prefixes.was_denied()) {
        if (before) RETURN_IF_ERROR(check_plain_value(last.key.view(), before->value.view()));
        if (last.value) RETURN_IF_ERROR(check_plain_value(last.key.view(), last.value->view()));
      }
      ++keys;
      bytes += last.key.size();
      if (before) bytes += before->value.size();
      if (last.value) bytes += last.value->size();
    }
    RETURN_IF_ERROR(check_size(keys, bytes));
  }
  return KeySurvey{diff->until(), std::move(found)};
}

}  // namespace paxledger::undo
