// The operations (kv/commands/operation.hpp) for topics. docs/reference/topics.md has their bytes
// and their rules. Nothing here owns its bytes.
#pragma once

#include "kv/topics/computed_puts.hpp"
#include "kv/topics/reading.hpp"

namespace paxledger::kv {

inline constexpr std::size_t kLabelBytesMax = 300;  // of an id, an error, or the name of a member

// What they share. Each has a struct for its `body`.
template <class Kind>
struct TopicOperation {     // NOLINT(bugprone-crtp-constructor-accessibility): it is an aggregate
  std::string_view prefix;  // of the keys of its topic, or of its group
  std::string_view body;

  [[nodiscard]] static Need need() { return {Version(3), "this use of topics"}; }
  static Kind from(const Layout& layout) { return {{layout.key, layout.value}}; }
  [[nodiscard]] Layout layout() const { return {.key = prefix, .value = body}; }
  // Who may write this key may write all that begin with it. cost() has the growth.
  void accesses(auto& visit) const {
    const std::size_t size = topic_of(prefix).size() + kTopicInfix.size();
    visit(KeyAccess{.kind = KeyAccess::Kind::remove, .key = prefix.substr(0, size)});
  }
  [[nodiscard]] static std::string note(const CommandResult& /*result*/,
                                        std::span<const Change> changes) {
    return Outcome::note_of_puts({}, encode_puts(changes));
  }
  static void writes(const Outcome& outcome, const AccessVisitor& visit) {
    visit_puts(outcome.puts, visit);
  }

  [[nodiscard]] bool is_of_topic() const {
    return !topic_of(prefix).empty() && TopicKeys(topic_of(prefix)).prefix == prefix;
  }
  [[nodiscard]] bool is_of_group() const {
    return !group_of(prefix).empty() && GroupKeys::of(prefix).prefix == prefix;
  }
  [[nodiscard]] std::string subject(const TextContext& context) const {
    const std::string topic = context.show(topic_of(prefix));
    return is_of_group() ? topic + ", group " + context.show(group_of(prefix)) : topic;
  }
  [[nodiscard]] Fields with_subject(Fields fields) const {
    if (is_of_group()) fields.emplace(fields.begin(), "group", group_of(prefix));
    fields.emplace(fields.begin(), "topic", topic_of(prefix));
    return fields;
  }
};

// --- publish ------------------------------------------------------------------------------------

struct Publication {
  std::string_view topic;  // its prefix
  std::string_view value;
  std::uint64_t delay_ms = 0;
  std::string_view id;  // if not empty, it drops later ones with this id for `id_ms`
  std::uint64_t id_ms = 0;

  void append_to(std::string& list) const;
  static Publication read(ByteReader& in);
};

// Adds messages. With a transaction, it runs that first, and adds them if all conditions held.
struct Publish {
  std::string_view body;            // the transaction, then the publications
  std::uint64_t transaction_bytes;  // may be 0

  // What the result means.
  struct Published {
    std::string_view results;  // of the transaction
    std::vector<Revision> numbers;

    static Published of(std::string_view value, Revision revision, std::size_t count);
  };

  static constexpr Traits kTraits{CommandKind::publish, "publish"};
  [[nodiscard]] static Need need() { return TopicOperation<Publish>::need(); }
  static Publish from(const Layout& layout) { return {layout.value, layout.argument}; }
  [[nodiscard]] Layout layout() const { return {.argument = transaction_bytes, .value = body}; }
  [[nodiscard]] std::string_view transaction() const { return body.substr(0, transaction_bytes); }
  [[nodiscard]] std::string_view list() const { return body.substr(transaction().size()); }
  [[nodiscard]] Result<void> check() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  void accesses(const AccessVisitor& visit) const;
  [[nodiscard]] Cost cost(const Leases* leases) const;
  [[nodiscard]] std::string note(const CommandResult& result,
                                 std::span<const Change> changes) const;
  void writes(const Outcome& outcome, const AccessVisitor& visit) const;
  CommandResult run(WriteTransaction& writes) const;
};

// --- take ---------------------------------------------------------------------------------------

// Gives a member the messages that came back, and then new ones. Their `held/N` get its lease.
struct Take : TopicOperation<Take> {
  struct Wish {
    LeaseId lease;
    std::uint32_t count = 1;
    std::uint32_t attempts_max = 0;  // 0: no limit
    bool has_others = false;         // it may work on other messages at the same time
    bool has_suspect = false;        // so it gets no second one
    // If not 0: nothing is given while the only holder may be this member before a crash.
    ClusterTime joined;
    std::string_view member;  // for people

