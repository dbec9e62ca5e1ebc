#include "servers/etcd/operation/metrics.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "base/logging/log.hpp"
#include "servers/etcd/operation/maintenance.hpp"

namespace paxledger::etcd {
namespace {

struct MetricFamily {
  MetricFamily(std::string_view its_name, std::string_view type, std::string_view help)
      : name(its_name), text(fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name, help, type)) {}

  void add(const std::string& labels, auto value, std::string_view suffix = {}) {
    text +=
        fmt::format("{}{}{} {}\n", name, suffix, labels.empty() ? "" : '{' + labels + '}', value);
  }
  void add_histogram(const std::string& labels, const Histogram& times) {
    std::uint64_t below = 0;
    for (const auto& [bound, count] : times.buckets) {
      below += count;
      add(fmt::format(R"({},le="{:g}")", labels, bound), below, "_bucket");
    }
    add(labels + R"(,le="+Inf")", times.count, "_bucket");
    add(labels, times.seconds, "_sum");
    add(labels, times.count, "_count");
  }

  std::string_view name;
  std::string text;
};

std::string labels_of(Method method) {
  const std::string_view path = grpc_path(method);
  const std::size_t slash = path.rfind('/');
  const char* const type = streams_requests(method) ? "bidi_stream" : "server_stream";
  return fmt::format(R"(grpc_method="{}",grpc_service="{}",grpc_type="{}")", path.substr(slash + 1),
                     path.substr(1, slash - 1), streams_responses(method) ? type : "unary");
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

std::string Metrics::calls_text() const {
  MetricFamily started("grpc_server_started_total", "counter", "Calls that began, also as JSON.");
  MetricFamily ended("grpc_server_handled_total", "counter", "Calls that ended, by their codes.");
  MetricFamily times("grpc_server_handling_seconds", "histogram", "How long they took.");
  for (std::size_t method = 0; method < kMethodCount; ++method) {
    const Calls& calls = calls_.at(method);
    const std::string labels = labels_of(static_cast<Method>(method));
    started.add(labels, calls.started);
    // List zeros too, or rate() would miss the first failures.
    for (std::size_t code = 0; code < kCodeNames.size(); ++code) {
      ended.add(fmt::format(R"(grpc_code="{}",{})", kCodeNames.at(code), labels),
                calls.ended.at(code));
    }
    Histogram histogram{{}, std::reduce(calls.ended.begin(), calls.ended.end()), calls.seconds};
    for (std::size_t i = 0; i < kBounds.size(); ++i)
      histogram.buckets.emplace_back(kBounds.at(i), calls.buckets.at(i));
    // etcd's alert for slow unary calls would take the wait for a lock for a fault.
    if (calls.started > 0 && !waits_for_turn(static_cast<Method>(method)))
      times.add_histogram(labels, histogram);
  }
  return started.text + ended.text + times.text;
}

std::string Metrics::page(const Parts& front) const {
  std::string text;
  const auto add = [&text](std::string_view name, std::string_view type, auto value,
                           std::string_view help) {
    MetricFamily family(name, type, help);
    family.add({}, value);
    text += family.text;
  };
  const Backend& backend = front.backend;
  const std::uint64_t leader = front.monitor.serves() ? leading_member(front) : 0;
  add("etcd_server_has_leader", "gauge", leader == 0 ? 0 : 1, "Whether the cluster serves.");
  add("etcd_server_is_leader", "gauge", leader == backend.identity.member_id ? 1 : 0,
      "Whether Status names this front as the leader.");
  add("etcd_server_leader_changes_seen_total", "counter", front.monitor.leader_changes(),
      "How often this front has found another node leading.");
  add("etcd_server_proposals_pending", "gauge", backend.pending_writes,
      "Writes of this front that are under way.");
  add("etcd_server_proposals_failed_total", "counter", backend.failed_writes,
      "Writes of this front that the cluster did not decide in time.");
  add("paxledger_dropped_log_lines_total", "counter", logging::dropped_lines(),
      "Log lines of this front that standard error did not take.");
  if (const Monitor::Facts& facts = front.monitor.facts(); facts.height > 0) {
    add("etcd_server_quota_backend_bytes", "gauge", facts.data_bytes_max, "The data limit.");
    add("etcd_mvcc_db_total_size_in_bytes", "gauge", facts.data_bytes, "The data in memory.");
    add("etcd_mvcc_db_total_size_in_use_in_bytes", "gauge", facts.data_bytes,
        "The same: nothing is fragmented.");
    add("etcd_debugging_mvcc_keys_total", "gauge", facts.keys, "Keys of the cluster.");
    add("etcd_debugging_mvcc_current_revision", "gauge", backend.newest().value(), "The revision.");
  }
  MetricFamily syncs("etcd_disk_wal_fsync_duration_seconds", "histogram",
                     "How long each node took to write and sync its log.");
  for (const auto& [node, times] : front.monitor.syncs())
    syncs.add_histogram(fmt::format(R"(paxledger_node="{}")", node), times);
  return text + syncs.text + calls_text();
}

}  // namespace paxledger::etcd
