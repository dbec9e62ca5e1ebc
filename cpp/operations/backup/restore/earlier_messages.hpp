// The messages of an earlier cluster, as a restore or a recovery has found them.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "operations/backup/files/message_search.hpp"

namespace paxledger::backup {

struct EarlierMessages {
  // Passes the bytes that it finds to the search.
  using Source = std::function<Result<void>(MessageSearch&)>;

  // `state` must have at least the entries that describes_messages() selects. It reads the source
  // once for the census, unless the state keeps no message. Errors: those of the source.
  [[nodiscard]] static Result<EarlierMessages> search(const kv::Tree& state, Source source);
  // The same, for a caller that has made the census.
  [[nodiscard]] static EarlierMessages of(const kv::Tree& state, Source source,
                                          MessageCensus census);

  // Errors: damaged, which names the missing messages and the way to insist. `what` is the source,
  // such as "the backup".
  [[nodiscard]] Result<void> check_complete(std::string_view what) const;
  // Reads the source again. Errors: damaged, if it no longer fits the census; those of both.
  [[nodiscard]] Result<void> visit(const MessageVisitor& visitor) const;
  // Tells whether the messages of this topic may still be keys `message/N`.
  [[nodiscard]] bool may_be_keys(std::string_view prefix) const {
    return keys_from && prefix >= *keys_from;
  }

  kv::Tree state;
  Source source;
  MessageCensus census;
  bool has_topics = false;
  std::optional<std::string> keys_from;  // The topics from this key on were not converted.
};

}  // namespace paxledger::backup
