// The command with which clients of cluster versions 3 to 5 take messages. From version 6 on, it is
// refused with Reason::client_too_old.
#pragma once

#include "core/kv/topics/commands.hpp"

namespace paxledger::kv {

// Its body is that of Take, and its result has the bytes of the messages.
struct TakeKeys : TopicOperation<TakeKeys> {
  struct Taken {
    struct Message {
      Revision number;
      std::uint64_t attempt = 0;
      std::string_view value;
    };
    bool is_held_back = false;
    bool is_suspect = false;
    bool has_more = false;
    std::vector<Message> messages;

    [[nodiscard]] std::string encode() const;
    static Taken of(std::string_view value);
  };

  static constexpr Traits kTraits{
      .kind = CommandKind::take_keys, .name = "take", .helps_to_free = true};
  [[nodiscard]] Take as_take() const { return {{prefix, body}}; }
  [[nodiscard]] Take::Request request() const { return Take::Request::of(body); }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const {
    return as_take().text(context);
  }
  [[nodiscard]] Fields fields() const { return as_take().fields(); }
  [[nodiscard]] std::vector<LeaseId> leases() const { return {request().lease}; }
  [[nodiscard]] Cost cost(const Leases* leases) const { return as_take().cost(leases); }
  CommandResult run(WriteTransaction& writes) const;
};

}  // namespace paxledger::kv
