#include "tools/console/commands.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include "base/try.hpp"
#include "client/history/block_reader.hpp"
#include "client/keys/reads.hpp"
#include "client/keys/writes.hpp"
#include "client/proofs/verifier.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "core/kv/tree/proof.hpp"
#include "core/ledger/block.hpp"
#include "core/ledger/merkle.hpp"
#include "operations/local_cluster/local_cluster.hpp"
#include "tools/console/command_fields.hpp"
#include "tools/console/coordination.hpp"
#include "tools/console/key_list.hpp"
#include "tools/console/past.hpp"
#include "tools/console/undo/activity.hpp"
#include "undo/value_diff/value_diff.hpp"

namespace paxledger::console {
namespace {

constexpr auto kHealTimeout = std::chrono::seconds(30);
constexpr auto kVoteTimeout = std::chrono::seconds(5);
constexpr auto kLeadTimeout = std::chrono::seconds(5);
constexpr std::size_t kOperationBytesMax = std::size_t{1} << 20;
constexpr std::uint32_t kChangesAtOnce = 100;
constexpr std::size_t kOperationsDescribed = 200;

// What a command works with.
struct Context {
  const Json& command;
  const config::Configuration& configuration;
  client::Client& db;
  Watcher& watcher;
  OpenPlans& plans;
  const std::atomic<bool>& ended;

