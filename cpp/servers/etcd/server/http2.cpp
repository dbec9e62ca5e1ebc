// HTTP/2 with nghttp2. The user data of a stream is its exchange.
#include <nghttp2/nghttp2.h>

#include <array>
#include <limits>
#include <optional>

#include "servers/etcd/server/connection.hpp"
#include "servers/etcd/server/connection_pool.hpp"
#include "servers/etcd/server/protocol.hpp"

namespace paxledger::etcd {
namespace {

// A stream whose requests wait holds at most its window. The connection's window is given back at
// once, so that such a stream stops no other.
constexpr std::uint32_t kStreamWindow = 256 * 1024;
constexpr std::int32_t kConnectionWindow = 4 * 1024 * 1024;
constexpr std::size_t kQueuedFrameBytes = 256;
constexpr std::size_t kFrameBytes = std::size_t{16} * 1024;

nghttp2_nv header_field(std::string_view name, std::string_view value, bool is_constant = true) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  const int flags =
      NGHTTP2_NV_FLAG_NO_COPY_NAME | (is_constant ? NGHTTP2_NV_FLAG_NO_COPY_VALUE : 0);
  return {bytes(name), bytes(value), name.size(), value.size(), static_cast<std::uint8_t>(flags)};
}

std::string_view text_of(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

class Http2 final : public Protocol {
 public:
  explicit Http2(Connection& connection);
  ~Http2() override { nghttp2_session_del(session_); }

  bool receive(std::string_view bytes) override {
    const auto* data = reinterpret_cast<const std::uint8_t*>(bytes.data());
    return nghttp2_session_mem_recv(session_, data, bytes.size()) >= 0;
  }
  [[nodiscard]] bool wants_input() const override { return true; }
  void update(Exchange& exchange) override;
  Then produce(std::string& out) override;
  [[nodiscard]] std::size_t queued_bytes() const override {
    return nghttp2_session_get_outbound_queue_size(session_) * kQueuedFrameBytes;
  }
  void drain() override {
    if (last_stream_) return;
    last_stream_ = nghttp2_session_get_last_proc_stream_id(session_);
    nghttp2_submit_goaway(session_, 0, *last_stream_, NGHTTP2_NO_ERROR, nullptr, 0);
  }

 private:
  static Http2& of(void* self) { return *static_cast<Http2*>(self); }
  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                       std::uint8_t, void* self);
  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* self);
  static int on_data(nghttp2_session*, std::uint8_t flags, std::int32_t stream,
                     const std::uint8_t* bytes, std::size_t size, void* self);
  static int on_frame_sent(nghttp2_session* session, const nghttp2_frame* frame, void* self);
  static ssize_t read_body(nghttp2_session*, std::int32_t, std::uint8_t* to, std::size_t room,
                           std::uint32_t* flags, nghttp2_data_source* source, void* self);

  [[nodiscard]] Exchange* exchange_of(std::int32_t stream) const {
    return static_cast<Exchange*>(nghttp2_session_get_stream_user_data(session_, stream));
  }
  // Any call of the service can close the connection.
  [[nodiscard]] int outcome() const {
    return connection_.is_closed() ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
  }
  void add_lasting_stream();
  void credit(Exchange& exchange);
  void submit_head(Exchange& exchange);
  void submit_status(Exchange& exchange);

  Connection& connection_;
  nghttp2_session* session_ = nullptr;
  RequestHead head_;                         // the frames of one header block follow each other
  std::optional<std::int32_t> last_stream_;  // that GOAWAY names
  std::size_t lasting_streams_ = 0;
  std::size_t extra_streams_ = 0;  // announced for those
};

