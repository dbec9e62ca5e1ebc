// The commands that give kept messages a new place in the ledger, or drop finished ones. Both let
// the pin rise (core/kv/runs/run_index.hpp), so that old blocks can go. No reader gets a message
// again because of them.
//
//   body := { first:var size:var time_ms:var ttl_ms:var height:var command:var index:var
//             values:varstr }*
//
// `size` is twice the count, plus 1 for a large message. The numbers rise.
#pragma once

#include <functional>

#include "core/kv/topics/commands.hpp"

namespace paxledger::kv {

// Messages with consecutive numbers, in a command that did not publish them.
struct CarriedRun {
  Revision first;
  std::uint32_t count = 0;
  bool is_large = false;
  std::uint64_t time_ms = 0;  // of the publish
  std::uint64_t ttl_ms = 0;   // If it is set, they expire after that. Carry ignores it.
  Location from;              // Only Carry has it: where the first one was before.
  std::string_view values;    // { value:varstr }*
};

// Encodes such a body. It copies what it is given.
class CarriedRunWriter {
 public:
  // Tells whether a message of this size fits, within `bytes_goal` and the limits of a command. The
  // first message always fits.
  [[nodiscard]] bool has_room(std::size_t value_bytes, std::size_t bytes_goal) const;
  // Adds one message, which `about` describes apart from `count` and `values`. It joins the last
  // run if it continues that. Precondition: has_room(), and the numbers rise.
  void add(const CarriedRun& about, std::string_view value);
  [[nodiscard]] std::size_t count() const { return count_; }
  [[nodiscard]] std::string encode() const;

 private:
  std::string closed_;
  CarriedRun open_;
  std::string open_values_;
  std::size_t count_ = 0;
};

// Stops where the bytes are malformed.
[[nodiscard]] std::vector<CarriedRun> carried_runs_in(std::string_view body);

// What the commands with such a body share.
[[nodiscard]] bool are_carried_runs(std::string_view body);
[[nodiscard]] std::string carried_text(std::string_view body);  // such as "12 messages"
[[nodiscard]] std::vector<Fields> carried_fields(std::string_view body);
// Calls `visit` for each run, with its place in the command that `writes` runs.
void for_each_carried(const WriteTransaction& writes, std::string_view body,
                      const std::function<void(const CarriedRun&, const Run&)>& visit);

// Moves each of its messages that is still kept at its old place to this command. Its `prefix` is
// the name of a run list. Nodes cannot check the bytes, so the leader must have checked their
// block. It changes no key, and takes no revision.
struct Carry : TopicOperation<Carry> {
  static constexpr Traits kTraits{CommandKind::carry, "carry", Sender::leader};
  [[nodiscard]] static Need need() { return need_of_runs(); }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  CommandResult run(WriteTransaction& writes) const;
};

// Drops what find_finished() gives for its range (finished.hpp).
//
//   body := first:u64 last:u64
struct DropFinished : TopicOperation<DropFinished> {
  [[nodiscard]] static SharedBytes command_for(const TopicKeys& topic, NumberRange range);

  static constexpr Traits kTraits{CommandKind::drop_finished, "drop_finished", Sender::leader};
  [[nodiscard]] static Need need() { return need_of_runs(); }
  [[nodiscard]] NumberRange range() const;
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  CommandResult run(WriteTransaction& writes) const;
};

// Adds the messages of a backup to a run list, under their old numbers. The code is compare_failed
// unless those are below the revision of the cluster. It applies no retention, and may have no
// message.
struct RestoreMessages : TopicOperation<RestoreMessages> {
  Revision dropped_through;  // as in RunSummary; it never falls

  static constexpr Traits kTraits{CommandKind::restore_messages, "restore_messages",
                                  Sender::administrator};
  [[nodiscard]] static Need need() { return need_of_runs(); }
  static RestoreMessages from(const Layout& layout) {
    return {{layout.key, layout.value}, Revision(layout.argument)};
  }
  [[nodiscard]] Layout layout() const {
    return {.argument = dropped_through.value(), .key = prefix, .value = body};
  }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  [[nodiscard]] Cost cost(const Leases* leases) const;
  CommandResult run(WriteTransaction& writes) const;
};

}  // namespace paxledger::kv
