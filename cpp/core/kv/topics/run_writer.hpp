// The TopicWriter (topic_writer.hpp) for topics whose messages are runs.
//
// Each retention cuts runs: a count and an age from the front, `until_acked` and a purge anywhere.
// An age needs no lease for each message. The key `expiry/DUE/FIRST` has the last number of the
// messages that the topic's timer drops at DUE. Messages that are due at about the same time share
// one, so they stay for up to 100 ms longer, or up to a thousandth of their age.
#pragma once

#include "core/kv/runs/run_list_writer.hpp"
#include "core/kv/topics/topic_writer.hpp"

namespace paxledger::kv {

class RunWriter final : public TopicWriter {
 public:
  RunWriter(WriteTransaction& writes, std::string_view name)
      : TopicWriter(writes, name), messages_(writes, keys_.prefix) {}

  // Adds the messages of a section under the numbers from `first` on, and returns `first`. A
  // duplicate returns the number of its original. `index` is that of its first message.
  // Precondition: for a large message, has_uploaded().
  Revision publish_section(const Section& section, Revision first, std::uint32_t index);
  void add_message(Revision number, std::string_view value, std::uint32_t index) override;
  // Adds messages that were published earlier, so that no watch shows them again. They expire after
  // `ttl_ms`, unless that is 0. It ignores a run without messages.
  void adopt_run(const Run& run, std::uint64_t ttl_ms);
  // As RunListWriter::set_history().
  void set_history(const RunSummary& summary);

  [[nodiscard]] bool keeps(Revision message) const override;
  void drop_if_acknowledged(NumberRange range) override;
  // Drops the messages of the range with their parts, and returns how many there were.
  // Precondition: RunList::first_step_of() does not shorten the range.
  std::uint64_t drop(NumberRange range);
  Purged purge(NumberRange range) override;
  void finish(bool is_timer_due) override;

 private:
  [[nodiscard]] Revision first_message() const override;
  [[nodiscard]] Run run_here(Revision first, std::uint32_t index) const;
  void expire_after(NumberRange range, std::uint64_t ttl_ms);
  void store_added();

  // Each of these does a bounded part.
  // Drops messages even if a group needs them, and counts those. Returns whether all are gone.
  [[nodiscard]] bool discard(NumberRange range);
  void drop_expired();
  // Returns whether further messages are above the count.
  [[nodiscard]] bool trim_to_count(bool exactly);
  // Returns the first number that it has not examined.
  std::optional<Revision> drop_acknowledged(NumberRange range);

  struct Expiry {
    std::uint64_t due = 0;
    NumberRange numbers;
  };

  RunListWriter messages_;
  std::vector<Run> added_;
  std::vector<Run> added_parts_;
  std::vector<Expiry> expiries_;
  std::optional<Revision> newest_before_;  // of the list, before this command added to it
  bool needs_key_ = false;                 // The list must have its key `published`.
};

}  // namespace paxledger::kv
