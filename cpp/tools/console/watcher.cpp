#include "tools/console/watcher.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "core/ledger/block.hpp"
#include "operations/health/bus/bus_health.hpp"
#include "operations/health/health.hpp"
#include "operations/local_cluster/supervision/restart_counts.hpp"

namespace paxledger::console {
namespace {

constexpr auto kStatusTimeout = std::chrono::milliseconds(500);
constexpr auto kSampleInterval = std::chrono::seconds(1);
constexpr auto kUnwatchedAfter = std::chrono::seconds(10);
constexpr int kWritesPerInterval = 2;
constexpr std::uint64_t kBlocksAtStart = 32;  // also how many are repeated to a new page
constexpr std::uint64_t kBlocksPerInterval = 8;

Json latency_at(const std::vector<double>& sorted, double part) {
  if (sorted.empty()) return nullptr;
  return sorted[static_cast<std::size_t>(part * static_cast<double>(sorted.size() - 1))];
}

}  // namespace

Watcher::Watcher(const config::Configuration& configuration, client::Client& db, EventLog& events)
    : configuration_(configuration),
      cluster_(configuration, {}),
      db_(db),
      events_(events),
      workload_(db),
      bus_(configuration_, db),
      nodes_(configuration.nodes.size()),
      thread_([this] { run(); }) {}

Watcher::~Watcher() {
  {
    const std::lock_guard locked(mutex_);
    ended_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

void Watcher::switch_workload(bool on) {
  const std::lock_guard locked(mutex_);
  workload_on_ = on;
  events_.add("workload", {{"on", on}}, Keep::latest, "workload");
}

void Watcher::run() {
  switch_workload(false);
  auto watched_at = Clock::now();
  std::unique_lock locked(mutex_);
  for (auto next = Clock::now(); !ended_; changed_.wait_until(locked, next)) {
    if (Clock::now() < next) continue;
    next = Clock::now() + kInterval;
    const int writes = workload_on_ ? kWritesPerInterval : 0;
    locked.unlock();
    for (int i = 0; i < writes; ++i) workload_.write();
    // A console that runs as a service mostly has no page. It then looks only for its samples.
    if (events_.has_readers()) watched_at = Clock::now();
    is_watched_ = Clock::now() - watched_at < kUnwatchedAfter;
    if (is_watched_ || Clock::now() - sampled_ >= kSampleInterval) look();
    locked.lock();
  }
}

void Watcher::look() {
  take_answers();
  const auto faults = cluster_.faults();
  if (faults) {
    add_nodes(*faults);
    add_voters();
    add_health();
    add_links(*faults);
  }
  add_checkpoints();
  add_blocks();
  const auto now = Clock::now();
  if (now - sampled_ >= kSampleInterval) add_sample(now);
  ask();
}

// --- Nodes --------------------------------------------------------------------------------------

void Watcher::ask() {
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    if (nodes_[i].asked) continue;
    nodes_[i].asked = true;
    const client::CallOptions call{.deadline = kStatusTimeout, .endpoint = i};
    db_.admin("status", {}, call, [answers = answers_, i](client::Outcome outcome) {
      const std::lock_guard locked(answers->mutex);
      answers->status.insert_or_assign(i, std::move(outcome));
    });
  }
  ask_for_blocks();
}

void Watcher::take_answers() {
  std::map<std::size_t, client::Outcome> arrived;
  {
    const std::lock_guard locked(answers_->mutex);
    arrived.swap(answers_->status);
  }
  Json messages = Json::array();
  for (const auto& [i, outcome] : arrived) {
    nodes_[i].asked = false;
    nodes_[i].answering = outcome.ok();
    if (!outcome.ok()) continue;
    nodes_[i].status = client::NodeStatus::parse(outcome.value.view());
    add_messages(i, messages);
  }
  if (!messages.empty()) events_.add("messages", {{"messages", messages}}, Keep::no);
}

// Adds what the node has sent since its last answer.
void Watcher::add_messages(std::size_t endpoint, Json& messages) {
  Node& node = nodes_[endpoint];
  MessageCounts sent;
  for (const client::PeerView& peer : node.status.peers) {
    for (const auto& [kind, count] : peer.sent) sent[{peer.node, kind}] = count;
  }
  if (node.sent) {
    for (const auto& [what, count] : sent) {
      const std::uint64_t before = (*node.sent)[what];
      const std::uint64_t now = count < before ? count : count - before;  // after a restart: all
      if (now == 0) continue;
      messages.push_back({configuration_.nodes[endpoint].id.value(), what.first, what.second, now});
    }
  }
  node.sent = std::move(sent);
}

void Watcher::add_nodes(const local_cluster::FaultRecord& faults) {
  Json heights = heights_;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const NodeId id = configuration_.nodes[i].id;
    Node& node = nodes_[i];
    const local_cluster::ProcessState process = cluster_.state_of(id);
    const bool is_killed =
        process == local_cluster::ProcessState::stopped && faults.killed.contains(id);
    // A node without a process of its own here may run on another machine.
    const bool is_running = process == local_cluster::ProcessState::running ||
                            (process == local_cluster::ProcessState::stopped && node.answering);
    const bool is_answering = is_running && !is_killed && node.answering;
    std::string problem;
    if (is_answering) problem = node.status.repair_reason;
    if (is_answering && problem.empty()) {
      problem = node.status.not_ready_reason;
    }
    if (is_running && !is_answering) problem = "does not answer";
    std::string state(local_cluster::to_string(process));
    if (is_running) state = "running";
    if (is_killed) state = "killed";
    Json event{{"node", id.value()},
               {"state", std::move(state)},
               {"role", is_answering ? node.status.role : ""},
               {"ballot", node.status.ballot},
               {"problem", std::move(problem)}};
    if (event != node.event) {
      node.event = event;
      events_.add("node", std::move(event), Keep::history, "node " + std::to_string(id.value()));
    }
    heights[std::to_string(id.value())] = node.status.height;
  }
  if (heights == heights_) return;
  heights_ = heights;
  events_.add("heights", {{"heights", std::move(heights)}}, Keep::latest, "heights");
}

void Watcher::add_voters() {
  const auto newest = std::max_element(
      nodes_.begin(), nodes_.end(),
      [](const Node& a, const Node& b) { return a.status.epoch < b.status.epoch; });
  Json voters = newest->status.voters;
  if (voters.empty() || voters == voters_) return;
  voters_ = voters;
  events_.add("voters", {{"voters", std::move(voters)}}, Keep::history, "voters");
}

// The page sees stopped nodes and cut links sooner than the nodes do. This adds what it cannot see.
void Watcher::add_health() {
  const auto fronts = local_cluster::front_states(configuration_);
  std::vector<health::NodeReport> reports;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const Node& node = nodes_[i];
    health::NodeReport& report = reports.emplace_back();
    if (node.event.at("role").get<std::string>().empty()) {
      report.node = configuration_.nodes[i].id.value();
      report.process = node.event.at("state").get<std::string>();
    } else {
      report = {node.status, /*is_reachable=*/true};
    }
    const auto front = fronts.find(NodeId(report.node));
    if (front != fronts.end()) report.etcd_front = local_cluster::to_string(front->second);
  }
  health::Health health = health::assess(reports);
  if (is_watched_) bus_.refresh(health);
  health::assess_bus(bus_.report(), health);
  health::assess_restarts(local_cluster::count_restarts(configuration_), health);
  // The kinds of problems that do not replace the page's own headline.
  static constexpr auto kNotShown =
      std::to_array<std::string_view>({"down", "cut_off", "repairing", "non_voting", "behind",
                                       "unreachable", "unheard", "old_version"});
  const bool is_unseen = std::ranges::any_of(health.attention, [](const auto& problem) {
    return std::ranges::count(kNotShown, problem.kind) == 0;
  });
  Json event{{"survives", health.takes_writes == true ? Json(health.survives) : Json(nullptr)},
             {"warning", is_unseen ? Json::array({health.verdict, health.advice}) : Json(nullptr)}};
  event["upkeep"] = Json::array();
  for (const auto& [topic, text] : health.upkeep.lines) {
    event["upkeep"].push_back({{"topic", topic}, {"text", text}});
  }
  if (!health.bus.entries.empty()) event["entries"] = health.bus.entries;
  if (event == health_) return;
  health_ = event;
  events_.add("health", std::move(event), Keep::latest, "health");
}