Http2::Http2(Connection& connection) : connection_(connection) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_option* option = nullptr;
  invariant(nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&option) == 0,
            "there is memory");
  nghttp2_session_callbacks_set_on_begin_headers_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame*, void* self) {
        of(self).head_.clear();
        return 0;
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, std::int32_t stream, std::uint32_t, void* self) {
        if (Exchange* exchange = of(self).exchange_of(stream)) {
          nghttp2_session_set_stream_user_data(of(self).session_, stream, nullptr);
          if (exchange->is_lasting()) --of(self).lasting_streams_;
          of(self).connection_.release(*exchange);
        }
        return 0;
      });
  nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
  nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_sent);
  // nghttp2 would refuse what etcd's clients send as `:authority`, such as "#initially=[…]".
  nghttp2_option_set_no_http_messaging(option, 1);
  nghttp2_option_set_no_closed_streams(option, 1);
  nghttp2_option_set_no_auto_window_update(option, 1);
  // KeepAliveOnce of etcd's Go client cancels one stream per call. The limit on calls that the
  // service holds is what bounds the work of cancelled streams.
  constexpr std::uint64_t kEndless = std::numeric_limits<std::uint32_t>::max();
  nghttp2_option_set_stream_reset_rate_limit(option, kEndless, kEndless);
  invariant(nghttp2_session_server_new2(&session_, callbacks, this, option) == 0,
            "there is memory");
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);

  const ServerLimits& limits = connection.pool().limits();
  const std::array<nghttp2_settings_entry, 4> settings{{
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
       static_cast<std::uint32_t>(limits.streams_per_connection)},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<std::uint32_t>(limits.header_bytes)},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindow},
      {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
  }};
  nghttp2_submit_settings(session_, 0, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_, 0, 0, kConnectionWindow);
}

int Http2::on_header(nghttp2_session*, const nghttp2_frame*, const std::uint8_t* name,
                     std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                     std::uint8_t, void* self) {
  RequestHead& head = of(self).head_;
  head.bytes += name_size + value_size + 32;  // RFC 9113 §6.5.2
  if (head.bytes <= of(self).connection_.pool().limits().header_bytes) {
    head.add(text_of(name, name_size), text_of(value, value_size));
  }
  return 0;
}

