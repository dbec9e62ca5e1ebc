// Serves a SUB or XSUB socket: it sends the matching messages after a place, at the socket's pace.
//
// The next slice is made only when the last one is written, and a message that is larger than a
// slice goes in parts. So a slow subscriber holds little (reader_memory.hpp), misses nothing, and
// delays nobody. The two subclasses say where it begins.
//
// Invariant: between the parts of a message, nothing else is written, and only this class moves the
// place.
#pragma once

#include "network/config/zeromq_settings.hpp"
#include "servers/zeromq/sockets/connection.hpp"
#include "servers/zeromq/subscribers/shared_feed.hpp"

namespace paxledger::zeromq {

class Subscription : public Role {
 public:
  struct Parts {
    Connection& connection;
    Services& services;
    Tally& tally;
    const config::ZeromqEntry& entry;
    SharedFeed& feed;
  };

  ~Subscription() override;

  void on_event(zmtp::Event event, const zmtp::Decoder& decoder) override;
  void on_output_empty() final;
  void tick(Instant now) override;
  [[nodiscard]] std::size_t held_bytes() const override { return prefixes_.bytes(); }
  void add_to(EntryReport& report) const override;

 protected:
  // What may be sent now.
  struct Source {
    SharedFeed* feed = nullptr;  // null if nothing may
    bool ignores_prefixes = false;
  };

  explicit Subscription(const Parts& parts) : parts_(parts) {}

  // Called for each prefix that the socket subscribes to.
  virtual void on_subscribe() = 0;
  virtual void on_acknowledgement() {}

  // These are called only between two messages. The first may call move_to().
  [[nodiscard]] virtual Source source() = 0;
  // Returns whether it has a new source that can tell more about the gap that it has met.
  [[nodiscard]] virtual bool looks_closer_at_gap() { return false; }
  // Returns how many messages may be written before the next on_sent().
  [[nodiscard]] virtual std::uint64_t room() const { return UINT64_MAX; }
  virtual void on_sent(Page::Messages /*run*/, std::size_t /*bytes*/) {}
  // `last_message` is the last one that it has sent or skipped, or the end of a later gap.
  virtual void on_slice_done(Revision /*last_message*/) {}
  virtual void on_nothing_to_send() {}
  // Returns the place up to which the socket is known to have the messages.
  [[nodiscard]] virtual Revision reached() const { return *place_; }

  [[nodiscard]] const std::optional<Revision>& place() const { return place_; }
  [[nodiscard]] bool is_inside_message() const { return part_offset_ > 0; }
  void move_to(Revision place);
  // Subscriptions have no end mark, and a prefix that comes late would miss its backlog. This
  // returns whether no further prefix is expected.
  [[nodiscard]] bool has_all_prefixes() const;
  [[nodiscard]] const PrefixSet& prefixes() const { return prefixes_; }
  void add_prefix(std::string_view prefix);
  // Returns whether the socket has had all messages for a moment.
  [[nodiscard]] bool is_caught_up() const;
  // Closes the connection. The socket connects again, and gets a new subscription.
  void fail(const Error& error);

  const Parts parts_;
  Callbacks callbacks_{parts_.services.loop};

 private:
  // Returns the page that continues at its place. If that is null, it is woken later.
  [[nodiscard]] std::shared_ptr<const Page> next_page();
  void hold(std::shared_ptr<const Page> page);
  void report_gap(const client::FeedGap& gap);
  void send_slice(const Page& page);
  void send_part(const Page& page);
  void note_sent(Page::Messages run, std::size_t bytes);

  PrefixSet prefixes_;
  Instant first_prefix_at_;
  Instant last_prefix_at_;

  Source source_;
  std::optional<Revision> place_;
  std::size_t part_offset_ = 0;  // how much it has written of the message after the place
  Revision gap_through_;         // where the last gap that it has met ends
  Instant sent_at_;

  ReaderMemory::Share memory_{parts_.services.reader_memory};
  Instant page_held_at_;
};

}  // namespace paxledger::zeromq
