// The commands with which clients use topics (core/kv/commands/operation.hpp describes their
// members). Start here to understand this folder. docs/reference/topics.md has their bytes and
// their rules.
//
// A topic is a run list, which says where its messages are in the ledger (core/kv/runs/run.hpp),
// and a set of ordinary keys (keys.hpp). Append gives each message a revision as its number N. Each
// consumer group has a cursor, the last message that it has handed out, and keys for the messages
// that it has not finished:
//
//   state       keys of the group    how a message gets there
//   new         none; N > cursor     Append
//   held        open/N and held/N    Take
//   returned    open/N alone         Settle gives it back, a delay ends, or the lease ends
//   delayed     delayed/N            Settle reports a failure, with a delay
//   dead        dead/N               Settle gives up, or Take finds its attempts used up
//   done        none; N <= cursor    Settle acknowledges it, or Append does
//
// `held/N` has the lease of the member. If the member dies or is cut off, the lease expires and
// deletes that key, and the next Take hands the message out again. A late Settle names the revision
// that created its `held/N`, so it cannot touch the new attempt. New messages with consecutive
// numbers share two keys in place of `open/N` and `held/N` (ranges.hpp).
//
// EditTopic changes groups and the retention. TendTopic does the work that waits for a time.
// carry.hpp has the commands that free old blocks. No type here owns its bytes.
#pragma once

#include "core/kv/runs/run.hpp"
#include "core/kv/topics/computed_puts.hpp"
#include "core/kv/topics/reading.hpp"

namespace paxledger::kv {

inline constexpr std::size_t kLabelBytesMax = 300;  // of an id, an error, or the name of a member
// The largest message that one command stores; a larger one has parts (large_messages.hpp). Each
// command that stores a message has room for this.
inline constexpr std::size_t kStoredMessageBytesMax = kValueBytesMax - 36;

// Below that version, the refusal lets clients wait for the upgrade to end.
[[nodiscard]] inline Need need_of_runs() {
  return {kRunsVersion, "this use of topics", ErrorCode::overloaded};
}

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

// --- take ---------------------------------------------------------------------------------------

// Gives a member the messages that came back, and then new ones. Their `held/N`, or their holder,
// gets its lease.
//
//   result := is_held_back:u8 is_suspect:u8 has_more:u8 given:varstr [ page ]
//   given  := { gap:var count:var attempt:var is_range:u8 }*
//
// `gap` is the first number minus the last one before. The state has no bytes, so the node that
// answers appends a MessagePage with those that it has in memory. The client reads the others with
// a MessageQuery. A message that is in neither page has been dropped since.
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
    static Request of(std::string_view body);
  };
  // Messages with consecutive numbers.
  struct Given {
    NumberRange numbers;
    std::uint64_t attempt = 1;
    bool is_range = false;  // They share the key `holder/LAST`. Otherwise it is one message.

    // Returns the key that has the member's lease. The take's revision has created it.
    [[nodiscard]] std::string held_key(const GroupKeys& group) const {
      return with_number(is_range ? group.holder_prefix() : group.held_prefix(), numbers.last);
    }
  };
  // The decoded result. The command's revision is the token of all its messages.
  struct Taken {
    bool is_held_back = false;  // messages may wait, but are not for this member now
    bool is_suspect = false;    // the one message was held in a crash
    bool has_more = false;      // another take may give further ones, even if this one gave none
    std::vector<Given> given;   // by rising numbers
    std::string_view page;      // empty if the node has added none

    [[nodiscard]] std::string encode() const;
    static Taken of(std::string_view value);
  };

  static constexpr Traits kTraits{
      .kind = CommandKind::take, .name = "take_runs", .helps_to_free = true};
  [[nodiscard]] static Need need() { return need_of_runs(); }
  [[nodiscard]] Request request() const { return Request::of(body); }
  [[nodiscard]] std::string_view validate() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  [[nodiscard]] std::vector<LeaseId> leases() const { return {request().lease}; }
  [[nodiscard]] Cost cost(const Leases* leases) const;
  CommandResult run(WriteTransaction& writes) const;
};

// --- settle -------------------------------------------------------------------------------------

// What became of a message, or of several with consecutive numbers from one take.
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
  Revision token;  // the revision of the take, which created the message's `held/N` or its holder
  LeaseId lease;   // That key has this lease.
  std::uint64_t delay_ms = 0;
  std::string_view error;  // a JSON string
  // The messages that follow `message`, with the same verdict. All are of one Take::Given.
  std::uint32_t further = 0;

  [[nodiscard]] NumberRange numbers() const { return {message, message.plus(further)}; }
  void append_to(std::string& list) const;
  static Settlement read(ByteReader& in);
};

