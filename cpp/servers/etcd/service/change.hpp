// A change as the watches of the front share it.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "base/try.hpp"
#include "core/kv/changes/change_page.hpp"
#include "servers/etcd/service/keys.hpp"

namespace paxledger::etcd {

class Change : public kv::WatchedChange {
 public:
  explicit Change(const kv::WatchedChange& change) : kv::WatchedChange(change) {}

  // Decodes the changes of a page. They point into its bytes. Errors: bad_request.
  static Result<std::vector<Change>> all_of(const kv::ChangePage& page) {
    ASSIGN_OR_RETURN(changes, kv::decode_changes(page.changes.view()));
    return std::vector<Change>(changes.begin(), changes.end());
  }

  // Returns the change as an event of etcd. It is encoded once, for all watches.
  [[nodiscard]] const EncodedEvent& event(bool with_previous) const {
    with_previous = with_previous && previous;
    std::optional<EncodedEvent>& encoded = events_[with_previous ? 1 : 0];
    if (encoded) return *encoded;
    Event event{deleted ? Event::EventType::delete_ : Event::EventType::put, key_value_of(entry)};
    if (with_previous) event.prev_kv = key_value_of(*previous);
    return encoded.emplace(event);
  }

 private:
  mutable std::array<std::optional<EncodedEvent>, 2> events_;
};

}  // namespace paxledger::etcd
