// What a program learns by asking a ZeroMQ front for its /status, also if it does not answer.
//
// servers/zeromq/monitor/pages.cpp writes the JSON. Like node_report.hpp, this file has what C++
// code reads, and commands pass the front's own text on.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "network/net/addresses/address.hpp"

namespace paxledger::health {

struct FrontReport {
  using Counts = std::map<std::string, std::uint64_t>;

  enum class State : std::uint8_t {
    running,
    stopped,
    paused,
    hung,         // The front accepts connections, but does not answer, or its event loop is stuck.
    unreachable,  // at its HTTP address
  };

  struct Entry {
    std::string address;
    std::string topic;
    std::string group;
    std::string subscriber;
    std::uint64_t resend = 0;
    std::string state;
    Counts connections;
    std::uint64_t waiting_readers = 0;
    std::uint64_t stored = 0;
    std::uint64_t delivered = 0;
    double lag_s = 0;
    std::uint64_t buffered_messages = 0;
    std::uint64_t buffered_bytes = 0;
    double buffered_s = 0;
    bool is_paused = false;
    std::uint64_t pauses = 0;
    Counts refused_messages;
    std::optional<double> refused_message_age_s;
    Counts refused_peers;
    std::optional<double> refused_peer_age_s;
    std::string last_refusal;
    std::uint64_t gaps = 0;
    std::optional<double> gap_age_s;
    std::vector<std::string> warnings;

    // Whether a program with one of these socket types is connected.
    [[nodiscard]] bool has_socket(std::initializer_list<const char*> types) const;
  };

  // What all entries together have read, and the cluster has not confirmed.
  struct Held {
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
    double oldest_s = 0;
  };

  // Never fails. A text that is not the status of a front gives the state `unreachable`.
  [[nodiscard]] static FrontReport parse(std::string_view text);

  [[nodiscard]] Held held() const;

  State state = State::stopped;
  std::string http;    // where it was asked; empty for the front of this machine
  std::string error;   // why it is unreachable
  std::string answer;  // the JSON as the front sent it, or empty
  pid_t pid = 0;
  double age_s = 0;  // of the numbers
  std::string cluster_problem;
  std::vector<Entry> entries;
};

[[nodiscard]] std::uint64_t sum_of(const FrontReport::Counts& counts);
[[nodiscard]] std::string_view to_string(FrontReport::State state);

// Both wait for two seconds at most.
[[nodiscard]] FrontReport ask_front(const std::filesystem::path& socket_file);
[[nodiscard]] FrontReport ask_front(const net::Address& http, const std::string& token);

}  // namespace paxledger::health
