// What a program learns by asking a ZeroMQ front for its /status, also if it does not answer.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

#include "network/net/addresses/address.hpp"
#include "servers/zeromq/report/report.hpp"

namespace paxledger::health {

// The fields of the front's own report have their defaults unless it `has_answered`.
struct FrontReport : zeromq::Report {
  using Entry = zeromq::EntryReport;

  enum class State : std::uint8_t {
    running,
    stopped,
    paused,
    hung,         // The front accepts connections, but does not answer, or its event loop is stuck.
    unreachable,  // at its HTTP address
  };

  // Never fails. A text that is not the status of a front gives the state `unreachable`.
  [[nodiscard]] static FrontReport of_answer(std::string_view text);

  State state = State::stopped;
  std::string http;   // where it was asked; empty for the front of this machine
  std::string error;  // why it is unreachable
  bool has_answered = false;
};

[[nodiscard]] std::string_view to_string(FrontReport::State state);

// Both wait for two seconds at most.
[[nodiscard]] FrontReport ask_front(const std::filesystem::path& socket_file);
[[nodiscard]] FrontReport ask_front(const net::Address& http, const std::string& token);

}  // namespace paxledger::health
