#include "servers/etcd/server/connection.hpp"

#include "servers/etcd/server/connection_pool.hpp"

namespace paxledger::etcd {
namespace {

constexpr int kWritesPerTurn = 16;
constexpr Duration kLingerTime = std::chrono::seconds(2);
// HTTP/2's preface begins with this, and no method of HTTP/1.1 does.
constexpr std::string_view kPrefaceStart = "PRI ";

}  // namespace

Connection::Connection(ConnectionPool& pool, os::Descriptor descriptor, ssl_ctx_st* tls,
                       Listener listener)
    : pool_(pool),
      listener_(std::move(listener)),
      channel_(std::move(descriptor), tls),
      account_(pool.new_account()),
      idle_since_(pool.loop().now()) {}

void Connection::start() {
  events_ = Selector::kReadable | Selector::kHungUp;
  if (!pool_.loop().watch(channel_.descriptor(), events_, *this)) drop("epoll refuses it");
}

// Asks at the first request that needs it, so that a user who only probes is not noted as refused.
bool Connection::is_user_refused() {
  if (!std::exchange(has_asked_guard_, true)) {
    user_refusal_ = listener_.guard->refusal(channel_.descriptor());
  }
  return user_refusal_.has_value();
}

Exchange& Connection::open(const RequestHead& head) {
  is_established_ = true;
  Route target = route(head, pool_.options(), listener_);
  if (listener_.guard && !is_health_probe(head) && is_user_refused()) {
    pool_.note("refused a request: " + *user_refusal_);
    target = {.status = {Code::permission_denied, "paxledger: " + *user_refusal_}};
  }
  Exchange& exchange = *exchanges_.emplace_back(std::make_shared<Exchange>(*this, head, target));
  exchange.slot.index = exchanges_.size() - 1;
  exchange.slot.omits_body = head.method == "HEAD";
  exchange.start(std::move(target), head);
  return exchange;
}

void Connection::release(Exchange& exchange) {
  exchange.detach();
  const std::size_t index = exchange.slot.index;
  exchanges_.back()->slot.index = index;
  exchanges_[index].swap(exchanges_.back());
  exchanges_.pop_back();
  idle_since_ = pool_.loop().now();
}

void Connection::wake(Exchange& exchange) {
  if (!std::exchange(exchange.slot.is_woken, true)) woken_.push_back(exchange.shared_from_this());
  flush_later();
}

void Connection::flush_later() {
  if (!std::exchange(is_flush_due_, true)) pool_.flush_later(*this);
}

Instant Connection::idle_since() const {
  const bool is_busy = !exchanges_.empty() && state_ == State::serving && !listener_.is_for_metrics;
  return is_busy ? Instant::never() : idle_since_;
}

bool Connection::wants_input() const {
  if (state_ != State::serving) return state_ == State::lingering;
  return unsent_.empty() && then_ == Protocol::Then::go_on &&
         (!protocol_ || protocol_->wants_input());
}

void Connection::on_ready(Selector::Events events) {
  if (is_closed()) return;
  if ((events & Selector::kWritable) != 0 && !unsent_.empty())
    unsent_.take(write_some(unsent_.view()));
  if (wants_input()) {
    read();
  } else if ((events & Selector::kHungUp) != 0) {
    close();
  }
  flush_later();
}

void Connection::read() {
  std::span<char> buffer = pool_.read_buffer();
  do {
    const std::optional<std::size_t> count = channel_.read(buffer);
    if (!count) {
      if (state_ != State::serving || channel_.tls_error().empty()) return close();
      pool_.note("TLS with " + channel_.peer() + " failed: " + channel_.tls_error());
      return linger();  // so that the client gets the alert
    }
    if (*count > 0 && state_ == State::serving) receive({buffer.data(), *count});
    buffer = buffer.subspan(*count);
  } while (!buffer.empty() && wants_input() && channel_.has_buffered_input());
}

void Connection::receive(std::string_view bytes) {
  std::string joined;
  if (!protocol_) {
    first_bytes_ += bytes;
    if (first_bytes_.size() < kPrefaceStart.size()) return;
    joined.swap(first_bytes_);
    bytes = joined;
    const std::string address = channel_.peer();
    account_->peer() = {address.substr(0, address.rfind(':')), channel_.common_name()};
    protocol_ = bytes.starts_with(kPrefaceStart) ? make_http2(*this) : make_http1(*this);
  }
  if (!protocol_->receive(bytes)) drop("it breaks the rules of HTTP/2, or floods");
}

void Connection::flush() {
  // Exchanges that are woken meanwhile wait for the next turn.
  const std::size_t count = woken_.size();
  for (std::size_t i = 0; i < count; ++i) {
    const std::shared_ptr<Exchange> exchange = woken_[i];
    exchange->slot.is_woken = false;
    exchange->resume();
    if (exchange->is_attached()) protocol_->update(*exchange);
  }
  woken_.erase(woken_.begin(), woken_.begin() + static_cast<std::ptrdiff_t>(count));
  is_flush_due_ = false;
  if (is_closed()) return pool_.destroy(*this);

  if (protocol_ && state_ == State::serving) write();
  if (wants_input() && channel_.has_buffered_input()) {
    read();
    flush_later();
  }
  if (is_closed()) return;
  update_events();
  const bool is_serving = protocol_ && state_ == State::serving;
  account_->set_unread(charged_unread_bytes_,
                       is_serving ? unsent_.held_bytes() + protocol_->queued_bytes() : 0,
                       pool_.loop().now());
  if (has_waiters_) wake_waiters();
  if (!woken_.empty()) flush_later();
  pool_.limit_unread_bytes();
}

void Connection::write() {
  for (int round = 0; unsent_.empty() && then_ == Protocol::Then::go_on; ++round) {
    if (round == kWritesPerTurn) return flush_later();
    std::string& out = pool_.write_buffer();
    out.clear();
    then_ = protocol_->produce(out);
    if (out.empty() || is_closed()) break;
    const std::size_t count = write_some(out);
    if (is_closed()) return;
    unsent_.back().append(out, count);
    if (out.size() < kWriteBytes) break;
  }
  if (!unsent_.empty()) return;
  if (then_ == Protocol::Then::close) close();
  if (then_ == Protocol::Then::linger) linger();
}

std::size_t Connection::write_some(std::string_view bytes) {
  const std::optional<std::size_t> count = channel_.write(bytes);
  if (!count) close();
  return count.value_or(0);
}

void Connection::wake_waiters() {
  has_waiters_ = false;
  for (const std::shared_ptr<Exchange>& exchange : exchanges_) {
    if (exchange->waits_for_room() && exchange->has_room()) wake(*exchange);
  }
}

void Connection::update_events() {
  Selector::Events events = Selector::kHungUp;
  if (wants_input() && !channel_.read_waits_to_write()) events |= Selector::kReadable;
  if (!unsent_.empty() || channel_.read_waits_to_write()) events |= Selector::kWritable;
  if (std::exchange(events_, events) != events) {
    pool_.loop().change(channel_.descriptor(), events, *this);
  }
}

void Connection::sweep() {
  if (state_ != State::serving) return;
  const ServerLimits& limits = pool_.limits();
  const Instant now = pool_.loop().now();
  if (!is_established_) {
    if (idle_since_ + limits.handshake_time <= now) close();
    return;
  }
  if (idle_since() + limits.idle_time <= now && !closing_.is_pending()) {
    drain();
    closing_ = pool_.loop().after(kLingerTime, [this] { close(); });
  }
  for (const std::shared_ptr<Exchange>& exchange : exchanges_) {
    if (exchange->incomplete_since() + limits.request_time <= now) {
      exchange->finish({Code::deadline_exceeded, "paxledger: the request was not sent in time"});
    }
  }
  // Other connections may have freed the server's room.
  if (has_waiters_) flush_later();
}

void Connection::drain() {
  if (state_ != State::serving) return;
  if (!protocol_) return close();
  protocol_->drain();
  for (const std::shared_ptr<Exchange>& exchange : exchanges_) {
    if (lasts(exchange->method())) {
      exchange->finish({Code::unavailable, "etcdserver: server stopped"});
    }
  }
  flush_later();
}

void Connection::time_out_calls() {
  for (const std::shared_ptr<Exchange>& exchange : exchanges_) {
    exchange->finish({Code::unavailable, "etcdserver: request timed out"});
  }
}

void Connection::linger() {
  if (state_ != State::serving) return;
  state_ = State::lingering;
  detach_all();
  channel_.end_output();
  closing_ = pool_.loop().after(kLingerTime, [this] { close(); });
}

void Connection::drop(const std::string& reason) {
  if (is_closed()) return;
  pool_.note("closed the connection of " + channel_.peer() + ": " + reason);
  close();
}

void Connection::close() {
  if (is_closed()) return;
  state_ = State::closed;
  detach_all();
  channel_.close();
  closing_.cancel();
  pool_.note_closed();
  flush_later();
}

void Connection::detach_all() {
  for (const std::shared_ptr<Exchange>& exchange : exchanges_) exchange->detach();
  unsent_.clear();
  account_->set_unread(charged_unread_bytes_, 0, pool_.loop().now());
}

}  // namespace paxledger::etcd
