#include "operations/health/bus/front_report.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <nlohmann/json.hpp>

#include "base/bytes.hpp"
#include "base/json/numbers.hpp"
#include "base/json/text.hpp"
#include "network/net/addresses/socket_file.hpp"
#include "operations/health/page_request.hpp"

namespace paxledger::health {
namespace {

// Reads the members of an object. One that is missing, or has another type, has its default.
class FrontFields {
 public:
  using Value = nlohmann::ordered_json;

  explicit FrontFields(const Value& object) : object_(object) {}

  [[nodiscard]] const Value& at(const char* name) const {
    static const Value missing;
    const auto found = object_.find(name);
    return found == object_.end() ? missing : *found;
  }
  [[nodiscard]] std::string text(const char* name) const {
    return at(name).is_string() ? at(name).get<std::string>() : "";
  }
  [[nodiscard]] bool flag(const char* name) const { return at(name) == true; }
  [[nodiscard]] std::uint64_t count(const char* name) const {
    return json::to_unsigned<std::uint64_t>(at(name)).value_or(0);
  }
  [[nodiscard]] std::optional<double> seconds(const char* name) const {
    return at(name).is_number() ? std::optional(at(name).get<double>()) : std::nullopt;
  }
  // Leaves out the counts that are 0.
  [[nodiscard]] FrontReport::Counts counts(const char* name) const {
    FrontReport::Counts counts;
    const Value& members = at(name);
    for (auto each = members.begin(); members.is_object() && each != members.end(); ++each) {
      const auto count = json::to_unsigned<std::uint64_t>(*each).value_or(0);
      if (count > 0) counts.emplace(each.key(), count);
    }
    return counts;
  }

 private:
  const Value& object_;
};

FrontReport::Entry parse_front_entry(const FrontFields& fields) {
  FrontReport::Entry entry{.address = fields.text("address"),
                           .topic = fields.text("topic"),
                           .group = fields.text("group"),
                           .subscriber = fields.text("subscriber"),
                           .resend = fields.count("resend"),
                           .state = fields.text("state"),
                           .connections = fields.counts("connections"),
                           .waiting_readers = fields.count("waiting_readers"),
                           .stored = fields.count("stored"),
                           .delivered = fields.count("delivered"),
                           .lag_s = fields.seconds("lag_s").value_or(0),
                           .buffered_messages = fields.count("buffered_messages"),
                           .buffered_bytes = fields.count("buffered_bytes"),
                           .buffered_s = fields.seconds("buffered_s").value_or(0),
                           .is_paused = fields.flag("paused"),
                           .pauses = fields.count("pauses"),
                           .refused_messages = fields.counts("refused_messages"),
                           .refused_message_age_s = fields.seconds("refused_message_age_s"),
                           .refused_peers = fields.counts("refused_peers"),
                           .refused_peer_age_s = fields.seconds("refused_peer_age_s"),
                           .last_refusal = fields.text("last_refusal"),
                           .gaps = fields.count("gaps"),
                           .gap_age_s = fields.seconds("gap_age_s")};
  for (const auto& warning : fields.at("warnings")) {
    if (warning.is_string()) entry.warnings.push_back(warning.get<std::string>());
  }
  return entry;
}

FrontReport front_report_of(const Result<std::string>& answer) {
  if (answer) return FrontReport::parse(*answer);
  if (answer.error().code == ErrorCode::timeout) return {.state = FrontReport::State::hung};
  return {.state = FrontReport::State::unreachable, .error = answer.error().message};
}

}  // namespace

FrontReport FrontReport::parse(std::string_view text) {
  const auto object = json::parse<FrontFields::Value>(text);
  const FrontFields fields(object);
  if (!fields.at("entries").is_array()) {
    return {.state = State::unreachable, .error = "its answer is not that of a ZeroMQ front"};
  }
  FrontReport report{.state = fields.flag("stalled") ? State::hung : State::running,
                     .answer = std::string(text),
                     .pid = static_cast<pid_t>(fields.count("pid")),
                     .age_s = fields.seconds("report_age_s").value_or(0),
                     .cluster_problem = fields.text("cluster_problem")};
  for (const auto& entry : fields.at("entries")) {
    report.entries.push_back(parse_front_entry(FrontFields(entry)));
  }
  return report;
}

FrontReport::Held FrontReport::held() const {
  Held all;
  for (const Entry& entry : entries) {
    all.messages += entry.buffered_messages;
    all.bytes += entry.buffered_bytes;
    all.oldest_s = std::max(all.oldest_s, entry.buffered_s);
  }
  return all;
}

bool FrontReport::Entry::has_socket(std::initializer_list<const char*> types) const {
  return std::ranges::any_of(types,
                             [this](const char* type) { return connections.contains(type); });
}

std::uint64_t sum_of(const FrontReport::Counts& counts) {
  std::uint64_t sum = 0;
  for (const auto& [name, count] : counts) sum += count;
  return sum;
}

std::string_view to_string(FrontReport::State state) {
  constexpr std::array kNames{"running", "stopped", "paused", "hung", "unreachable"};
  return kNames.at(static_cast<std::size_t>(state));
}

FrontReport ask_front(const std::filesystem::path& socket_file) {
  PageRequest request(AF_UNIX);
  if (net::connect_to_file(request.socket(), socket_file))
    return front_report_of(request.get("/status", {}));
  if (errno == ENOENT || errno == ECONNREFUSED) return {.state = FrontReport::State::stopped};
  // The front's queue of connections is full.
  if (errno == EAGAIN) return {.state = FrontReport::State::hung};
  return front_report_of(PageRequest::failure());
}

FrontReport ask_front(const net::Address& http, const std::string& token) {
  FrontReport report = front_report_of(fetch_page(http, "/status", token));
  report.http = http.text();
  return report;
}

}  // namespace paxledger::health
