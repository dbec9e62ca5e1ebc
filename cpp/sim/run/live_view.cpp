#include "sim/run/live_view.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <stdexcept>
#include <utility>

#include "base/json/numbers.hpp"
#include "base/json/text.hpp"
#include "core/ledger/block.hpp"
#include "sim/plan/plan_json.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::milliseconds;

constexpr auto kTickMax = milliseconds(100);  // what takes longer than real time falls behind
constexpr auto kWriteInterval = milliseconds(100);
constexpr auto kWriteTimeout = std::chrono::seconds(5);
constexpr auto kStepMax = std::chrono::seconds(1);
constexpr std::uint64_t kBlocksAtOnce = 24;
constexpr std::size_t kFlightsMax = 100;
constexpr std::size_t kTextBytesMax = 120;

double to_ms(Duration duration) {
  return static_cast<double>(duration.count()) / 1e6;
}

// Heartbeats only say that nothing happens.
bool is_worth_seeing(std::string_view message) {
  return message != "Heartbeat";
}

// Whether it is on its way: it does not wait for a node that is paused, or in a stalled lane.
bool is_flying(const InFlight& flight, const World& world) {
  return flight.due > world.now() && flight.due != Instant::never() &&
         is_worth_seeing(paxos::name_of(flight.message));
}

bool has_messages(const World& world) {
  return std::ranges::any_of(world.in_flight(),
                             [&](const auto& each) { return is_flying(each.second, world); });
}

std::string shorten(std::string text) {
  if (text.size() <= kTextBytesMax) return text;
  text.resize(kTextBytesMax);
  return text + "…";
}

template <class Number, class Object>
Number unsigned_field(const Object& command, const std::string& name) {
  const auto number = json::to_unsigned<Number>(command.at(name));
  if (!number) throw std::invalid_argument("invalid command: " + name + " is out of range");
  return *number;
}

Duration time_field(const LiveView::Json& command, const std::string& name) {
  constexpr double kMillisecondsMax = 1e12;  // in nanoseconds, it still fits a Duration
  const auto ms = command.at(name).get<double>();
  if (ms < 0) throw std::invalid_argument("invalid command: " + name + " is negative");
  return Duration(std::llround(std::min(ms, kMillisecondsMax) * 1e6));
}

}  // namespace

void LiveView::on_event(const Event& event) {
  const bool leaves = event.kind == Event::Kind::message || event.kind == Event::Kind::lost;
  const bool moves =
      leaves || event.kind == Event::Kind::arrived || event.kind == Event::Kind::dropped;
  const bool changes_node = event.kind == Event::Kind::role || event.kind == Event::Kind::fault;
  const Duration at = event.at.since_origin() - kBegin;
  if (changes_node) changed_[event.node] = at;
  if (event.kind == Event::Kind::block) heights_[event.node] = event.slot.value();
  if (changes_node || (moves && is_worth_seeing(event.name))) {
    ++moments_;
    if (at > last_moment_) moment_before_ = std::exchange(last_moment_, at);
  }
  // In slow motion, the page sees each message on its way, but not those that cut links swallow.
  if (event.kind == Event::Kind::lost || (leaves && slowdown_ == 1)) {
    ++sent_[{event.node, event.peer, std::string(event.name)}];
  }
}

// --- time -----------------------------------------------------------------------------------

void LiveView::advance(Duration passed, Duration until) {
  playing_ = playing_ && !simulation().failed();
  if (!playing_) return;
  passed = std::min<Duration>(passed, kTickMax);
  const Duration end = std::min(until, timeline_.now() + passed);
  write();
  if (slowdown_ > 1) {
    while (!has_messages(simulation().world()) && timeline_.step(end)) {
    }
    if (has_messages(simulation().world())) {
      run_until(std::min(until, timeline_.now() + passed / slowdown_));
      return;
    }
  }
  run_until(end);
}

// Gives up after a tenth of a second, so that the page can always stop what takes longer.
void LiveView::run_until(Duration end) {
  const auto begin = std::chrono::steady_clock::now();
  while (timeline_.step(end)) {
    if (std::chrono::steady_clock::now() - begin > kTickMax) return;
  }
  timeline_.run_until(end);
}

