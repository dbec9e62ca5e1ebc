// The messages at given places of the ledger, as a backup asks for them and as nodes sign them.
//
// A signed state says where each kept message is, but not what its bytes are. So a backup asks the
// nodes what their blocks have there. Blocks never change, so each node that has them gives the
// same answer, whatever has been carried or dropped since.
//
//   content := { height:u64 command:u32 index:u32 count:u32 { value:varstr }* }*
//   answer  := count:u32 note:str problem:str content
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/digest.hpp"
#include "base/result.hpp"
#include "core/kv/runs/run.hpp"

namespace paxledger::kv {

// Messages that follow each other in one command.
struct Place {
  Location at;  // of the first one
  std::uint32_t count = 0;
};

// Does not own its bytes.
struct PlacedMessages {
  Location at;
  std::vector<std::string_view> values;
};

void append_placed(std::string& content, const PlacedMessages& messages);
// Errors: bad_request.
[[nodiscard]] Result<std::vector<PlacedMessages>> decode_placed(std::string_view content);
// Returns what nodes sign as an answer (ledger::answer_text).
[[nodiscard]] Digest digest_of_placed(std::string_view content);

struct PlacesQuery {
  static constexpr std::size_t kPlacesMax = 1024;

  std::vector<Place> places;
  bool wants_content = false;  // Otherwise the node only signs.
};

// It is about the first `count` places of the query. The node has read all of them, or none.
struct PlacesAnswer {
  std::uint32_t count = 0;
  std::string note;     // with the node's signature; empty if it could not read them
  std::string problem;  // why it could not
  std::string content;
  Digest digest;  // of the content; only the node has it, to make the note

  [[nodiscard]] std::string encode() const;
  // Errors: bad_request.
  [[nodiscard]] static Result<PlacesAnswer> decode(std::string_view bytes);
};

}  // namespace paxledger::kv
