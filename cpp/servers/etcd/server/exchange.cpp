#include "servers/etcd/server/exchange.hpp"

#include "etcd/api/codec.hpp"
#include "servers/etcd/server/connection.hpp"
#include "servers/etcd/server/connection_pool.hpp"

namespace paxledger::etcd {
namespace {

// What an exchange takes, here and in nghttp2, while even an empty reply is unread.
constexpr std::size_t kExchangeBytes = 1024;

constexpr std::string_view kVersionPage =
    R"({"etcdserver":"3.7.0","etcdcluster":"3.7.0","storage":"3.7.0"})";

Status too_many_requests() {
  return {Code::resource_exhausted, "etcdserver: too many requests"};
}

// Holding these back would save little memory, and would cost a client its leases.
bool has_short_replies(Method method) {
  return method == Method::lease_keep_alive || method == Method::lease_grant ||
         method == Method::lease_revoke || method == Method::status;
}

Framing framing_of(const RequestHead& head, Method method) {
  if (head.is_grpc) return Framing::grpc;
  return streams_requests(method) ? Framing::json_stream : Framing::json_body;
}

}  // namespace

Exchange::Exchange(Connection& connection, const RequestHead& head, const Route& route)
    : connection_(&connection),
      account_(connection.account()),
      token_(head.token),
      reader_(framing_of(head, route.method), connection.pool().limits().message_bytes),
      method_(route.method),
      requires_leader_(head.requires_leader) {
  // A name has at most 253 characters.
  if (head.authority.size() <= 260) authority_ = head.authority;
  reply_.is_grpc = head.is_grpc;
  reply_.is_stream = streams_responses(method_);
  reply_.content_type = head.is_grpc ? kGrpcType : kJsonType;
}

Exchange::~Exchange() {
  if (is_counted_) account_->drop_call(method_);
  account_->drop_request_bytes(charged_request_bytes_);
}

void Exchange::start(Route route, const RequestHead& head) {
  using Kind = Route::Kind;
  if (route.kind == Kind::refusal) return finish(std::move(route.status));
  if (route.kind == Kind::version) return answer(200, kJsonType, kVersionPage);
  if (route.kind == Kind::refused_users) return answer(200, kTextType, route.text);
  ConnectionPool& pool = connection_->pool();
  if (route.kind == Kind::call) {
    opened_at_ = pool.loop().now();
    pool.service().on_opened(method_);
  }
  is_counted_ = account_->add_call(method_);
  if (!is_counted_) return finish(too_many_requests());
  if (head.timeout) {
    deadline_ = pool.loop().after(*head.timeout, [this] {
      finish({Code::deadline_exceeded, "context deadline exceeded"});
    });
  }
  if (route.kind == Kind::page) {
    return pool.service().on_page(head.path, [self = shared_from_this()](const Page& page) {
      self->answer(page.http_status, page.is_json ? kJsonType : kTextType, page.body);
    });
  }

  expects_requests_ = true;
  if (!streams_requests(method_)) incomplete_since_ = pool.loop().now();
  if (!streams_responses(method_) && !lasts(method_)) return;
  handler_ = pool.service().on_stream(shared_from_this());
  invariant(handler_ || !is_open_, "an open stream has a handler");
  if (handler_ && !is_open_) pool.retire(std::move(handler_));
}

void Exchange::answer(int code, std::string_view type, std::string_view bytes) {
  if (!is_open_) return;
  reply_.set(code, type, bytes);
  close();
  charge_reply();
}

std::stop_token Exchange::stop_token() {
  if (!stop_.stop_possible()) stop_ = std::stop_source();
  if (!is_open_) stop_.request_stop();
  return stop_.get_token();
}

void Exchange::send(const Response& response) {
  if (!is_open_) return;
  const std::size_t size = protobuf_size(response);
  const std::size_t size_max = connection_->pool().limits().unread_bytes / 2;
  if (size > size_max) {
    return finish({Code::resource_exhausted, "grpc: trying to send message larger than max (" +
                                                 std::to_string(size) + " vs. " +
                                                 std::to_string(size_max) + ")"});
  }
  reply_.add(response, size);
  charge_reply();
}

void Exchange::finish(Status status) {
  if (!is_open_) return;
  const Code code = status.code;
  reply_.end(std::move(status));
  close(code);
  charge_reply();
}

bool Exchange::has_room() const {
  if (!is_open_) return false;
  if (reply_.body.view().size() < connection_->pool().limits().unread_bytes_per_call &&
      (has_short_replies(method_) || account_->has_room())) {
    return true;
  }
  wants_room_ = true;
  connection_->note_waiter();
  return false;
}

void Exchange::pause_requests(bool paused) {
  is_paused_ = paused;
  if (!paused && is_holding()) connection_->wake(*this);
}

void Exchange::receive(std::string_view bytes) {
  if (!expects_requests_) return;
  reader_.add(bytes);
  deliver_requests();
}

void Exchange::end_request() {
  has_all_bytes_ = true;
  if (expects_requests_) deliver_requests();
}

void Exchange::check_invariants() const {
  invariant(!is_open_ || is_attached(), "an open exchange has a connection");
  invariant(is_open_ || (!handler_ && !expects_requests_), "a closed exchange delivers nothing");
  invariant(is_attached() || charged_unread_bytes_ == 0, "a detached exchange has no unread bytes");
}

void Exchange::resume() {
  check_invariants();
  if (is_holding()) deliver_requests();
  if (wants_room_ && has_room()) {
    wants_room_ = false;
    if (handler_) handler_->on_room();
  }
}

void Exchange::deliver_requests() {
  while (is_open_) {
    is_holding_ = is_paused_ || !has_room();
    if (is_holding_) break;
    if (!expects_requests_) {
      if (handler_) handler_->on_requests_end();
      break;
    }
    MessageReader::Next next = reader_.next(has_all_bytes_);
    if (!next.status.ok()) return finish(std::move(next.status));
    if (next.message) {
      deliver(*next.message);
      if (!handler_) return;
    } else if (!has_all_bytes_) {
      break;
    } else if (streams_requests(method_)) {
      expects_requests_ = false;
    } else {
      return finish({Code::internal, "grpc: the call has no request message"});
    }
  }
  if (!is_open_ || !charge_requests()) return;
  const bool is_incomplete =
      expects_requests_ && !is_holding_ && (reader_.held_bytes() > 0 || !streams_requests(method_));
  incomplete_since_ = is_incomplete ? std::min(incomplete_since_, connection_->pool().loop().now())
                                    : Instant::never();
}

void Exchange::deliver(std::string_view message) {
  ConnectionPool& pool = connection_->pool();
  Request request = empty_request(method_);
  Decoded decoded = (reply_.is_grpc ? decode_protobuf : decode_json)(message, request);
  if (!decoded.status.ok()) return finish(std::move(decoded.status));
  const std::size_t size = reply_.is_grpc ? message.size() : protobuf_size(request);
  if (size > pool.limits().message_bytes) {
    return finish(message_too_large(size, pool.limits().message_bytes));
  }
  reader_.pop();
  incomplete_since_ = Instant::never();
  if (!streams_requests(method_)) {
    expects_requests_ = false;
    reader_.clear();
    delivered_bytes_ = size + decoded.elements * kElementBytes;
    if (!charge_requests()) return;
  }
  if (handler_) return handler_->on_request(std::move(request));
  pool.service().on_call(shared_from_this(), std::move(request), size);
}

bool Exchange::charge_requests() {
  const std::size_t wanted = reader_.held_bytes() + delivered_bytes_;
  if (wanted < charged_request_bytes_) {
    account_->drop_request_bytes(charged_request_bytes_ - wanted);
  } else if (wanted > charged_request_bytes_ &&
             !account_->add_request_bytes(wanted - charged_request_bytes_)) {
    delivered_bytes_ = 0;
    finish(too_many_requests());
    return false;
  }
  charged_request_bytes_ = wanted;
  return true;
}

// May close any connection, this one too.
void Exchange::charge_reply() {
  ConnectionPool& pool = connection_->pool();
  take_reply(0);
  connection_->wake(*this);
  pool.limit_unread_bytes();
}

void Exchange::take_reply(std::size_t count) {
  if (connection_ == nullptr) return;
  reply_.body.take(count);
  account_->set_unread(charged_unread_bytes_,
                       reply_.body.held_bytes() + (reply_.is_ended ? kExchangeBytes : 0),
                       connection_->pool().loop().now());
}

void Exchange::close(Code code) {
  if (!std::exchange(is_open_, false)) return;
  expects_requests_ = false;
  incomplete_since_ = Instant::never();
  deadline_.cancel();
  stop_.request_stop();
  reader_.clear();
  charge_requests();
  ConnectionPool& pool = connection_->pool();
  if (opened_at_) pool.service().on_closed({method_, code, pool.loop().now() - *opened_at_});
  if (handler_) pool.retire(std::move(handler_));
}

void Exchange::detach() {
  if (connection_ == nullptr) return;
  close();
  reply_.body.clear();
  account_->set_unread(charged_unread_bytes_, 0, connection_->pool().loop().now());
  connection_ = nullptr;
}

}  // namespace paxledger::etcd