void LiveView::step() {
  write();
  const std::uint64_t before = moments_;
  const Duration end = timeline_.now() + kStepMax;
  while (moments_ == before && timeline_.step(end)) {
  }
}

bool LiveView::go_to(Duration time) {
  const auto begin = std::chrono::steady_clock::now();
  playing_ = false;
  time = std::min(time, timeline_.end());
  if (time < timeline_.now() || timeline_.is_finished()) restart();
  has_jumped_ = true;
  bool is_late = false;
  while (!is_late && !has_failed() && timeline_.is_in_past() && timeline_.step(time)) {
    is_late = std::chrono::steady_clock::now() - begin > kTickMax;
  }
  if (!is_late && !has_failed() && timeline_.is_in_past()) timeline_.run_until(time);
  sent_.clear();
  return !is_late;
}

void LiveView::restart() {
  forget();
  failed_assertion_.clear();
  next_write_ = last_moment_ = moment_before_ = Duration::zero();
  heights_.clear();
  changed_.clear();
  timeline_.restart();
  add("rewound", Json::object());
}

// The demo workload: a client that writes to the leader, or to another node if there is none.
// In the past, the timeline repeats its writes.
void LiveView::write() {
  if (!writing_ || timeline_.is_in_past() || timeline_.now() < next_write_) return;
  next_write_ = timeline_.now() + kWriteInterval;
  NodeId chosen = kNobody;
  for (const NodeId node : simulation().world().nodes()) {
    if (!simulation().world().running(node) || simulation().paused(node)) continue;
    const bool leads = simulation().world().status(node).role == engine::Role::leader;
    if (leads || chosen == kNobody) chosen = node;
  }
  if (chosen == kNobody) return;
  has_written_ = true;
  const std::string value = std::to_string(++draws_);
  timeline_.request(chosen, Operation::Kind::put, "alice", value, kWriteTimeout);
}

void LiveView::fail(const std::string& assertion) {
  failed_assertion_ = "invariant: " + assertion;
  playing_ = false;
}

// --- commands -------------------------------------------------------------------------------

LiveView::Json LiveView::run(const Json& command) {
  try {
    return carry_out(command);
  } catch (const Json::exception& error) {
    return {{"error", std::string("invalid command: ") + error.what()}};
  } catch (const std::invalid_argument& error) {
    return {{"error", error.what()}};
  }
}

