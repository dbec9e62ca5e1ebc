// Tells which keys belong to a Kubernetes, whatever its --etcd-prefix is.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "client/transport/client.hpp"
#include "undo/kube/objects/kinds.hpp"

namespace paxledger::kube {

// A prefix belongs to Kubernetes if it has the key of the namespace kube-system, which cannot be
// deleted. The answers are remembered, so use one object for one request.
class Prefixes {
 public:
  explicit Prefixes(client::Client& db) : db_(db) {}

  // Returns the kinds of the Kubernetes that has this key, or this beginning of keys; or null.
  [[nodiscard]] Result<const Kinds*> find(std::string_view key);
  // Tells whether the credentials could not read such a key, so that find() may have missed one.
  [[nodiscard]] bool was_denied() const { return was_denied_; }

 private:
  [[nodiscard]] bool may_follow_prefix(std::string_view rest) const;

  client::Client& db_;
  const Kinds built_in_;
  std::map<std::string, Kinds> found_;
  std::set<std::string> rejected_;
  bool was_denied_ = false;
};

}  // namespace paxledger::kube
