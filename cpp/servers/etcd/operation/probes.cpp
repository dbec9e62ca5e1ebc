#include "servers/etcd/operation/probes.hpp"

#include <array>

#include "etcd/api/json_text.hpp"
#include "servers/etcd/operation/maintenance.hpp"
#include "servers/etcd/service/parts.hpp"

namespace paxledger::etcd {
namespace {

using Serving = HealthCheckResponse::Serving;

// /livez has only the first.
constexpr std::array<std::string_view, 4> kChecks = {"serializable_read", "linearizable_read",
                                                     "data_corruption", "non_learner"};

class ProbeTarget {
 public:
  explicit ProbeTarget(std::string_view target) : path(target.substr(0, target.find('?'))) {
    query_.append(target.substr(std::min(path.size() + 1, target.size()))).append("&");
  }
  // Returns whether the query has a parameter such as "verbose" or "exclude=NOSPACE".
  [[nodiscard]] bool has(const std::string& parameter) const {
    return query_.find('&' + parameter + '&') != std::string::npos ||
           query_.find('&' + parameter + '=') != std::string::npos;
  }

  std::string_view path;

 private:
  std::string query_ = "&";
};

// Each of these returns what is wrong, or nothing.

Async<std::string> try_to_read(Parts& front, bool is_local) {
  if (!is_local && !front.monitor.has_leader()) co_return "RAFT NO LEADER";
  const auto begun = co_await front.backend.begin(is_local);
  co_return begun ? "" : begun.error().message;
}

Async<std::string> run_check(Parts& front, std::string_view name) {
  if (name.ends_with("_read")) co_return co_await try_to_read(front, name == kChecks[0]);
  const auto& rules = front.backend.rules();
  const bool is_corrupt = rules && rules->settings().has_alarm(AlarmType::corrupt);
  co_return name == "data_corruption" && is_corrupt ? "alarm activated: CORRUPT" : "";
}

Async<Page> health_page(Parts& front, const ProbeTarget& target) {
  const bool is_local = target.has("serializable=true");
  std::string problem = co_await try_to_read(front, is_local);
  if (problem.empty() && front.monitor.facts().height == 0) co_await front.monitor.refresh();
  for (const AlarmMember& each : active_alarms(front)) {
    const std::string name = name_of(each.alarm);
    if (problem.empty() && !target.has("exclude=" + name)) problem = "ALARM " + name;
  }
  std::string body = R"({"health":")";
  body.append(problem.empty() ? "true" : "false").append(R"(","reason":)");
  append_json_string(body, problem);
  co_return Page{problem.empty() ? 200 : 503, body + '}', true};
}

// Returns nothing if the path is unknown.
std::optional<std::vector<std::string>> checks_of(const ProbeTarget& target) {
  const std::string root = target.path.starts_with("/livez") ? "/livez" : "/readyz";
  std::vector<std::string> names;
  for (const std::string_view name : std::span(kChecks).first(root == "/livez" ? 1 : 4)) {
    if (target.path == (root + '/').append(name)) return {{std::string(name)}};
    if (!target.has(std::string("exclude=").append(name))) names.emplace_back(name);
  }
  if (target.path != root) return std::nullopt;
  return names;
}

Serving serving_of(const Parts& front, const HealthCheckRequest& request) {
  if (!request.service.empty()) return Serving::service_unknown;
  return front.monitor.serves() ? Serving::serving : Serving::not_serving;
}

}  // namespace

Async<Page> probe(Parts& front, std::string_view text) {
  const ProbeTarget target(text);
  if (target.path == "/health") co_return co_await health_page(front, target);
  const auto checks = checks_of(target);
  if (!checks) co_return Page{404, "404 page not found\n"};
  // A restart of the front would bring no node back, so /livez itself never fails.
  const bool may_fail = target.path != "/livez";
  if (!may_fail && !target.has("verbose")) co_return Page{200, "ok\n"};
  Page page;
  for (const std::string& name : *checks) {
    const std::string problem = co_await run_check(front, name);
    page.body.append(problem.empty() ? "[+]" : "[-]").append(name);
    page.body.append(problem.empty() ? " ok" : " failed: ").append(problem).append("\n");
    if (may_fail && !problem.empty()) page.http_status = 503;
  }
  if (page.http_status == 200) page.body = (target.has("verbose") ? page.body : "") + "ok\n";
  co_return page;
}

Async<Result<HealthCheckResponse>> serve(Context& context, const HealthCheckRequest& request) {
  if (!request.service.empty()) co_return refuse(Refusal::unknown_service);
  const std::string problem = co_await try_to_read(context.front, false);
  co_return HealthCheckResponse{problem.empty() ? Serving::serving : Serving::not_serving};
}

Async<Result<void>> serve_health_watch(Context& context, Stream& stream) {
  const Duration pause = std::chrono::milliseconds(500);
  const bool is_asked = co_await stream.await_request();
  if (!is_asked) co_return {};
  const auto request = stream.take<HealthCheckRequest>();
  for (Serving told = Serving::unknown; context.call.is_open();) {
    const Serving now = serving_of(context.front, request);
    if (context.call.has_room() && std::exchange(told, now) != now)
      context.call.send(HealthCheckResponse{now});
    co_await pause_for(context.backend.loop(), pause);
  }
  co_return {};
}

}  // namespace paxledger::etcd
