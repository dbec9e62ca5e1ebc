// Topics as cluster versions 3 to 5 have them: each message is the key `message/N`.
//
// This folder exists so that the blocks of those versions keep their meaning, and for the rolling
// upgrade from them. Never change what it does. conversion.hpp turns this form into runs.
#pragma once

#include "core/kv/topics/topic_writer.hpp"

namespace paxledger::kv::as_keys {

// finish() deletes the oldest messages above the retention's count, notes the wall-clock time of
// new messages in a *time mark*, at most one a second, and sweeps.
class Writer final : public TopicWriter {
 public:
  Writer(WriteTransaction& writes, std::string_view name) : TopicWriter(writes, name) {}

  void add_message(Revision number, std::string_view value, std::uint32_t index) override;
  [[nodiscard]] bool keeps(Revision message) const override;
  // In this form, the range has one message.
  void drop_if_acknowledged(NumberRange one) override;
  Purged purge(NumberRange range) override;
  // Deletes the time marks that only dropped messages used. Otherwise one old dead letter would
  // keep all later marks.
  void finish_drops() override;
  void finish(bool is_timer_due) override;

 private:
  [[nodiscard]] Revision first_message() const override;
  // Deletes a message that this command has not written.
  void drop(Revision message);
  void mark_time(Revision message);
  // Returns the first message that the mark of this one covers.
  Revision drop_mark_if_unused(Revision message);
  // Each returns what is left for a later command.
  [[nodiscard]] bool trim_to_count(bool exactly);
  [[nodiscard]] std::optional<Revision> sweep();

  const std::string message_prefix_ = keys_.message_prefix();
  std::optional<Revision> first_added_;
  std::vector<Revision> dropped_;
};

}  // namespace paxledger::kv::as_keys
