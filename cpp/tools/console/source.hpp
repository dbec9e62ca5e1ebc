// What a web server shows: a cluster, or a simulated one.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "tools/console/event_log.hpp"

namespace paxledger::console {

// What a request may do. Each includes those before it.
enum class Rights : std::uint8_t { watch, undo, all };

// Threads: any.
class Source {
 public:
  Source() = default;
  virtual ~Source() = default;
  Source(const Source&) = delete;
  Source& operator=(const Source&) = delete;

  [[nodiscard]] virtual std::shared_ptr<EventLog::Reader> read_events(Rights rights) = 0;
  [[nodiscard]] virtual Json run(const Json& command, Rights rights) = 0;
  // Returns why a command is refused to a request without the server's token, or nothing.
  [[nodiscard]] virtual std::optional<std::string> refusal_without_token(const Json& /*command*/) {
    return std::nullopt;
  }
  // Ends all readers and commands.
  virtual void close() = 0;
};

}  // namespace paxledger::console
