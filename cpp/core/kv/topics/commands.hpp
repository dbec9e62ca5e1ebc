// The five commands for topics (core/kv/commands/operation.hpp describes their members). Start here
// to understand this folder. docs/reference/topics.md has their bytes and their rules.
//
// A topic is a set of ordinary keys (keys.hpp), so snapshots, proofs and the history cover it.
// Publish writes `message/N`, where N is a revision. Each consumer group has a cursor, the last
// message that it has handed out, and keys for the messages that it has not finished:
//
//   state       keys of the group    how a message gets there
//   new         none; N > cursor     Publish
//   held        open/N and held/N    Take
//   returned    open/N alone         Settle gives it back, a delay ends, or the lease ends
//   delayed     delayed/N            Settle reports a failure, with a delay
//   dead        dead/N               Settle gives up, or Take finds its attempts used up
//   done        none; N <= cursor    Settle acknowledges it, or a transaction does
//
// `held/N` has the lease of the member. If the member dies or is cut off, the lease expires and
// deletes that key, and the next Take hands the message out again. A late Settle names the revision
// that created its `held/N`, so it cannot touch the new attempt.
//
// EditTopic changes groups and the retention. TendTopic does the work that waits for a time.
// No type here owns its bytes.
#pragma once

#include "core/kv/topics/computed_puts.hpp"
#include "core/kv/topics/reading.hpp"

namespace paxledger::kv {

inline constexpr std::size_t kLabelBytesMax = 300;  // of an id, an error, or the name of a member

// The members that the commands share. Each command has a struct that encodes its `body`.
template <class Kind>
struct TopicOperation {     // NOLINT(bugprone-crtp-constructor-accessibility): it is an aggregate
  std::string_view prefix;  // of the keys of its topic, or of its group
  std::string_view body;

  [[nodiscard]] static Need need() { return {Version(3), "this use of topics"}; }
  static Kind from(const Layout& layout) { return {{layout.key, layout.value}}; }
  [[nodiscard]] Layout layout() const { return {.key = prefix, .value = body}; }
  // A user who may write the topic's prefix may write all its keys. The access counts as a delete,
  // because cost() reports the growth.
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
  std::string_view id;  // If it is set, later messages with this id are dropped for `id_ms`.
  std::uint64_t id_ms = 0;

  void append_to(std::string& list) const;
  static Publication read(ByteReader& in);
};

// Adds messages. With a transaction, it runs that first, and adds them if all conditions held.
struct Publish {
  std::string_view body;            // the transaction, then the publications
  std::uint64_t transaction_bytes;  // may be 0

  // The decoded result of the command.
  struct Published {
    std::string_view results;  // of the transaction
    std::vector<Revision> numbers;

    static Published of(std::string_view value, Revision revision, std::size_t count);
  };

  static constexpr Traits kTraits{CommandKind::publish, "publish"};
  [[nodiscard]] Need need() const;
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
  struct Request {
    LeaseId lease;
    std::uint32_t count = 1;
    std::uint32_t attempts_max = 0;  // 0: no limit
    bool has_others = false;         // The member may work on other messages at the same time.
    bool has_suspect = false;  // The member holds a suspect (take.cpp), and gets no second one.
    // If this is set, nothing is given while the only holder may be this member before a restart.
    ClusterTime joined;
    std::string_view member;  // the member's name, only for display

    [[nodiscard]] std::string encode() const;
  };
  // The decoded result. The command's revision has created each `held/N`, and is their token.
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
  [[nodiscard]] Request request() const;
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  [[nodiscard]] std::vector<LeaseId> leases() const { return {request().lease}; }
  [[nodiscard]] Cost cost(const Leases* leases) const;
  CommandResult run(WriteTransaction& writes) const;
};

// --- settle -------------------------------------------------------------------------------------

struct Settlement {
  enum class Verdict : std::uint8_t {
    done = 1,
    failed,   // The message comes again after the delay.
    dead,     // The message becomes a dead letter, with the error.
    unseen,   // The message comes again, and the attempt does not count.
    dropped,  // The message comes again as after a crash.
  };
  Verdict verdict = Verdict::done;
  Revision message;
  Revision token;  // the revision that created the message's `held/N`
  LeaseId lease;   // That key has this lease.
  std::uint64_t delay_ms = 0;
  std::string_view error;  // a JSON string

  void append_to(std::string& list) const;
  static Settlement read(ByteReader& in);
};

// Says what became of messages. The value of the result has the numbers of those that were no
// longer held, as u64.
struct Settle : TopicOperation<Settle> {
  LeaseId ended;  // If it is set, this lease is revoked, and its other messages count as unseen.

  static constexpr Traits kTraits{CommandKind::settle, "settle"};
  static Settle from(const Layout& layout) {
    return {{layout.key, layout.value}, LeaseId(layout.argument)};
  }
  [[nodiscard]] Layout layout() const {
    return {.argument = ended.value(), .key = prefix, .value = body};
  }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  [[nodiscard]] Cost cost(const Leases* leases) const;
  CommandResult run(WriteTransaction& writes) const;
};

// --- edit ---------------------------------------------------------------------------------------

// Changes a group or the retention, or purges the topic.
struct EditTopic : TopicOperation<EditTopic> {
  enum class Action : std::uint8_t {
    add_group = 1,  // Adds the group unless it exists. It begins at the message `first`.
    delete_group,
    rewind,              // Delivers the messages from `first` on again.
    retry_dead,          // Returns up to 1,000 dead letters from `first` to `second`.
    drop_dead,           // Deletes them instead.
    grant,               // Grants a member a lease of `first` milliseconds, also at the data limit.
    retain,              // Keeps `first` messages, each for `second` milliseconds.
    retain_until_acked,  // Does the same, and also deletes what all groups have acknowledged.
    purge,               // Deletes messages from `first` to `second` (purge.hpp).
  };
  struct Edit {
    Action action = Action::add_group;
    std::uint64_t first = 0;
    std::uint64_t second = 0;

    [[nodiscard]] std::string encode() const;
  };
  // The decoded result of the command.
  struct Edited {
    ClusterTime time;         // never 0, so it can serve as Take::Request::joined
    std::uint64_t count = 0;  // groups or messages; for `grant`, the lease
    Revision next;            // the first message that is left, or 0

    static Edited of(std::string_view value);
  };

  static constexpr Traits kTraits{
      .kind = CommandKind::edit_topic, .name = "edit_topic", .helps_to_free = true};
  [[nodiscard]] Edit edit() const;
  [[nodiscard]] Need need() const;
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  [[nodiscard]] Cost cost(const Leases* leases) const;
  CommandResult run(WriteTransaction& writes) const;
};

// --- tend_topic ---------------------------------------------------------------------------------

// Does what waited for the timer of a topic. A leader proposes it instead of the timer's expiry. It
// carries the delayed messages that are due, because the history finds each value in its block.
struct TendTopic : TopicOperation<TendTopic> {
  // Returns the command for a lease that is due, or nothing if that is not a topic's timer.
  [[nodiscard]] static std::optional<SharedBytes> command_for(const Tree& tree,
                                                              const Leases& leases, LeaseId due,
                                                              ClusterTime now);

  static constexpr Traits kTraits{.kind = CommandKind::tend_topic,
                                  .name = "tend_topic",
                                  .sender = Sender::leader,
                                  .is_housekeeping = false};
  [[nodiscard]] std::vector<std::string_view> messages() const;
  [[nodiscard]] std::string_view validate() const;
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