    [[nodiscard]] std::string encode() const;
  };
  // The value of the result. Its revision has created the keys.
  struct Taken {
    struct Message {
      Revision number;
      std::uint64_t attempt = 0;
      std::string_view value;
    };
    bool is_held_back = false;  // messages may wait, but are not for this member now
    bool is_suspect = false;    // the one message was held in a crash
    bool has_more = false;      // another take may give further ones
    std::vector<Message> messages;

    [[nodiscard]] std::string encode() const;
    static Taken of(std::string_view value);
  };

  static constexpr Traits kTraits{.kind = CommandKind::take, .name = "take", .helps_to_free = true};
  [[nodiscard]] Wish wish() const;
  [[nodiscard]] std::string_view flaw() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  [[nodiscard]] std::vector<LeaseId> leases() const { return {wish().lease}; }
  [[nodiscard]] Cost cost(const Leases* leases) const;
  CommandResult run(WriteTransaction& writes) const;
};

// --- settle -------------------------------------------------------------------------------------

struct Settlement {
  enum class Verdict : std::uint8_t {
    done = 1,
    failed,   // it comes again after the delay
    dead,     // it is set aside with the error
    unseen,   // it comes again, and the attempt does not count
    dropped,  // as after a crash
  };
  Verdict verdict = Verdict::done;
  Revision message;
  Revision token;  // that created its `held/N`
  LeaseId lease;   // of that key
  std::uint64_t delay_ms = 0;
  std::string_view error;  // a JSON string

  void append_to(std::string& list) const;
  static Settlement read(ByteReader& in);
};

// Says what became of messages. The value of the result has the numbers of those that were no
// longer held, as u64.
struct Settle : TopicOperation<Settle> {
  LeaseId ended;  // if set, its other messages are unseen, and it is revoked

  static constexpr Traits kTraits{CommandKind::settle, "settle"};
  static Settle from(const Layout& layout) {
    return {{layout.key, layout.value}, LeaseId(layout.argument)};
  }
  [[nodiscard]] Layout layout() const {
    return {.argument = ended.value(), .key = prefix, .value = body};
  }
  [[nodiscard]] std::string_view flaw() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  [[nodiscard]] Cost cost(const Leases* leases) const;
  CommandResult run(WriteTransaction& writes) const;
};

// --- edit ---------------------------------------------------------------------------------------

// Changes a group, or the retention.
struct EditTopic : TopicOperation<EditTopic> {
  enum class Action : std::uint8_t {
    add_group = 1,  // unless it exists. It begins at the message `first`
    delete_group,
    rewind,              // to the message `first`
    retry_dead,          // some of those from `first` to `second`
    drop_dead,           // the same
    grant,               // a lease of `first` milliseconds for a member, also at the data limit
    retain,              // `first` messages, each for `second` milliseconds
    retain_until_acked,  // the same
  };
  struct Edit {
    Action action = Action::add_group;
    std::uint64_t first = 0;
    std::uint64_t second = 0;

    [[nodiscard]] std::string encode() const;
  };
  // The value of the result.
  struct Edited {
    ClusterTime time;         // above 0
    std::uint64_t count = 0;  // of groups or dead messages; or the lease
    Revision next;            // the first dead message that is left; or 0

    static Edited of(std::string_view value);
  };

  static constexpr Traits kTraits{
      .kind = CommandKind::edit_topic, .name = "edit_topic", .helps_to_free = true};
  [[nodiscard]] Edit edit() const;
  [[nodiscard]] std::string_view flaw() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  [[nodiscard]] Cost cost(const Leases* leases) const;
  CommandResult run(WriteTransaction& writes) const;
};

// --- tend ---------------------------------------------------------------------------------------

// Does what waited for the timer of a topic. A leader proposes it instead of the timer's expiry. It
// carries the delayed messages that are due, because the history finds each value in its block.
struct TendTopic : TopicOperation<TendTopic> {
  // Nothing if the lease is not that of a timer.
  [[nodiscard]] static std::optional<SharedBytes> command_for(const Tree& tree,
                                                              const Leases& leases, LeaseId due,
                                                              ClusterTime now);

  static constexpr Traits kTraits{.kind = CommandKind::tend_topic,
                                  .name = "tend_topic",
                                  .sender = Sender::leader,
                                  .is_housekeeping = false};
  [[nodiscard]] std::vector<std::string_view> messages() const;
  [[nodiscard]] std::string_view flaw() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  [[nodiscard]] std::string note(const CommandResult& /*result*/,
                                 std::span<const Change> changes) const {
    return Outcome::note_of_puts({}, encode_puts(changes, messages()));
  }
  void writes(const Outcome& outcome, const AccessVisitor& visit) const {
    visit_puts(outcome.puts, visit, messages());
  }
  CommandResult run(WriteTransaction& writes) const;
};

}  // namespace paxledger::kv
