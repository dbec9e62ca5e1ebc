// A subscription with a stored place (named_place.hpp), which follows the receipts of its socket.
//
// If the socket may return (socket_receipts.hpp), the place waits for it, and keeps the name. The
// probe is the message at the stored place: a new socket would get that one first anyway.
#pragma once

#include "servers/zeromq/sockets/absences.hpp"
#include "servers/zeromq/subscribers/named_place.hpp"
#include "servers/zeromq/subscribers/subscription.hpp"

namespace paxledger::zeromq {

class NamedSubscription final : public Subscription {
 public:
  // What a socket that returns continues with.
  struct Left {
    std::unique_ptr<NamedPlace> name;
    PrefixSet prefixes;
  };
  // What outlasts the connections of an entry.
  struct Shared {
    std::uint64_t circles = 0;
    Absences<Left> absences;
  };

  NamedSubscription(const Parts& parts, Shared& shared);
  ~NamedSubscription() override;

  void on_event(zmtp::Event event, const zmtp::Decoder& decoder) override;
  void tick(Instant now) override;
  void drain() override;
  void add_to(EntryReport& report) const override;

 private:
  void on_subscribe() override;
  void on_acknowledgement() override { receipts_.on_acknowledgement(); }
  [[nodiscard]] Source source() override;
  [[nodiscard]] bool looks_closer_at_gap() override;
  [[nodiscard]] std::uint64_t room() const override;
  void on_sent(Page::Messages run, std::size_t bytes) override;
  void on_slice_done(Revision last_message) override;
  void on_nothing_to_send() override;
  [[nodiscard]] Revision reached() const override;

  void attach(std::unique_ptr<NamedPlace> name);
  void end_probe();
  void resume_at(Revision place);
  void settle_soon();
  void settle();

  Shared& shared_;
  SocketReceipts receipts_;
  std::unique_ptr<NamedPlace> name_;  // null until a prefix, unless the socket may have returned
  // For the start of a round, where its messages or gaps differ from those that others read.
  std::optional<SharedFeed> own_feed_;

  PrefixSet former_prefixes_;  // during the probe
  bool is_probing_ = false;
  bool has_sent_probe_ = false;
  std::uint64_t sent_ = 0;  // without the probe
  bool is_settling_due_ = false;
  bool is_running_ = false;
  bool is_draining_ = false;
};

}  // namespace paxledger::zeromq