int Http2::on_frame(nghttp2_session* session, const nghttp2_frame* frame, void* self) {
  Http2& http = of(self);
  const nghttp2_frame_hd& header = frame->hd;
  if (header.type == NGHTTP2_SETTINGS) http.connection_.note_established();
  if (header.type != NGHTTP2_HEADERS && header.type != NGHTTP2_DATA) return 0;
  if (header.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
    // The client sends such a call again (RFC 9113 §6.8). nghttp2 ignores it only once GOAWAY has
    // left its queue.
    if (http.last_stream_ && header.stream_id > *http.last_stream_) return 0;
    Exchange& exchange = http.connection_.open(http.head_);
    exchange.slot.stream = header.stream_id;
    nghttp2_session_set_stream_user_data(session, header.stream_id, &exchange);
    if (exchange.is_lasting()) http.add_lasting_stream();
  }
  if ((header.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
    if (Exchange* exchange = http.exchange_of(header.stream_id)) exchange->end_request();
  }
  return http.outcome();
}

int Http2::on_data(nghttp2_session* session, std::uint8_t flags, std::int32_t stream,
                   const std::uint8_t* bytes, std::size_t size, void* self) {
  Http2& http = of(self);
  nghttp2_session_consume_connection(session, size);
  if (Exchange* exchange = http.exchange_of(stream)) {
    exchange->receive(text_of(bytes, size));
    if ((flags & NGHTTP2_FLAG_END_STREAM) == 0) {
      exchange->slot.uncredited_bytes += size;
      http.credit(*exchange);
    }
  }
  return http.outcome();
}

// A reply that ends before its request tells the client to stop (RFC 9113 §8.1). Only for gRPC:
// curl would drop the reply.
int Http2::on_frame_sent(nghttp2_session* session, const nghttp2_frame* frame, void* self) {
  const nghttp2_frame_hd& header = frame->hd;
  if ((header.type == NGHTTP2_HEADERS || header.type == NGHTTP2_DATA) &&
      (header.flags & NGHTTP2_FLAG_END_STREAM) != 0 &&
      nghttp2_session_get_stream_remote_close(session, header.stream_id) == 0) {
    const Exchange* exchange = of(self).exchange_of(header.stream_id);
    if (exchange != nullptr && exchange->reply().is_grpc) {
      nghttp2_submit_rst_stream(session, 0, header.stream_id, NGHTTP2_NO_ERROR);
    }
  }
  return 0;
}

// At the announced limit, clients queue their calls without an error. That paces a burst of short
// calls, but behind watches they would wait for ever. So the limit grows with lasting streams. It
// never falls, which would refuse calls that are on their way.
void Http2::add_lasting_stream() {
  const std::size_t base = connection_.pool().limits().streams_per_connection;
  if (++lasting_streams_ < extra_streams_ + base / 2) return;
  extra_streams_ = lasting_streams_;
  const nghttp2_settings_entry limit{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
                                     static_cast<std::uint32_t>(base + extra_streams_)};
  nghttp2_submit_settings(session_, 0, &limit, 1);
}

void Http2::credit(Exchange& exchange) {
  Exchange::Slot& slot = exchange.slot;
  if (slot.uncredited_bytes == 0 || exchange.is_holding()) return;
  nghttp2_session_consume_stream(session_, slot.stream, std::exchange(slot.uncredited_bytes, 0));
}

void Http2::update(Exchange& exchange) {
  credit(exchange);
  if (!exchange.reply().is_ready()) return;
  if (std::exchange(exchange.slot.has_sent_head, true)) {
    nghttp2_session_resume_data(session_, exchange.slot.stream);
  } else {
    submit_head(exchange);
  }
}

void Http2::submit_head(Exchange& exchange) {
  const Reply& reply = exchange.reply();
  if (reply.is_grpc && !reply.has_messages) return submit_status(exchange);
  if (reply.is_stream || reply.body.view().size() > kFrameBytes) {
    // Long replies take turns. By default, each would be sent whole before those of later streams.
    const nghttp2_extpri in_turns{NGHTTP2_EXTPRI_DEFAULT_URGENCY, 1};
    nghttp2_session_change_extpri_stream_priority(session_, exchange.slot.stream, &in_turns, 1);
  }
  const std::string status = std::to_string(reply.http_status);
  const std::array head{header_field(":status", status, false),
                        header_field("content-type", reply.content_type)};
  const nghttp2_data_provider body{{.ptr = &exchange}, read_body};
  nghttp2_submit_response(session_, exchange.slot.stream, head.data(), head.size(),
                          exchange.slot.omits_body ? nullptr : &body);
}

// Sends gRPC's status as trailers, or with the headers if there was no message.
void Http2::submit_status(Exchange& exchange) {
  const Reply& reply = exchange.reply();
  const std::string code = std::to_string(static_cast<int>(reply.status.code));
  const std::string message = percent_encoded(reply.status.message);
  const std::array all{header_field(":status", "200"), header_field("content-type", kGrpcType),
                       header_field("grpc-status", code, false),
                       header_field("grpc-message", message, false)};
  const std::size_t count = message.empty() ? 3 : 4;
  if (reply.has_messages) {
    nghttp2_submit_trailer(session_, exchange.slot.stream, &all[2], count - 2);
  } else {
    nghttp2_submit_response(session_, exchange.slot.stream, all.data(), count, nullptr);
  }
}

ssize_t Http2::read_body(nghttp2_session*, std::int32_t, std::uint8_t* to, std::size_t room,
                         std::uint32_t* flags, nghttp2_data_source* source, void* self) {
  auto& exchange = *static_cast<Exchange*>(source->ptr);
  const Reply& reply = exchange.reply();
  const std::size_t count = reply.body.view().copy(reinterpret_cast<char*>(to), room);
  exchange.take_reply(count);
  if (reply.is_ended && reply.body.empty()) {
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (reply.is_grpc) {
      *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      of(self).submit_status(exchange);
    }
  } else if (count == 0) {
    return NGHTTP2_ERR_DEFERRED;
  }
  return static_cast<ssize_t>(count);
}

Protocol::Then Http2::produce(std::string& out) {
  while (out.size() < kWriteBytes) {
    const std::uint8_t* bytes = nullptr;
    const ssize_t count = nghttp2_session_mem_send(session_, &bytes);
    if (count < 0) return Then::close;
    if (count == 0) {
      const bool is_over =
          nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
      return is_over ? Then::linger : Then::go_on;
    }
    out += text_of(bytes, static_cast<std::size_t>(count));
  }
  return Then::go_on;
}

}  // namespace

std::unique_ptr<Protocol> make_http2(Connection& connection) {
  return std::make_unique<Http2>(connection);
}

}  // namespace paxledger::etcd