void Watcher::add_checkpoints() {
  Json all = Json::object();
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const auto& checkpoint = nodes_[i].status.checkpoint;
    if (!checkpoint) continue;
    all[std::to_string(configuration_.nodes[i].id.value())] = {
        {"height", checkpoint->height},
        {"state", checkpoint->state},
        {"signers", checkpoint->signers},
        {"snapshot", nodes_[i].status.snapshot}};
  }
  if (all == checkpoints_) return;
  checkpoints_ = all;
  events_.add("checkpoints", {{"checkpoints", std::move(all)}}, Keep::latest, "checkpoints");
}

void Watcher::add_links(const local_cluster::FaultRecord& faults) {
  Json links = Json::array();
  for (const local_cluster::LinkFaultSetting& link : faults.links) {
    if (link.is_clear()) continue;
    links.push_back({{"from", link.from.value()},
                     {"to", link.to.value()},
                     {"block", link.block},
                     {"drop", link.drop},
                     {"delay_ms", link.delay_ms},
                     {"jitter_ms", link.jitter_ms},
                     {"duplicate", link.duplicate},
                     {"reorder", link.reorder},
                     {"drop_large", link.drop_large},
                     {"above_bytes", link.above_bytes},
                     {"text", link.text()}});
  }
  if (links == links_) return;
  links_ = links;
  events_.add("links", {{"links", std::move(links)}}, Keep::history, "links");
}

