#include "console/watcher.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "control/health.hpp"
#include "json/text.hpp"
#include "ledger/block.hpp"

namespace paxledger::console {
namespace {

constexpr auto kStatusTimeout = std::chrono::milliseconds(500);
constexpr auto kSampleInterval = std::chrono::seconds(1);
constexpr int kWritesPerInterval = 2;
constexpr std::uint64_t kBlocksAtStart = 32;  // also how many are repeated to a new page
constexpr std::uint64_t kBlocksPerInterval = 8;

// A field of a node's answer; a node of another version may answer more or less.
template <class Value>
Value field(const Json& status, const char* name, Value otherwise) {
  const auto found = status.is_object() ? status.find(name) : status.end();
  if (!status.is_object() || found == status.end() || found->type() != Json(otherwise).type()) {
    return otherwise;
  }
  return found->template get<Value>();
}

std::uint64_t height_of(const Json& status) {
  return field(status, "height", std::uint64_t{0});
}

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
  std::unique_lock locked(mutex_);
  for (auto next = Clock::now(); !ended_; changed_.wait_until(locked, next)) {
    if (Clock::now() < next) continue;
    next = Clock::now() + kInterval;
    const int writes = workload_on_ ? kWritesPerInterval : 0;
    locked.unlock();
    for (int i = 0; i < writes; ++i) workload_.write();
    look();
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
    nodes_[i].status = json::parse<Json>(outcome.value.view());
    add_messages(i, messages);
  }
  if (!messages.empty()) events_.add("messages", {{"messages", messages}}, Keep::no);
}

// Adds what the node has sent since its last answer.
void Watcher::add_messages(std::size_t endpoint, Json& messages) {
  Node& node = nodes_[endpoint];
  MessageCounts sent;
  const Json peers = field(node.status, "peers", Json::array());
  for (const Json& peer : peers) {
    const auto to = field(peer, "node", std::uint32_t{0});
    const Json by_kind = field(peer, "sent", Json::object());
    for (const auto& [kind, count] : by_kind.items()) {
      if (count.is_number_unsigned()) sent[{to, kind}] = count.get<std::uint64_t>();
    }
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

void Watcher::add_nodes(const control::FaultRecord& faults) {
  Json heights = heights_;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const NodeId id = configuration_.nodes[i].id;
    Node& node = nodes_[i];
    const control::ProcessState process = cluster_.process(id).state;
    const bool is_killed = process == control::ProcessState::stopped && faults.killed.contains(id);
    // A node without a process of its own here may run as a service.
    const bool is_running = process == control::ProcessState::running ||
                            (process == control::ProcessState::stopped && node.answering);
    const bool is_answering = is_running && !is_killed && node.answering;
    std::string problem;
    if (is_answering) problem = field(node.status, "repair_reason", std::string());
    if (is_answering && problem.empty()) {
      problem = field(node.status, "not_ready_reason", std::string());
    }
    if (is_running && !is_answering) problem = "does not answer";
    Json event{{"node", id.value()},
               {"state", is_killed    ? "killed"
                         : is_running ? "running"
                                      : control::to_string(process)},
               {"role", is_answering ? field(node.status, "role", std::string()) : ""},
               {"ballot", field(node.status, "ballot", std::string())},
               {"problem", std::move(problem)}};
    if (event != node.event) {
      node.event = event;
      events_.add("node", std::move(event), Keep::history, "node " + std::to_string(id.value()));
    }
    heights[std::to_string(id.value())] = height_of(node.status);
  }
  if (heights == heights_) return;
  heights_ = heights;
  events_.add("heights", {{"heights", std::move(heights)}}, Keep::latest, "heights");
}

void Watcher::add_voters() {
  const auto newest =
      std::max_element(nodes_.begin(), nodes_.end(), [](const Node& a, const Node& b) {
        return field(a.status, "epoch", std::uint64_t{0}) <
               field(b.status, "epoch", std::uint64_t{0});
      });
  Json voters = field(newest->status, "voters", Json::array());
  if (voters.empty() || voters == voters_) return;
  voters_ = voters;
  events_.add("voters", {{"voters", std::move(voters)}}, Keep::history, "voters");
}

// The page sees stopped nodes and cut links sooner than the nodes do. This adds what it cannot see.
void Watcher::add_health() {
  Json reports = Json::array();
  for (const Node& node : nodes_) {
    const bool answers = !field(node.event, "role", std::string()).empty();
    const Json silent = {{"node", node.event["node"]}, {"process", node.event["state"]}};
    reports.push_back(answers ? node.status : silent);
  }
  for (const auto& [id, state] : control::front_states(configuration_)) {
    for (Json& report : reports) {
      if (report["node"] == id.value()) report["etcd_front"] = control::to_string(state);
    }
  }
  const control::Health health = control::assess(json::to_text(reports));
  // These kinds do not replace the page's own headline.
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
  if (event == health_) return;
  health_ = event;
  events_.add("health", std::move(event), Keep::latest, "health");
}

void Watcher::add_checkpoints() {
  Json all = Json::object();
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const Json checkpoint = field(nodes_[i].status, "checkpoint", Json::object());
    if (checkpoint.empty()) continue;
    all[std::to_string(configuration_.nodes[i].id.value())] = {
        {"height", height_of(checkpoint)},
        {"state", field(checkpoint, "state", std::string())},
        {"signers", field(checkpoint, "signers", Json::array())},
        {"snapshot", field(nodes_[i].status, "snapshot", std::uint64_t{0})}};
  }
  if (all == checkpoints_) return;
  checkpoints_ = all;
  events_.add("checkpoints", {{"checkpoints", std::move(all)}}, Keep::latest, "checkpoints");
}

void Watcher::add_links(const control::FaultRecord& faults) {
  Json links = Json::array();
  for (const control::LinkFaultSetting& link : faults.links) {
    if (link.is_clear()) continue;
    links.push_back({{"from", link.from.value()},
                     {"to", link.to.value()},
                     {"block", link.block},
                     {"drop", link.drop},
                     {"delay_ms", link.delay_ms},
                     {"jitter_ms", link.jitter_ms},
                     {"duplicate", link.duplicate},
                     {"reorder", link.reorder},
                     {"text", link.text()}});
  }
  if (links == links_) return;
  links_ = links;
  events_.add("links", {{"links", std::move(links)}}, Keep::history, "links");
}

// --- Blocks -------------------------------------------------------------------------------------

void Watcher::ask_for_blocks() {
  std::size_t tallest = 0;  // of the nodes that answer
  std::uint64_t top = 0;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    top = std::max(top, height_of(nodes_[i].status));
    const bool is_taller = height_of(nodes_[i].status) > height_of(nodes_[tallest].status);
    if (nodes_[i].answering && (is_taller || !nodes_[tallest].answering)) tallest = i;
  }
  if (top < std::exchange(top_, top)) newest_block_ = Height(0);  // the data was removed
  const std::uint64_t height = height_of(nodes_[tallest].status);
  if (asked_for_blocks_ || !nodes_[tallest].answering || height <= newest_block_.value()) return;
  asked_for_blocks_ = true;
  const std::uint64_t count = newest_block_ == Height(0) ? kBlocksAtStart : kBlocksPerInterval;
  const std::uint64_t first =
      std::max({newest_block_.value() + 1, height - std::min(height, count) + 1,
                field(nodes_[tallest].status, "first_block", std::uint64_t{1})});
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
    const auto its_revision = field(node.status, "revision", std::uint64_t{0});
    if (its_revision <= revision) continue;
    revision = its_revision;
    keys = field(node.status, "keys", std::uint64_t{0});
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
