// Nodes of release 0.1 have no views. They list the keys of a prefix at a height.
#pragma once

#include "network/wire/client/client_messages.hpp"

namespace paxledger::client {

class OldScan {
 public:
  // Returns nothing unless the bounds mean "all keys" or "after a key". Such nodes know no others.
  static std::optional<OldScan> within(const kv::KeyRange& bounds) {
    if (!bounds.to.empty() || !(bounds.from.empty() || bounds.from.ends_with('\0'))) return {};
    OldScan scan;
    scan.last_key_ = SharedBytes(bounds.from.substr(0, bounds.from.size() - 1));
    return scan;
  }

  // All pages must come from one node.
  [[nodiscard]] wire::ScanRequest next(const std::string& prefix, kv::Consistency mode,
                                       std::size_t count_max) const {
    return {.consistency = height_ ? kv::Consistency::local : mode,
            .prefix = SharedBytes(prefix),
            .after = last_key_,
            .count_max = static_cast<std::uint32_t>(count_max),
            .at = height_.value_or(Height(0))};
  }

  // Errors: bad_request.
  Result<void> advance(const wire::ScanReply& page) {
    if ((height_ && page.height != *height_) ||
        (page.more && page.items.back().key.view() <= last_key_.view())) {
      return Error{ErrorCode::bad_request, "the node gave a page that does not follow the last"};
    }
    height_ = page.height;
    if (page.more) last_key_ = page.items.back().key;
    return {};
  }

 private:
  std::optional<Height> height_;
  SharedBytes last_key_;
};

}  // namespace paxledger::client
