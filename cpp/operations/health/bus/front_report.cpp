#include "operations/health/bus/front_report.hpp"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <utility>

#include "network/net/addresses/socket_file.hpp"
#include "operations/health/page_request.hpp"

namespace paxledger::health {
namespace {

FrontReport front_report_of(const Result<std::string>& answer) {
  if (answer) return FrontReport::of_answer(*answer);
  if (answer.error().code == ErrorCode::timeout) return {.state = FrontReport::State::hung};
  return {.state = FrontReport::State::unreachable, .error = answer.error().message};
}

}  // namespace

FrontReport FrontReport::of_answer(std::string_view text) {
  auto report = zeromq::Report::parse(text);
  if (!report) {
    return {.state = State::unreachable, .error = "its answer is not that of a ZeroMQ front"};
  }
  FrontReport front{{std::move(*report)}};
  front.state = front.is_stalled ? State::hung : State::running;
  front.has_answered = true;
  return front;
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
