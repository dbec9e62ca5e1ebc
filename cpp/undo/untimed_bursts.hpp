// Joins the changes of an outage into bursts, by the rules of bursts.hpp.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "undo/kube/bursts/burst.hpp"
#include "undo/kube/objects/kinds.hpp"

namespace paxledger::undo {

class UntimedBursts {
 public:
  static constexpr std::uint64_t kRevisionsApartMax = 100;

  // For plain keys, it has only `changes` and `deletes`.
  struct Found : kube::Burst {
    bool has_objects = false;
  };

  explicit UntimedBursts(kv::Grouping grouping) : grouping_(grouping) {}

  // add_key() and add_object() take the newest change first.
  void add_key(const kv::PastChange& change);
  void add_object(const kv::PastChange& change, const kube::Kinds& kinds,
                  const kube::ObjectName& name);
  // Returns the bursts, the latest first.
  [[nodiscard]] std::vector<Found> finish();

 private:
  void add(const std::string& group, Found part);
  void follow_namespace(const std::string& place, const kv::PastChange& change,
                        bool is_terminating);
  void end(const std::string& group);

  kv::Grouping grouping_;
  std::map<std::string, Found> open_;  // by group
  std::vector<Found> ended_;
};

}  // namespace paxledger::undo
