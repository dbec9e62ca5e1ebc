#include "tools/cli/simulator/played_world.hpp"

#include <chrono>
#include <string>
#include <utility>

#include "base/json/text.hpp"
#include "sim/checks/broken_invariant.hpp"
#include "sim/plan/plan_json.hpp"

namespace paxledger::cli {
namespace {

using std::chrono::steady_clock;

constexpr auto kInterval = std::chrono::milliseconds(50);
constexpr std::uint64_t kTicksPerSecond = 20;
constexpr std::uint64_t kBlocksKept = 24;

// New readers get the latest event with each key.
std::string key_of(const console::Json& event) {
  auto type = event["type"].get<std::string>();
  if (type == "node") return type + json::to_text(event["node"]);
  if (type == "block") {
    return type + std::to_string(event["height"].get<std::uint64_t>() % kBlocksKept);
  }
  return type;
}

}  // namespace

PlayedWorld::PlayedWorld(sim::Plan plan) {
  begin(std::move(plan));
  thread_ = std::thread([this] { play(); });
}

PlayedWorld::~PlayedWorld() {
  PlayedWorld::close();
  thread_.join();
}

void PlayedWorld::close() {
  ended_ = true;
  events_.close();
}

void PlayedWorld::begin(sim::Plan plan) {
  const auto watch = [this](const sim::Event& event) {
    if (view_) view_->on_event(event);
  };
  auto timeline = std::make_unique<sim::Timeline>(std::move(plan), watch, false);
  view_ = std::make_unique<sim::LiveView>(*timeline);
  timeline_ = std::move(timeline);
}

console::Json PlayedWorld::first_event() const {
  const sim::Simulation& simulation = timeline_->simulation();
  console::Json nodes = console::Json::array();
  for (const NodeId node : simulation.world().nodes()) nodes.push_back(node.value());
  return {{"type", "cluster"},
          {"name", "seed " + std::to_string(simulation.plan().seed)},
          {"nodes", std::move(nodes)},
          {"read_only", false},
          {"plan", sim::to_json(simulation.plan())}};
}

template <class Work>
void PlayedWorld::guarded(const Work& work) {
  const sim::CatchInvariants catching;
  try {
    work();
  } catch (const sim::BrokenInvariant& broken) {
    view_->fail(broken.what());
  }
}

void PlayedWorld::publish() {
  for (console::Json& event : view_->take_events()) {
    const auto type = event["type"].get<std::string>();
    if (type == "rewound") events_.clear();
    const bool is_state = type != "messages" && type != "rewound";
    const auto keep = is_state ? console::Keep::latest : console::Keep::no;
    const std::string key = key_of(event);
    events_.add(type.c_str(), std::move(event), keep, key);
  }
}

void PlayedWorld::play() {
  std::uint64_t tick = 0;
  for (auto last = steady_clock::now(); !ended_; std::this_thread::sleep_for(kInterval)) {
    const std::lock_guard locked(mutex_);
    const auto now = steady_clock::now();
    guarded([&] { view_->advance(now - std::exchange(last, now), Duration::max()); });
    publish();
    // A page that hears nothing takes the connection for lost.
    if (++tick % kTicksPerSecond == 0) events_.add("alive", {}, console::Keep::no);
  }
}

std::shared_ptr<console::EventLog::Reader> PlayedWorld::read_events(console::Rights rights) {
  const std::lock_guard locked(mutex_);
  console::Json first = first_event();
  first["read_only"] = rights != console::Rights::all;
  return events_.read(first);
}

console::Json PlayedWorld::run(const console::Json& command, console::Rights rights) {
  const console::Json action =
      command.is_object() ? command.value("action", console::Json()) : console::Json();
  if (rights != console::Rights::all && action != "block")
    return {{"error", "this page can only watch"}};
  const std::lock_guard locked(mutex_);
  console::Json answer = console::Json::object();
  if (action != "begin") {
    guarded([&] { answer = view_->run(command); });
  } else {
    auto plan = sim::parse_plan(command.value("plan", std::string()));
    if (!plan) return {{"error", plan.error().message}};
    guarded([&] { begin(std::move(*plan)); });
    events_.clear();
    events_.add("cluster", first_event(), console::Keep::no);
  }
  publish();
  return answer;
}

}  // namespace paxledger::cli
