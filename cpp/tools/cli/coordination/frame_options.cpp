#include "tools/cli/coordination/frame_options.hpp"

#include "core/recipes/frames.hpp"
#include "tools/cli/keys/key_options.hpp"

namespace paxledger::cli {

Result<std::string> MessageInput::read() const {
  if (frames.empty()) return value_or_input(value.value_or(""));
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

std::string message_text(std::string_view value, bool has_frames) {
  if (!has_frames) return escape(value);
  std::vector<std::string_view> frames;
  recipes::decode_frames(value, frames);
  std::string text;
  for (const std::string_view frame : frames) text += escape(frame) + '\t';
  text.pop_back();
  return text;
}

}  // namespace paxledger::cli
