// The part of an object's content that controllers decide, and that an undo leaves as it is:
//  - the replicas of an object that has an autoscaler,
//  - the rules of a ClusterRole that aggregates others,
//  - and what is filled in once, such as the volume of a claim or the node of a Pod.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "undo/kube/plans/plan.hpp"

namespace paxledger::kube {

// Returns the old value of the row with these fields of `present`. Precondition: it has `old`.
[[nodiscard]] SharedBytes content_for(const Row& row, std::string_view present);

// Tells whether two versions of the row's object differ at most in these fields.
[[nodiscard]] bool has_same_own_content(const Row& row, std::string_view earlier,
                                        std::string_view later);

// Knows the autoscalers of one state, by default the present.
class Autoscalers {
 public:
  Autoscalers(Store& store, const Kinds& kinds, std::optional<Revision> state = {})
      : store_(store), kinds_(kinds), state_(state) {}

  // Sets `row.autoscaler` if one is in charge of this version of the object.
  Result<void> mark(Row& row, std::string_view value);

 private:
  struct Autoscaler {
    std::string name;
    const Kind* kind = nullptr;  // of its target
    std::string target;
    bool scales_to_zero = false;
    bool is_encrypted = false;
  };

  Result<void> read(const std::string& namespace_name);

  Store& store_;
  const Kinds& kinds_;
  std::optional<Revision> state_;
  std::map<std::string, std::vector<Autoscaler>> by_namespace_;
};

}  // namespace paxledger::kube