  [[nodiscard]] local_cluster::LocalCluster cluster() const {
    return local_cluster::LocalCluster(configuration,
                                       {.interrupted = [&ended = ended] { return ended.load(); }});
  }
};

// --- Nodes and links ----------------------------------------------------------------------------

// The answer of a command that gives nothing back.
Result<Json> done(const Result<void>& result) {
  if (!result) return result.error();
  return Json::object();
}

using NodeAction = Result<void> (local_cluster::LocalCluster::*)(NodeId);

template <NodeAction action>
Result<Json> order_node(const Context& context) {
  return done((context.cluster().*action)(node_of(context.command)));
}

Result<Json> start(const Context& context) {
  return done(context.cluster().start(node_of(context.command)));
}

template <bool votes>
Result<Json> set_vote(const Context& context) {
  return done(context.cluster().set_vote(node_of(context.command), votes, kVoteTimeout));
}

Result<Json> lead(const Context& context) {
  ASSIGN_OR_RETURN(moved, context.cluster().lead(node_of(context.command), kLeadTimeout));
  return moved.warning.empty() ? Json::object() : Json{{"warning", moved.warning}};
}

Result<Json> set_links(const Context& context) {
  return done(context.cluster().inject(link_faults_of(context.command)));
}

// Starts what was stopped, too.
Result<Json> heal(const Context& context) {
  local_cluster::LocalCluster cluster = context.cluster();
  const auto healed = cluster.heal(kHealTimeout);
  const auto started =
      cluster.up(kHealTimeout, {.may_restart = false, .unapplied = local_cluster::Unapplied::warn});
  // Without a quorum, only what was started now could help.
  const bool was_stopped = !healed && healed.error().code == ErrorCode::no_quorum;
  return done(started && !was_stopped ? healed : started);
}

Result<Json> switch_workload(const Context& context) {
  context.watcher.switch_workload(field_of(context.command, "on").get<bool>());
  return Json::object();
}

// --- Keys ---------------------------------------------------------------------------------------

Result<Json> write(const Context& context, const kv::Operation& operation) {
  const client::Outcome outcome = context.db.execute(operation).get();
  if (outcome.code == ErrorCode::not_found) return Json{{"found", false}};
  if (!outcome.ok()) return outcome.error();
  return Json{{"found", true}, {"revision", outcome.revision.value()}};
}

Result<Json> put(const Context& context) {
  const std::string key = bytes_of(context.command, "key");
  const std::string value = bytes_of(context.command, "value");
  return write(context, kv::Put{key, value, revision_in(context.command)});
}

Result<Json> remove(const Context& context) {
  const std::string key = bytes_of(context.command, "key");
  return write(context, kv::Remove{key, revision_in(context.command).value_or(Revision(0))});
}

Result<Json> commit(const Context& context) {
  const CommandWrites writes = writes_of(context.command);
  const auto start = [&](const client::Written& written) {
    client::commit(context.db, writes.transaction, {.deletions = writes.deletions}, {}, written);
  };
  const client::Outcome outcome = client::await<client::ReceiptOutcome>(start).put;
  if (!outcome.ok()) return outcome.error();
  Json answer;
  answer["succeeded"] = kv::choices_of(outcome.value.view()).empty();
  answer["revision"] = outcome.revision.value();
  return answer;
}

Result<Json> get(const Context& context) {
  const std::string key = bytes_of(context.command, "key");
  const client::KeyRead read{.key = key, .moment = {revision_in(context.command)}};
  const auto outcome =
      client::await([&](const auto& done) { client::read_key(context.db, read, {}, done); });
  if (outcome.code == ErrorCode::not_found) return Json::object();
  if (!outcome.ok()) return outcome.error();
  Json entry{{"value", to_hex(outcome.value.view())}, {"revision", outcome.revision.value()}};
  if (outcome.lease != kNoLease) entry["lease"] = outcome.lease.value();
  add_summary(entry, key, outcome.value.view());
  if (entry.contains("summary")) entry["text"] = value_diff::text_of(key, outcome.value.view());
  return entry;
}

// Asks for the keys each time, since the page changes the voters.
Result<Json> verify(const Context& context) {
  const auto verifier = std::make_shared<client::Verifier>(context.db);
  ASSIGN_OR_RETURN(proven, verifier->get(bytes_of(context.command, "key")));
  ASSIGN_OR_RETURN(proof, kv::decode_proof(proven.page.proof.view()));
  return Json{{"height", proven.checkpoint.height.value()},
              {"state", proven.checkpoint.state.hex()},
              {"note", proven.note},
              {"tree", to_hex(proof.tree)}};
}

Result<Json> scan(const Context& context) {
  return list_keys(context.db, key_list_query(context.command));
}

// --- The past -----------------------------------------------------------------------------------

Result<Json> kept_time(const Context& context) {
  return kept_time_json(context.db);
}

Result<Json> moment(const Context& context) {
  const Json& command = context.command;
  return revision_json(context.db, number_of(command, "time"), command.value("for_plan", false));
}

Result<Json> diff(const Context& context) {
  return plan_json(context.db, undo_query(context.command));
}

// Keys that have changed after the plan that the page shows are never overwritten.
Result<Json> undo(const Context& context) {
  if (!context.command.contains("until")) throw std::invalid_argument("an undo needs until");
  return carry_out_undo(context.plans.setup(), undo_query(context.command));
}

Result<Json> read_history(const Context& context) {
  kv::PastQuery query{.range = kv::KeyRange::of_key(bytes_of(context.command, "key")),
                      .count_max = kChangesAtOnce + 1};
  const auto below = number_in(context.command, "below").value_or(0);
  if (const auto newest = revision_in(context.command)) query.from = {*newest, {}};
  Json changes = Json::array();

  do {
    auto reply = client::await<Result<wire::HistoryReply>>(
        [&](const auto& done) { context.db.history(query, {}, done); });
    if (!reply && (changes.empty() || reply.error().code != ErrorCode::pruned))
      return reply.error();
    if (!reply) return Json{{"changes", changes}, {"below", changes.back()["height"]}};
    for (const kv::PastChange& change : reply->page.changes) {
      if (below != 0 && change.height.value() >= below) continue;
      // A block is given whole, for `below` could not name its rest.
      if (changes.size() >= kChangesAtOnce && changes.back()["height"] != change.height.value()) {
        return Json{{"changes", changes}, {"below", changes.back()["height"]}};
      }
      const std::string_view value = change.value ? change.value->view() : "";
      const char* const removal = change.expired ? "expire" : "delete";
      changes.push_back({{"height", change.height.value()},
                         {"time", change.time.microseconds() / 1000},
                         {"kind", change.value ? "put" : removal},
                         {"value", to_hex(value.substr(0, kValueBytesShown))},
                         {"value_bytes", value.size()},
                         {"revision", change.revision.value()},
                         {"version", change.version},
                         {"user", printable(change.user)}});
      if (change.value) add_summary(changes.back(), change.key.view(), value);
    }
    query.from = std::move(reply->page.next);
  } while (query.from);
  return Json{{"changes", changes}, {"below", 1}};
}

Result<Json> history(const Context& context) {
  ASSIGN_OR_RETURN(answer, read_history(context));
  mark_unknown_times(context.db, answer["changes"]);
  return answer;
}

Json describe(std::string_view bytes, const kv::Outcome& outcome, const Context& context) {
  Json json{
      {"text", outcome.text()},
      {"user", printable(context.configuration.user_name(outcome.user))},
      {"is_refused", outcome.code != ErrorCode::ok || outcome.repeated || !outcome.succeeded()}};
  // The page parses only the kinds below this one.
  const auto command = kv::parse_command(bytes);
  if (command && kv::traits_of(command->operation).kind >= kv::CommandKind::transaction) {
    json["transaction"] = kv::text_of(
        *command, [](std::string_view part) { return printable(part); }, 8);
  }
  return json;
}

Result<Json> block(const Context& context) {
  const Height height(number_of(context.command, "height"));
  Json answer;
  const auto add = [&](const ledger::Block& block,
                       const client::Outcomes& outcomes) -> Result<void> {
    answer = {{"header", to_hex(ledger::encode_header(block.header))},
              {"hash", block.hash.hex()},
              {"operations", Json::array()}};
    std::size_t bytes = 0;
    const auto commands = *ledger::split_ops(block.ops.view(), block.header.op_count);
    for (const std::string_view command : commands) {
      bytes += command.size();
      const std::size_t index = answer["operations"].size();
      if (outcomes && index < kOperationsDescribed)
        answer["outcomes"].push_back(describe(command, (*outcomes)[index], context));
      answer["operations"].push_back(bytes <= kOperationBytesMax
                                         ? Json(to_hex(command))
                                         : Json{{"leaf", ledger::merkle_leaf(command).hex()}});
    }
    return {};
  };
  RETURN_IF_ERROR(client::read_blocks(context.db, {}, height, height, add));
  return answer;
}

// --- Bursts and plans ---------------------------------------------------------------------------

Result<Json> activity(const Context& context) {
  const Json& command = context.command;
  const ActivityPeriod period{number_of(command, "span_ms"), number_in(command, "to")};
  return activity_json(context.db, bytes_of(command, "prefix"), bytes_of(command, "namespace"),
                       period);
}

Result<Json> open_plan(const Context& context) {
  return context.plans.open(plan_query(context.command));
}

std::string plan_id_in(const Json& command) {
  return field_of(command, "plan").get<std::string>();
}

Result<Json> plan_row(const Context& context) {
  const Json& command = context.command;
  return context.plans.difference(plan_id_in(command), number_of(command, "row"));
}

Result<Json> plan_command(const Context& context) {
  return context.plans.describe(plan_id_in(context.command), rows_in(context.command));
}

Result<Json> undo_plan(const Context& context) {
  return context.plans.start(plan_id_in(context.command), rows_in(context.command));
}

Result<Json> undo_state(const Context& context) {
  return context.plans.await_state(plan_id_in(context.command));
}

// --- Watches and leases -------------------------------------------------------------------------

Result<Json> changes(const Context& context) {
  const auto after = revision_in(context.command, "after");
  return await_changes(context.db, kv::KeyRange::of_prefix(bytes_of(context.command, "prefix")),
                       after);
}

Result<Json> coordination(const Context& context) {
  return coordination_json(context.db, bytes_of(context.command, "prefix"),
                           context.configuration.history.age_max);
}

Result<Json> revoke(const Context& context) {
  return write(context, kv::RevokeLease(LeaseId(number_of(context.command, "lease"))));
}

// --- All commands -------------------------------------------------------------------------------

// The most that an answer tells of the keys.
enum class Gives : std::uint8_t { names, values };

struct Action {
  Result<Json> (*run)(const Context&);
  Rights needs = Rights::all;
  Gives gives = Gives::values;
};

const std::map<std::string, Action>& actions() {
  using local_cluster::LocalCluster;
  static const std::map<std::string, Action> all = {
      {"kill", {order_node<&LocalCluster::kill>}},
      {"pause", {order_node<&LocalCluster::pause>}},
      {"resume", {order_node<&LocalCluster::resume>}},
      {"restart", {order_node<&LocalCluster::restart>}},
      {"start", {start}},
      {"add_voter", {set_vote<true>}},
      {"remove_voter", {set_vote<false>}},
      {"lead", {lead}},
      {"links", {set_links}},
      {"heal", {heal}},
      {"workload", {switch_workload}},
      {"put", {put}},
      {"delete", {remove}},
      {"commit", {commit}},
      {"revoke", {revoke}},
      {"undo", {undo, Rights::undo}},
      {"undo_plan", {undo_plan, Rights::undo}},
      {"undo_state", {undo_state, Rights::undo}},
      {"activity", {activity, Rights::watch, Gives::names}},
      {"plan", {open_plan, Rights::watch, Gives::names}},
      {"plan_row", {plan_row, Rights::watch}},
      {"plan_command", {plan_command, Rights::watch, Gives::names}},
      {"diff", {diff, Rights::watch}},
      {"kept_time", {kept_time, Rights::watch, Gives::names}},
      {"moment", {moment, Rights::watch, Gives::names}},
      {"changes", {changes, Rights::watch}},
      {"coordination", {coordination, Rights::watch}},
      {"get", {get, Rights::watch}},
      {"verify", {verify, Rights::watch}},
      {"scan", {scan, Rights::watch}},
      {"history", {history, Rights::watch}},
      {"block", {block, Rights::watch}},
  };
  return all;
}

}  // namespace

bool Commands::touches_values(const Json& command, Rights rights) {
  const auto name = command.find("action");
  if (name == command.end() || !name->is_string()) return false;
  const auto action = actions().find(name->get<std::string>());
  return action != actions().end() && action->second.needs <= rights &&
         action->second.gives == Gives::values;
}

Json Commands::run(const Json& command, Rights rights) {
  try {
    const auto name = field_of(command, "action").get<std::string>();
    const auto action = actions().find(name);
    if (action == actions().end()) return {{"error", "unknown action: " + name}};
    if (rights < action->second.needs) {
      return {{"error", rights == Rights::undo ? "this page can only watch and undo"
                                               : "this page can only watch"}};
    }
    OpenPlans& plans = rights == Rights::watch ? watched_plans_ : plans_;
    auto answer = action->second.run({command, configuration_, db_, watcher_, plans, ended_});
    if (!answer) return {{"error", answer.error().message}};
    return std::move(*answer);
  } catch (const Json::exception& error) {
    // The library's text begins with a code in brackets, such as [json.exception.type_error.302].
    const std::string text = error.what();
    return {{"error", "invalid command:" + text.substr(text.find(']') + 1)}};
  } catch (const std::invalid_argument& error) {
    return {{"error", error.what()}};
  }
}

}  // namespace paxledger::console
