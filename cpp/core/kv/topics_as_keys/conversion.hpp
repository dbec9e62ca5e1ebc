// Turns the keys `message/N` of all topics into runs, once the cluster has version 6.
//
// The command that raises the version puts kConversionKey. Its value is a key: the topics from
// there on are not converted yet, and nodes let their requests wait. The leader converts one topic
// after the other, in bounded steps, and at last removes that entry. All progress is in the state,
// so the next leader continues after a crash.
//
// Open, held, delayed and dead messages keep their keys. A message with a time to live keeps the
// time that it had left. A topic without a retention kept all messages, so it gets that retention.
//
// Some commands still reach a topic that has both forms: a Settle, a TendTopic, and any that a node
// has accepted before the version rose. So RunWriter also counts the remaining keys as kept.
#pragma once

#include "core/kv/topics/carry.hpp"
#include "core/kv/topics/topic_list.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kConversionKey = "\xffpaxledger/state/conversion";

// Tells whether a topic whose keys begin with `prefix` may still have the form with keys.
[[nodiscard]] bool is_converting(const Tree& tree, std::string_view prefix);
// Returns the lowest number from `from` on whose message still waits for the conversion.
[[nodiscard]] std::optional<Revision> first_unconverted(const Tree& tree, const TopicKeys& topic,
                                                        Revision from);

// Its body is that of a Carry. It converts each of those messages whose key still has that value.
// Without a topic, it ends the conversion.
struct ConvertTopic : TopicOperation<ConvertTopic> {
  bool is_last = false;  // of its topic

  // Returns the next commands, which must be chosen in one batch, and have about `bytes_goal`. Call
  // it again once they are applied. Returns none if there is nothing to convert.
  [[nodiscard]] static std::vector<SharedBytes> next_commands(const Tree& tree,
                                                              const TopicIndex& topics,
                                                              ClusterTime now,
                                                              std::size_t bytes_goal);

  static constexpr Traits kTraits{CommandKind::convert_topic, "convert_topic", Sender::leader};
  [[nodiscard]] static Need need() { return need_of_runs(); }
  static ConvertTopic from(const Layout& layout) {
    return {{layout.key, layout.value}, layout.argument != 0};
  }
  [[nodiscard]] Layout layout() const {
    return {.argument = is_last ? 1U : 0U, .key = prefix, .value = body};
  }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  CommandResult run(WriteTransaction& writes) const;
};

}  // namespace paxledger::kv
