// Serves a SUB or XSUB socket: it sends the matching messages after a place, at the socket's pace.
//
// The next page is read only when the last one is written. So a slow subscriber holds at most
// one page, misses nothing, and delays nobody. The two subclasses say where it begins.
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

  ~Subscription() override { parts_.feed.forget(this); }

  void on_event(zmtp::Event event, const zmtp::Decoder& decoder) override;
  void on_output_empty() override;
  [[nodiscard]] std::size_t held_bytes() const override { return prefixes_.bytes(); }
  void add_to(EntryReport& report) const override;

 protected:
  explicit Subscription(const Parts& parts) : parts_(parts) {}

  // Called for each prefix that the socket subscribes to.
  virtual void on_subscribe() = 0;
  // Returns the feed from which it may send now, or null.
  [[nodiscard]] virtual SharedFeed* source() = 0;
  virtual void on_sent(const Page& /*page*/, const std::vector<Revision>& /*numbers*/) {}

  // Subscriptions have no end mark, and a prefix that comes late would miss its backlog. This
  // returns whether no further prefix is expected.
  [[nodiscard]] bool has_all_prefixes() const;
  [[nodiscard]] bool has_prefixes() const { return !prefixes_.empty(); }
  // Closes the connection. The socket connects again, and gets a new subscription.
  void fail(const Error& error);

  const Parts parts_;
  Callbacks callbacks_{parts_.services.loop};
  std::optional<Revision> place_;
  Revision gap_through_;  // where the last gap that it has met ends

 private:
  void report_gap(const client::FeedGap& gap);
  void send(const Page& page);

  PrefixSet prefixes_;
  Instant subscribed_at_;
  Instant sent_at_;
};

}  // namespace paxledger::zeromq
