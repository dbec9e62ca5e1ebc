// Looks at the differences of a period without keeping them, before a plan of bounded size.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "client/transport/client.hpp"

namespace paxledger::undo {

// Gets the number of keys so far, and the bytes of their names and values.
using CheckSize = std::function<Result<void>(std::size_t keys, std::size_t bytes)>;

struct KeySurvey {
  Revision until;
  std::set<std::string> kubernetes_prefixes;  // that have differences, which are not counted
};

// Errors: those of `check_size` and of a diff; unauthorized, if the credentials cannot tell whether
// an object belongs to Kubernetes.
[[nodiscard]] Result<KeySurvey> survey_keys(client::Client& db, const kv::DiffQuery& query,
                                            const CheckSize& check_size);

}  // namespace paxledger::undo
