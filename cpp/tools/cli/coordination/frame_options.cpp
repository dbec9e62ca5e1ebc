#include "tools/cli/coordination/frame_options.hpp"

#include "core/kv/topics/large_messages.hpp"
#include "core/recipes/frames.hpp"
#include "tools/cli/keys/key_options.hpp"
#include "tools/cli/keys/value_output.hpp"

namespace paxledger::cli {

Result<std::string> MessageInput::read() const {
  if (frames.empty()) return value_or_input(value.value_or(""), kv::kMessageBytesMax);
  if (frames.size() > recipes::kFramesMax) {
    return Error{ErrorCode::configuration, "--frame: a message has at most 1000 frames"};
  }
  std::string encoded;
  recipes::append_frames(encoded, std::vector<std::string_view>(frames.begin(), frames.end()));
  return encoded;
}

void add_message_input(Command& command, MessageInput& input) {
  Option& value =
      command.option("value", input.value, "The message; - reads standard input").may_be_empty();
  value.stream = Option::Stream::input;
  command.option("--frame", input.frames, "One frame of a message for ZeroMQ; repeat it for more")
      .may_be_empty()
      .excludes({"value"});
}

void add_frames_option(Command& command, bool& has_frames) {
  command.option("--frames", has_frames, "Print the frames of a message, with tabs between them");
}

void set_message(Json& json, std::string_view value, bool has_frames) {
  if (!has_frames) return set_bytes(json, "value", value);
  std::vector<std::string_view> frames;
  recipes::decode_frames(value, frames);
  for (const std::string_view frame : frames) {
    set_bytes(json["frames"].emplace_back(), "value", frame);
  }
}

std::vector<std::string_view> fields_of(std::string_view value, bool has_frames) {
  if (!has_frames) return {value};
  std::vector<std::string_view> frames;
  recipes::decode_frames(value, frames);
  return frames;
}

std::optional<std::string> line_of(const std::vector<std::string_view>& fields, bool has_frames,
                                   bool escapes) {
  std::string line;
  for (const std::string_view& field : fields) {
    const bool is_last = &field == &fields.back();
    // Without frames, the last field is the rest of the line, so it may have tabs.
    const std::string_view separators = is_last && !has_frames ? "\n" : "\n\t";
    std::optional<std::string> text = escapes ? escape(field) : field_text(field, separators);
    // A final newline, as from `echo`, ends the line.
    if (!text && is_last && field.ends_with('\n'))
      text = field_text(field.substr(0, field.size() - 1), separators);
    if (!text) return std::nullopt;
    line += *text;
    if (!is_last) line += '\t';
  }
  return line;
}

}  // namespace paxledger::cli