// Says what became of messages. The value of the result has the numbers of those that were no
// longer held, as u64.
struct Settle : TopicOperation<Settle> {
  LeaseId ended;  // If it is set, this lease is revoked, and its other messages count as unseen.

  static constexpr Traits kTraits{CommandKind::settle, "settle"};
  [[nodiscard]] Need need() const;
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

// --- append -------------------------------------------------------------------------------------

// One message that a client wants to publish.
struct Publication {
  std::string_view topic;  // the name of a run list: as a rule, TopicKeys::prefix
  std::string_view value;
  std::uint64_t delay_ms = 0;
  std::string_view id;  // If it is set, later messages with this id are dropped for `id_ms`.
  std::uint64_t id_ms = 0;
  bool is_large = false;  // The value is a Manifest (large_messages.hpp). It cannot have a delay.
};

// Messages of an Append that follow each other, and differ only in their values.
struct Section {
  std::string_view list;  // as Publication::topic
  std::uint64_t delay_ms = 0;
  std::string_view id;  // A section with an id, or with a large message, has one message.
  std::uint64_t id_ms = 0;
  bool is_large = false;
  std::uint32_t count = 0;
  std::string_view values;  // { value:varstr }*
};

// Runs a transaction. If all its conditions held, it acknowledges messages, and adds new ones. Each
// of the three parts may be empty. If an acknowledged message is not held, nothing happens, and the
// refusal is Reason::message_not_held.
//
//   body    := acks:varstr transaction:varstr section*
//   acks    := { group:varstr settlement }*             `group` is its prefix; the verdict is done
//   section := list:varstr flags:u8 [ delay_ms:var ] [ id:varstr id_ms:var ] count:u16 values:str
//   flags   := the sum of 1 (with a delay), 2 (with an id) and 4 (large)
struct Append {
  std::string_view body;
  // If this is set, the session must keep a success as the result of that command. Otherwise
  // nothing happens, and the refusal is Reason::out_of_order. So batches that are under way
  // together keep their order, and none passes one that has failed.
  Sequence after;

  struct Acknowledgement {
    std::string_view group;  // its prefix
    Settlement settlement;
  };
  struct Parts {
    std::vector<Acknowledgement> acks;
    std::string_view transaction;
    std::vector<Section> sections;
    std::size_t count = 0;  // of the messages
    bool is_whole = false;
  };
  // The decoded result of the command.
  struct Published {
    std::string_view results;  // of the transaction
    std::vector<Revision> numbers;

    // `count` is the number of its messages.
    static Published of(std::string_view value, Revision revision, std::size_t count);
  };

  static constexpr Traits kTraits{CommandKind::append, "append"};
  [[nodiscard]] static Need need() { return need_of_runs(); }
  static Append from(const Layout& layout) { return {layout.value, Sequence(layout.argument)}; }
  [[nodiscard]] Layout layout() const { return {.argument = after.value(), .value = body}; }
  [[nodiscard]] Parts parts() const;
  [[nodiscard]] Result<void> check() const;
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const;
  void accesses(const AccessVisitor& visit) const;
  // Counts only memory. The bytes on the disk are those of Section::values.
  [[nodiscard]] Cost cost(const Leases* leases) const;
  [[nodiscard]] std::string note(const CommandResult& result,
                                 std::span<const Change> changes) const;
  void writes(const Outcome& outcome, const AccessVisitor& visit) const;
  CommandResult run(WriteTransaction& writes) const;
};

// Encodes the body of an Append. It copies what it is given.
class AppendWriter {
 public:
  void acknowledge(std::string_view group, const Settlement& settlement);
  // Precondition: it has fewer than kBatchMessagesMax messages.
  void add(const Publication& message);
  // Removes all, and keeps the memory.
  void clear();

  [[nodiscard]] std::size_t count() const { return count_; }  // of the messages
  [[nodiscard]] bool empty() const { return count_ == 0 && acks_.empty(); }
  [[nodiscard]] std::size_t size() const { return acks_.size() + body_.size() - kHeadBytes; }
  [[nodiscard]] std::string encode(std::string_view transaction = {}) const;
  // Returns the body without acknowledgements and without a transaction, which needs no copy.
  [[nodiscard]] std::string_view messages_only() const { return body_; }

 private:
  static constexpr std::size_t kHeadBytes = 2;  // the lengths of those two parts

  std::string acks_;
  std::string body_ = std::string(kHeadBytes, '\0');
  std::size_t count_ = 0;
  // The last section, if further messages may join it.
  std::string open_list_;
  std::size_t open_count_at_ = 0;
  std::size_t open_count_ = 0;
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
    purge,               // Deletes messages from `first` to `second` (TopicWriter::purge).
    retain_default,      // Removes the retention that a user has named.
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
// carries the delayed messages that are due, because a run names the bytes in a block.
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
