// One request with its reply, whichever version of HTTP carries them.
//
// The protocol passes in the bytes of the body. The exchange cuts them into messages, decodes
// these, and gives them to the service, which sees it as a Call. Responses wait in the reply until
// the protocol takes them. While too many bytes are unread, the exchange holds further requests
// back, and flow control then stops the client.
#pragma once

#include <memory>
#include <string>

#include "servers/etcd/server/account.hpp"
#include "servers/etcd/server/call.hpp"
#include "servers/etcd/server/loop.hpp"
#include "servers/etcd/server/message_reader.hpp"
#include "servers/etcd/server/reply.hpp"
#include "servers/etcd/server/routes.hpp"

namespace paxledger::etcd {

class Connection;

// 1. It is open until its reply has ended, and attached until the protocol has sent that reply or
//    given up on it. An open exchange is attached.
// 2. Only start(), receive(), end_request() and resume() call the service.
class Exchange final : public Call, public std::enable_shared_from_this<Exchange> {
 public:
  Exchange(Connection& connection, const RequestHead& head, const Route& route);
  ~Exchange() override;

  // The service calls these.
  [[nodiscard]] Method method() const override { return method_; }
  [[nodiscard]] bool requires_leader() const override { return requires_leader_; }
  [[nodiscard]] std::string_view authority() const override { return authority_; }
  [[nodiscard]] std::string_view token() const override { return token_; }
  [[nodiscard]] bool is_grpc() const override { return reply_.is_grpc; }
  [[nodiscard]] bool is_open() const override { return is_open_; }
  [[nodiscard]] std::stop_token stop_token() override;
  void send(const Response& response) override;
  void finish(Status status = {}) override;
  [[nodiscard]] bool has_room() const override;
  void pause_requests(bool paused) override;
  [[nodiscard]] bool keep_bytes(std::size_t count) override {
    return is_open_ && account_->add_kept_bytes(count);
  }
  void drop_bytes(std::size_t count) override { account_->drop_kept_bytes(count); }
  [[nodiscard]] Peer& peer() override { return account_->peer(); }

  // The protocol calls these.
  void receive(std::string_view bytes);
  void end_request();
  // Returns whether the client should send no more for now.
  [[nodiscard]] bool is_holding() const { return is_holding_ && is_open_; }
  // Returns whether it was admitted as a call that has no end of its own.
  [[nodiscard]] bool is_lasting() const { return is_counted_ && lasts(method_); }
  [[nodiscard]] const Reply& reply() const { return reply_; }
  void take_reply(std::size_t count);

  // The connection calls these.
  void start(Route route, const RequestHead& head);
  // Delivers what waited for room or for the end of a pause.
  void resume();
  [[nodiscard]] bool waits_for_room() const { return wants_room_ && is_open_; }
  // Returns since when a message has been incomplete, or never().
  [[nodiscard]] Instant incomplete_since() const { return incomplete_since_; }
  [[nodiscard]] bool is_attached() const { return connection_ != nullptr; }
  void detach();

  // The connection and the protocol keep their data about the exchange here.
  struct Slot {
    std::size_t index = 0;
    std::size_t uncredited_bytes = 0;  // received, and not yet given back to the window
    std::int32_t stream = 0;
    bool is_woken = false;
    bool has_sent_head = false;
    bool omits_body = false;  // the method is HEAD
  } slot;

 private:
  void answer(int code, std::string_view type, std::string_view bytes);
  void deliver_requests();
  void deliver(std::string_view message);
  bool charge_requests();
  void charge_reply();
  void close(Code code = Code::cancelled);
  void check_invariants() const;

  Connection* connection_;
  std::shared_ptr<Account> account_;
  std::string authority_;
  std::string token_;
  MessageReader reader_;
  Reply reply_;
  std::unique_ptr<StreamHandler> handler_;
  Timer deadline_;
  std::stop_source stop_{std::nostopstate};  // Only calls that read allocate its state.
  std::optional<Instant> opened_at_;         // of a call of the API
  Instant incomplete_since_ = Instant::never();

  std::size_t delivered_bytes_ = 0;  // memory of the unary request that the service has
  std::size_t charged_request_bytes_ = 0;
  std::size_t charged_unread_bytes_ = 0;

  Method method_;
  bool requires_leader_;
  bool is_open_ = true;
  bool is_counted_ = false;
  bool expects_requests_ = false;
  bool has_all_bytes_ = false;
  bool is_paused_ = false;
  bool is_holding_ = false;
  mutable bool wants_room_ = false;
};

}  // namespace paxledger::etcd