// --- Blocks -------------------------------------------------------------------------------------

void Watcher::ask_for_blocks() {
  const auto has_blocks = [this](std::size_t i) {
    return nodes_[i].answering && !nodes_[i].status.disk_stalled;
  };
  std::size_t tallest = 0;  // of the nodes that can read their blocks
  std::uint64_t top = 0;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    top = std::max(top, nodes_[i].status.height);
    const bool is_taller = nodes_[i].status.height > nodes_[tallest].status.height;
    if (has_blocks(i) && (is_taller || !has_blocks(tallest))) tallest = i;
  }
  if (top < std::exchange(top_, top)) newest_block_ = Height(0);  // the data was removed
  const std::uint64_t height = nodes_[tallest].status.height;
  if (asked_for_blocks_ || !has_blocks(tallest) || height <= newest_block_.value()) return;
  asked_for_blocks_ = true;
  const std::uint64_t count = newest_block_ == Height(0) ? kBlocksAtStart : kBlocksPerInterval;
  const std::uint64_t first =
      std::max({newest_block_.value() + 1, height - std::min(height, count) + 1,
                nodes_[tallest].status.first_block.value_or(1)});
  const client::CallOptions call{.deadline = kStatusTimeout, .endpoint = tallest};
  db_.chain(Height(first), call, [answers = answers_](Result<wire::ChainReply> reply) {
    const std::lock_guard locked(answers->mutex);
    answers->blocks = std::move(reply);
  });
}

void Watcher::add_blocks() {
  std::optional<Result<wire::ChainReply>> reply;
  {
    const std::lock_guard locked(answers_->mutex);
    reply.swap(answers_->blocks);
  }
  if (!reply) return;
  asked_for_blocks_ = false;
  if (!*reply) return;
  for (const SharedBytes& bytes : (*reply)->blocks) {
    const auto block = ledger::decode_block(bytes);
    if (!block) return;  // the node finds it too, and repairs it
    newest_block_ = block->header.height;
    const std::uint64_t height = newest_block_.value();
    events_.add("block",
                {{"height", height},
                 {"header", to_hex(ledger::encode_header(block->header))},
                 {"hash", block->hash.hex()},
                 {"operations", block->header.op_count}},
                Keep::latest, "block " + std::to_string(height % kBlocksAtStart));
  }
}

// --- Throughput and latency ---------------------------------------------------------------------

void Watcher::add_sample(Clock::time_point now) {
  std::uint64_t revision = 0;
  std::uint64_t keys = 0;
  for (const Node& node : nodes_) {
    const auto its_revision = node.status.revision;
    if (its_revision <= revision) continue;
    revision = its_revision;
    keys = node.status.keys;
  }
  const std::uint64_t writes = revision_ && revision > *revision_ ? revision - *revision_ : 0;
  const std::chrono::duration<double> passed = now - sampled_;
  const DemoWorkload::Sample sample = workload_.take();
  events_.add("sample",
              {{"writes", static_cast<double>(writes) / passed.count()},
               {"p50_ms", latency_at(sample.latencies_ms, 0.5)},
               {"p99_ms", latency_at(sample.latencies_ms, 0.99)},
               {"max_ms", latency_at(sample.latencies_ms, 1.0)},
               {"failed", sample.failed},
               {"keys", keys}},
              Keep::history);
  if (revision > 0) revision_ = revision;
  sampled_ = now;
}

}  // namespace paxledger::console
