// How commands take and print messages of several frames (core/recipes/frames.hpp).
#pragma once

#include "tools/cli/commands.hpp"

namespace paxledger::cli {

// A message that the command line gives, either whole or as frames.
struct MessageInput {
  std::optional<std::string> value;
  std::vector<std::string> frames;

  [[nodiscard]] bool is_given() const { return value || !frames.empty(); }
  // Errors: io, too_large, configuration (too many frames).
  [[nodiscard]] Result<std::string> read() const;
};
// Adds the argument `value`, and --frame.
void add_message_input(Command& command, MessageInput& input);

// Adds --frames.
void add_frames_option(Command& command, bool& has_frames);
// Adds `value`, or with `has_frames` the list `frames`.
void set_message(Json& json, std::string_view value, bool has_frames);
// Returns the value, or with `has_frames` its frames.
[[nodiscard]] std::vector<std::string_view> fields_of(std::string_view value, bool has_frames);
// Returns the fields with tabs between them, without a final newline. They are escaped for a
// terminal, or with `escapes`. Returns nothing if a field would look like two, or like two lines.
[[nodiscard]] std::optional<std::string> line_of(const std::vector<std::string_view>& fields,
                                                 bool has_frames, bool escapes);

}  // namespace paxledger::cli