LiveView::Json LiveView::carry_out(const Json& command) {
  const auto action = command.at("action").get<std::string>();
  if (action == "block") return block(Height(unsigned_field<std::uint64_t>(command, "height")));
  if (action == "plan") return {{"plan", plan()}, {"lacks_writes", has_written_}};
  if (action == "go_to") return {{"arrived", go_to(time_field(command, "ms"))}};
  if (has_failed()) throw std::invalid_argument("the simulation has ended");
  if (action == "time") {
    playing_ = command.value("playing", playing_);
    const double slowdown = command.value("slowdown", static_cast<double>(slowdown_));
    slowdown_ = static_cast<std::int64_t>(std::clamp(slowdown, 1.0, 100'000.0));
  } else if (action == "step") {
    playing_ = false;
    step();
  } else if (action == "workload") {
    writing_ = command.at("on").get<bool>();
    timeline_.drop_future();
  } else if (action == "links") {
    set_links(command);
  } else if (action == "add_voter" || action == "remove_voter") {
    set_vote(NodeId(unsigned_field<std::uint32_t>(command, "node")), action == "add_voter");
  } else if (action == "lead") {
    apply({{"kind", action}, {"node", command.at("node")}});
    const std::optional<Error>& reply = simulation().lead_reply();
    if (reply && reply->code != ErrorCode::ok) throw std::invalid_argument(reply->message);
  } else if (action == "restart") {
    apply({{"kind", "kill"}, {"node", command.at("node")}});
    apply({{"kind", "start"}, {"node", command.at("node")}});
  } else if (action == "deliver" || action == "delay" || action == "drop") {
    const std::uint64_t duration_us = action == "delay" ? 5000 : 0;
    apply({{"kind", action}, {"amount", command.at("message")}, {"duration_us", duration_us}});
  } else if (action == "heal") {
    apply({{"kind", action}});
  } else if (action == "kill" || action == "pause" || action == "resume" || action == "start") {
    apply({{"kind", action}, {"node", command.at("node")}});
  } else {
    throw std::invalid_argument("a simulated cluster cannot do this: " + action);
  }
  return Json::object();
}

// What has happened so far, for somebody who wants to see the same. Writes by hand are missing.
std::string LiveView::plan() const {
  Plan plan = simulation().plan();
  plan.script = simulation().faults();
  plan.random_faults = false;
  return to_json(plan);
}

void LiveView::apply(Json fault) {
  fault["draw"] = ++draws_;
  const auto parsed = parse_fault(json::to_text(fault), simulation().plan().profile.options.nodes);
  if (!parsed) throw std::invalid_argument(parsed.error().message);
  timeline_.leave_instant();
  timeline_.apply(*parsed);
}

void LiveView::set_links(const Json& command) {
  const Json& links = command.at("links");
  const Json& fault = command.at("fault");
  const auto thousandths = [&](const char* name) {
    return std::lround(1000 * fault.value(name, 0.0));
  };
  const bool drops_large = thousandths("drop_large") != 0;
  apply({{"kind", fault.value("block", false) ? "cut" : "mend"}, {"links", links}});
  apply({{"kind", "disturb"},
         {"links", links},
         {"drop_permille", thousandths("drop")},
         {"drop_large_permille", thousandths("drop_large")},
         {"above_bytes", drops_large ? fault.at("above_bytes") : Json(0)},
         {"duplicate_permille", thousandths("duplicate")},
         {"reorder_permille", thousandths("reorder")},
         {"delay_us", thousandths("delay_ms")},
         {"jitter_us", thousandths("jitter_ms")}});
}

// An operator asks the leader.
void LiveView::set_vote(NodeId node, bool votes) {
  const World& world = simulation().world();
  const auto& nodes = world.nodes();
  if (std::ranges::find(nodes, node) == nodes.end()) throw std::invalid_argument("unknown node");
  const auto leader = std::ranges::find_if(nodes, [&](NodeId each) {
    return world.running(each) && world.status(each).role == engine::Role::leader;
  });
  if (leader == nodes.end()) throw std::invalid_argument("no node leads now");
  std::uint64_t voters = 0;  // a bit for each
  for (const NodeId each : nodes) {
    const bool voted = world.replica(*leader).membership().contains(each);
    if (each == node ? votes : voted) voters |= std::uint64_t{1} << (each.value() - 1);
  }
  apply({{"kind", "set_voters"}, {"node", leader->value()}, {"amount", voters}});
}

LiveView::Json LiveView::block(Height height) const {
  const AgreedHistory& history = simulation().world().history();
  if (height == Height(0) || height > history.height()) {
    throw std::invalid_argument("there is no block " + std::to_string(height.value()));
  }
  const ledger::Block& block = history.block(height);
  Json operations = Json::array();
  const auto commands = *ledger::split_ops(block.ops.view(), block.header.op_count);
  for (const std::string_view command : commands) {
    operations.push_back(to_hex(command));
  }
  return {{"header", to_hex(ledger::encode_header(block.header))},
          {"hash", block.hash.hex()},
          {"operations", std::move(operations)}};
}

// --- events ---------------------------------------------------------------------------------

void LiveView::add(const char* type, Json fields, std::optional<Duration> at) {
  fields["type"] = type;
  fields["time"] = to_ms(at.value_or(timeline_.now()));
  events_.push_back(std::move(fields));
}

void LiveView::add_change(const char* type, Json fields, const std::string& key,
                          std::optional<Duration> at) {
  Json& latest = latest_[key];
  if (latest == fields) return;
  latest = fields;
  add(type, std::move(fields), at);
}

void LiveView::forget() {
  latest_.clear();
  events_.clear();
  newest_block_ = Height(0);
}

std::vector<LiveView::Json> LiveView::take_events() {
  add_messages();
  add_nodes();
  add_links();
  add_blocks();
  add_change("workload", {{"on", writing_}}, "workload");
  add_time();
  if (std::exchange(has_jumped_, false) || timeline_.is_in_past()) {
    for (Json& event : events_) event["repeated"] = true;
  }
  return std::exchange(events_, {});
}

void LiveView::add_nodes() {
  const World& world = simulation().world();
  Json heights = Json::object();
  for (const NodeId id : world.nodes()) {
    const std::string name = std::to_string(id.value());
    Json event{
        {"node", id.value()}, {"state", "killed"}, {"role", ""}, {"ballot", ""}, {"problem", ""}};
    if (world.running(id)) {
      const engine::Status status = world.status(id);
      const bool paused = simulation().paused(id);
      event["state"] = paused ? "paused" : "running";
      event["role"] = paused ? "" : engine::to_string(status.role);
      event["ballot"] = status.promised.is_none() ? "" : to_string(status.promised);
      event["problem"] = status.repair_reason;
      heights_[id] = status.head.height.value();
    }
    heights[name] = heights_[id];
    add_change("node", std::move(event), "node " + name, changed_[id]);
  }
  add_change("heights", {{"heights", std::move(heights)}}, "heights");
  Json voters = Json::array();
  for (const auto& voter : world.history().newest_epoch().membership.voters()) {
    voters.push_back(voter.node.value());
  }
  add_change("voters", {{"voters", std::move(voters)}}, "voters");
}

void LiveView::add_links() {
  const World& world = simulation().world();
  Json links = Json::array();
  for (const NodeId from : world.nodes()) {
    for (const NodeId to : world.nodes()) {
      const LinkEffect effect = simulation().effect_on({from, to});
      const bool cut = world.is_cut(from, to);
      if (!cut && effect == LinkEffect{}) continue;
      links.push_back({{"from", from.value()},
                       {"to", to.value()},
                       {"block", cut},
                       {"drop", effect.drop_permille / 1000.0},
                       {"drop_large", effect.drop_large_permille / 1000.0},
                       {"above_bytes", effect.above_bytes},
                       {"duplicate", effect.duplicate_permille / 1000.0},
                       {"reorder", effect.reorder_permille / 1000.0},
                       {"delay_ms", to_ms(effect.delay)},
                       {"jitter_ms", to_ms(effect.jitter)},
                       {"text", cut ? "blocked" : describe(effect)}});
    }
  }
  add_change("links", {{"links", std::move(links)}}, "links");
}

void LiveView::add_messages() {
  const auto sent = std::exchange(sent_, {});
  if (sent.empty()) return;
  Json messages = Json::array();
  for (const auto& [what, count] : sent) {
    const auto& [from, to, kind] = what;
    messages.push_back({from.value(), to.value(), kind, count});
  }
  add("messages", {{"messages", std::move(messages)}});
}

void LiveView::add_blocks() {
  const AgreedHistory& history = simulation().world().history();
  const std::uint64_t top = history.height().value();
  const std::uint64_t first = std::max(newest_block_.value(), top - std::min(top, kBlocksAtOnce));
  for (std::uint64_t height = first + 1; height <= top; ++height) {
    const ledger::Block& block = history.block(Height(height));
    add("block", {{"height", height},
                  {"header", to_hex(ledger::encode_header(block.header))},
                  {"hash", block.hash.hex()},
                  {"operations", block.header.op_count}});
  }
  newest_block_ = Height(top);
}

void LiveView::add_time() {
  Json flights = Json::array();
  for (const auto& [id, flight] : simulation().world().in_flight()) {
    if (!is_flying(flight, simulation().world()) || flights.size() == kFlightsMax) continue;
    const Duration whole = std::max(flight.due - flight.sent, Duration(1));
    const Duration passed = Instant(timeline_.now() + kBegin) - flight.sent;
    const double part = static_cast<double>(passed.count()) / static_cast<double>(whole.count());
    flights.push_back({{"id", id},
                       {"from", flight.from.value()},
                       {"to", flight.to.value()},
                       {"kind", paxos::name_of(flight.message)},
                       {"part", std::clamp(part, 0.0, 1.0)},
                       {"text", shorten(describe(flight.message))}});
  }
  add_change("time",
             {{"now_ms", to_ms(timeline_.now())},
              {"end_ms", to_ms(timeline_.end())},
              {"back_ms", to_ms(last_moment_ < timeline_.now() ? last_moment_ : moment_before_)},
              {"playing", playing_},
              {"slowdown", slowdown_},
              {"failure", has_failed() ? failed_assertion_ : simulation().failure()},
              {"flights", std::move(flights)}},
             "time");
}

}  // namespace paxledger::sim
