#include "servers/etcd/operation/metrics.hpp"

#include <algorithm>
#include <numeric>

#include "base/logging/log.hpp"
#include "servers/etcd/operation/maintenance.hpp"

namespace paxledger::etcd {
namespace {

net::MetricsText::Labels labels_of(Method method) {
  const std::string_view path = grpc_path(method);
  const std::size_t slash = path.rfind('/');
  const char* const type = streams_requests(method) ? "bidi_stream" : "server_stream";
  return {{"grpc_method", std::string(path.substr(slash + 1))},
          {"grpc_service", std::string(path.substr(1, slash - 1))},
          {"grpc_type", streams_responses(method) ? type : "unary"}};
}

}  // namespace

void Metrics::count_end(const CallReport& report) {
  Calls& calls = of(report.method);
  const double seconds = std::chrono::duration<double>(report.time).count();
  ++calls.ended.at(static_cast<std::size_t>(report.code));
  ++calls.buckets.at(
      static_cast<std::size_t>(std::ranges::lower_bound(kBounds, seconds) - kBounds.begin()));
  calls.seconds += seconds;
}

void Metrics::write_calls(net::MetricsText& text) const {
  const auto for_each_method = [this](const auto& write) {
    for (std::size_t i = 0; i < kMethodCount; ++i) write(static_cast<Method>(i), calls_.at(i));
  };
  text.begin_counter("grpc_server_started_total", "Calls that began, also as JSON.");
  for_each_method(
      [&](Method method, const Calls& calls) { text.sample(labels_of(method), calls.started); });

  text.begin_counter("grpc_server_handled_total", "Calls that ended, by their codes.");
  for_each_method([&](Method method, const Calls& calls) {
    net::MetricsText::Labels labels = labels_of(method);
    labels.insert(labels.begin(), net::MetricsText::Label{"grpc_code", ""});
    // List zeros too, or rate() would miss the first failures.
    for (std::size_t code = 0; code < kCodeNames.size(); ++code) {
      labels.front().value = kCodeNames.at(code);
      text.sample(labels, calls.ended.at(code));
    }
  });

  text.begin_histogram("grpc_server_handling_seconds", "How long they took.");
  for_each_method([&](Method method, const Calls& calls) {
    // etcd's alert for slow unary calls would take the wait for a lock for a fault.
    if (calls.started == 0 || waits_for_turn(method)) return;
    net::Histogram times{{}, std::reduce(calls.ended.begin(), calls.ended.end()), calls.seconds};
    for (std::size_t i = 0; i < kBounds.size(); ++i) {
      times.buckets.emplace_back(kBounds.at(i), calls.buckets.at(i));
    }
    text.histogram(labels_of(method), times);
  });
}

std::string Metrics::page(const Parts& front) const {
  net::MetricsText text;
  const Backend& backend = front.backend;
  const std::uint64_t leader = front.monitor.serves() ? leading_member(front) : 0;
  text.gauge("etcd_server_has_leader", "Whether the cluster serves.", leader != 0);
  text.gauge("etcd_server_is_leader", "Whether Status names this front as the leader.",
             leader == backend.identity.member_id);
  text.counter("etcd_server_leader_changes_seen_total",
               "How often this front has found another node leading.",
               front.monitor.leader_changes());
  text.gauge("etcd_server_proposals_pending", "Writes of this front that are under way.",
             backend.pending_writes);
  text.counter("etcd_server_proposals_failed_total",
               "Writes of this front that the cluster did not decide in time.",
               backend.failed_writes);
  text.counter("paxledger_dropped_log_lines_total",
               "Log lines of this front that standard error did not take.",
               logging::dropped_lines());
  if (const Monitor::Facts& facts = front.monitor.facts(); facts.height > 0) {
    text.gauge("etcd_server_quota_backend_bytes", "The data limit.", facts.data_bytes_max);
    text.gauge("etcd_mvcc_db_total_size_in_bytes", "The data in memory.", facts.data_bytes);
    text.gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "The same: nothing is fragmented.",
               facts.data_bytes);
    text.gauge("etcd_debugging_mvcc_keys_total", "Keys of the cluster.", facts.keys);
    text.gauge("etcd_debugging_mvcc_current_revision", "The revision.", backend.newest().value());
  }
  text.begin_histogram("etcd_disk_wal_fsync_duration_seconds",
                       "How long each node took to write and sync its log.");
  for (const auto& [node, times] : front.monitor.syncs()) {
    text.histogram({{"paxledger_node", std::to_string(node)}}, times);
  }
  write_calls(text);
  return text.take();
}

}  // namespace paxledger::etcd
