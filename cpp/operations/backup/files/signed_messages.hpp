// A part of the kept messages in a backup (core/kv/runs/placed_messages.hpp).
//
//   messages := note:str content
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/kv/runs/placed_messages.hpp"

namespace paxledger::backup {

// Returns the text that a node signs if it has this content.
[[nodiscard]] std::string text_to_sign(ClusterId cluster, std::string_view content);

// Does not own its bytes.
struct SignedMessages {
  std::string_view note;
  std::vector<kv::PlacedMessages> places;

  [[nodiscard]] static std::string encode(std::string_view note, std::string_view content);
  // Checks the text of the note, but not its signatures. Errors: unverified.
  [[nodiscard]] static Result<SignedMessages> decode(std::string_view bytes, ClusterId cluster);
};

}  // namespace paxledger::backup
