// The plan of an undo, as a page shows it: numbered rows, of which the user ticks some.
//
// There are two kinds. Plain keys go back as with `paxledger undo` (key_plan.cpp), and Kubernetes'
// objects as with `paxledger kube` (object_plan.cpp).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "client/transport/client.hpp"
#include "tools/console/event_log.hpp"
#include "undo/planner.hpp"

namespace paxledger::console {

struct PlanQuery {
  std::string prefix;
  Revision since;
  std::optional<Revision> until;    // nothing: now
  std::optional<std::string> user;  // only for plain keys

  // Filters for a prefix that belongs to Kubernetes. An empty name selects all.
  bool only_undeletes = false;
  std::string namespace_name;
  std::string kind;
  std::string file;  // the configuration that the commands of the plan name
};

struct PlanRow {
  // What the undo does. The last two write nothing.
  enum class Effect : std::uint8_t { restore, revert, remove, blocked, none };

  std::string key;
  Effect effect = Effect::none;
  std::optional<SharedBytes> before;
  std::optional<SharedBytes> after;
  Json details;  // further members for the page

  [[nodiscard]] bool writes() const { return effect < Effect::blocked; }
};

// The keys of the ticked rows. There is at least one, and each of these rows writes.
using Ticked = std::set<std::string>;
using OnProgress = std::function<void(const std::string&)>;

// Threads: any, since a plan never changes.
class Plan {
 public:
  Plan() = default;
  virtual ~Plan() = default;
  Plan(const Plan&) = delete;
  Plan& operator=(const Plan&) = delete;

  // Returns {command, remark}, or {blocked, remark} if ticked rows need others that are not.
  [[nodiscard]] virtual Result<Json> describe(const Ticked& ticked) const = 0;
  // Blocks. Returns {count, revision} only if all ticked rows went back.
  [[nodiscard]] virtual Result<Json> carry_out(const Ticked& ticked,
                                               const OnProgress& on_progress) const = 0;

  // Returns the bytes of all keys and values.
  [[nodiscard]] std::size_t bytes() const;
  // Returns the answer to the command "plan", which has no values.
  [[nodiscard]] Json json() const;

  std::vector<PlanRow> rows;
  std::vector<std::string> notes;
  std::set<std::string> kubernetes_prefixes;  // A plan of plain keys leaves these out.
  bool plan_again = false;                    // After this undo, a new plan has more to do.
  bool needs_into_etcd = false;  // The cluster is a mirror, so only the plan's command can write.
};

inline constexpr const char* kNeedsIntoEtcd =
    "this is a mirror, so only a console with --into-etcd can undo; nothing was written";

inline constexpr std::size_t kPlanRowsMax = 20'000;
inline constexpr std::size_t kPlanBytesMax = std::size_t{128} << 20;
// Errors: too_large.
[[nodiscard]] Result<void> check_plan_size(std::size_t rows, std::size_t bytes);

using SharedPlan = std::shared_ptr<const Plan>;
using NewPlan = std::shared_ptr<Plan>;

// Blocks, and writes nothing. A request to `stop` ends the pauses of the plan and of its undo.
[[nodiscard]] Result<SharedPlan> make_plan(const undo::Destination::Setup& setup, PlanQuery query,
                                           const std::stop_token& stop);

// The two cases of make_plan(). The plan keeps the planner, and writes with it.
using SharedPlanner = std::shared_ptr<undo::Planner>;
[[nodiscard]] Result<NewPlan> plan_keys(const SharedPlanner& planner, const PlanQuery& query);
[[nodiscard]] Result<NewPlan> plan_objects(const SharedPlanner& planner, const PlanQuery& query);

// Adds the remarks of the planner to the notes, and what the page must know of the destination.
void add_remarks(const undo::Destination& destination, const undo::Remarks& remarks, Plan& plan);
// Returns the answer to a finished undo, with a "warning" if etcd has raised its alarm.
[[nodiscard]] Json with_alarm_warning(const undo::Destination& destination, Json answer);

}  // namespace paxledger::console
