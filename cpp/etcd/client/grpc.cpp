#include "etcd/client/grpc.hpp"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/protobuf.hpp"
#include "base/try.hpp"
#include "network/config/quantities.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::size_t kPrefixBytes = 5;  // A flag and the length, big-endian, precede a message.
constexpr std::int32_t kReadWindowBytes = 1 << 20;
constexpr std::size_t kFieldBytesMax = std::size_t{256} << 20;
constexpr auto kSendTimeout = std::chrono::seconds(15);

std::string_view text_at(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

// nghttp2 copies both texts.
nghttp2_nv header_of(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

}  // namespace

struct GrpcConnection::Callbacks {
  // Returns null for a call that was cancelled.
  static Stream* find(void* connection, std::int32_t id) {
    auto& streams = static_cast<GrpcConnection*>(connection)->streams_;
    const auto found = streams.find(id);
    return found == streams.end() ? nullptr : &found->second;
  }

  static int on_header(nghttp2_session* /*session*/, const nghttp2_frame* frame,
                       const std::uint8_t* name, std::size_t name_size, const std::uint8_t* value,
                       std::size_t value_size, std::uint8_t /*flags*/, void* connection) {
    Stream* const stream = find(connection, frame->hd.stream_id);
    if (stream == nullptr) return 0;
    const std::string_view header = text_at(name, name_size);
    const std::string_view text = text_at(value, value_size);
    if (header == "grpc-status") {
      const auto number = config::parse_decimal<std::uint8_t>(text);
      stream->status.code = number ? static_cast<Code>(*number) : Code::unknown;
    } else if (header == "grpc-message" && !text.empty()) {
      stream->status.message = printable(text, 512);
    } else if (header == ":status" && text != "200") {
      stream->status.message =
          "it is not the client port of an etcd (HTTP " + printable(text) + ")";
    }
    return 0;
  }

  static int on_data(nghttp2_session* session, std::uint8_t /*flags*/, std::int32_t id,
                     const std::uint8_t* bytes, std::size_t size, void* connection) {
    if (Stream* const stream = find(connection, id)) {
      stream->received += text_at(bytes, size);
      stream->unconfirmed += size;
    }
    return nghttp2_session_consume_connection(session, size);
  }

  static int on_close(nghttp2_session* /*session*/, std::int32_t id, std::uint32_t /*code*/,
                      void* connection) {
    if (Stream* const stream = find(connection, id)) stream->is_closed = true;
    return 0;
  }

  // A call ends with the server's last frame, even if its own side stays open.
  static int on_frame(nghttp2_session* session, const nghttp2_frame* frame, void* connection) {
    const bool is_last =
        frame->hd.type == NGHTTP2_HEADERS && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    return is_last ? on_close(session, frame->hd.stream_id, 0, connection) : 0;
  }

  static ssize_t read_request(nghttp2_session* /*session*/, std::int32_t id, std::uint8_t* buffer,
                              std::size_t size, std::uint32_t* flags,
                              nghttp2_data_source* /*source*/, void* connection) {
    Stream* const stream = find(connection, id);
    if (stream == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    const std::size_t count =
        stream->request.copy(reinterpret_cast<char*>(buffer), size, stream->sent);
    stream->sent += count;
    if (stream->sent == stream->request.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (stream->stays_open) *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    return static_cast<ssize_t>(count);
  }
};

GrpcConnection::GrpcConnection(std::stop_token stop) : socket_(std::move(stop)) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_option* options = nullptr;
  invariant(nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0,
            "there is memory");
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Callbacks::on_frame);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::on_close);
  nghttp2_option_set_no_auto_window_update(options, 1);
  invariant(nghttp2_session_client_new2(&session_, callbacks, this, options) == 0,
            "there is memory");
  nghttp2_option_del(options);
  nghttp2_session_callbacks_del(callbacks);
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, nullptr, 0);
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, 16 * kReadWindowBytes);
}

GrpcConnection::~GrpcConnection() {
  nghttp2_session_del(session_);
}

Result<void> GrpcConnection::connect(const config::EtcdEndpoint& endpoint,
                                     const config::EtcdAccess& access,
                                     std::vector<net::Address>& addresses, Deadline deadline) {
  endpoint_ = endpoint;
  RETURN_IF_ERROR(socket_.connect(endpoint, access, addresses, deadline));
  const auto has_answered = exchange(deadline);
  if (has_answered) return *has_answered ? Result<void>() : unreachable("it does not answer");
  Error error = has_answered.error();
  if (!endpoint.has_tls && error.code == ErrorCode::io) {
    error.message += "; does it serve https:// instead?";
  }
  return error;
}

Result<void> GrpcConnection::send_frames() {
  std::string frames;
  const std::uint8_t* bytes = nullptr;
  for (ssize_t count = 0; (count = nghttp2_session_mem_send(session_, &bytes)) > 0;) {
    frames += text_at(bytes, static_cast<std::size_t>(count));
  }
  if (frames.empty()) return {};
  return socket_.write(frames, deadline_after(kSendTimeout));
}

Result<bool> GrpcConnection::exchange(Deadline deadline) {
  const auto run = [&]() -> Result<bool> {
    RETURN_IF_ERROR(send_frames());
    ASSIGN_OR_RETURN(bytes, socket_.read(deadline));
    const auto* const start = reinterpret_cast<const std::uint8_t*>(bytes.data());
    if (nghttp2_session_mem_recv(session_, start, bytes.size()) < 0 ||
        nghttp2_session_want_read(session_) == 0) {
      return unreachable("it has ended the connection, or does not speak gRPC");
    }
    if (!bytes.empty()) heard_at_ = std::chrono::steady_clock::now();
    return !bytes.empty();
  };
  RETURN_IF_ERROR(health_);
  auto has_received = run();
  if (!has_received) health_ = has_received.error();
  return has_received;
}

GrpcCall::GrpcCall(std::shared_ptr<GrpcConnection> connection, std::string_view path,
                   std::string_view request, bool stays_open)
    : connection_(std::move(connection)) {
  const std::string authority = connection_->endpoint_.address.text();
  // With `hasleader`, a member that is cut off ends the call instead of staying silent.
  std::vector headers{header_of(":method", "POST"),
                      header_of(":scheme", connection_->endpoint_.has_tls ? "https" : "http"),
                      header_of(":path", path),
                      header_of(":authority", authority),
                      header_of("content-type", "application/grpc"),
                      header_of("te", "trailers"),
                      header_of("user-agent", "paxledger"),
                      header_of("hasleader", "true")};
  if (!connection_->token.empty()) headers.push_back(header_of("token", connection_->token));
  const nghttp2_data_provider body{{}, GrpcConnection::Callbacks::read_request};
  id_ = nghttp2_submit_request(connection_->session_, nullptr, headers.data(), headers.size(),
                               &body, nullptr);
  if (id_ < 0) return;

  GrpcConnection::Stream& stream = connection_->streams_[id_];
  append_le(stream.request, static_cast<std::uint32_t>(request.size()));
  stream.request += '\0';
  std::ranges::reverse(stream.request);
  stream.request += request;
  stream.stays_open = stays_open;
}

GrpcCall::~GrpcCall() {
  const auto stream = connection_->streams_.extract(id_);
  if (stream.empty() || stream.mapped().is_closed) return;
  nghttp2_submit_rst_stream(connection_->session_, NGHTTP2_FLAG_NONE, id_, NGHTTP2_CANCEL);
}

std::optional<GrpcCall::Piece> GrpcCall::take_piece(const std::string& received) {
  if (message_left_ == 0) {
    if (received.size() - taken_ < kPrefixBytes) return std::nullopt;
    for (const char byte : received.substr(taken_ + 1, kPrefixBytes - 1)) {
      message_left_ = message_left_ << 8 | static_cast<std::uint8_t>(byte);
    }
    taken_ += kPrefixBytes;
  }
  std::string_view fields = std::string_view(received).substr(taken_, message_left_);
  if (fields.size() < message_left_) {
    fields = protobuf::whole_fields(fields);
    if (fields.empty()) return std::nullopt;
  }
  taken_ += fields.size();
  message_left_ -= fields.size();
  return Piece{std::string(fields), message_left_ == 0, {}};
}

Result<std::optional<GrpcCall::Piece>> GrpcCall::next(Deadline deadline) {
  if (id_ < 0) return unreachable(nghttp2_strerror(id_));
  GrpcConnection::Stream& stream = connection_->streams_.at(id_);
  for (;;) {
    if (auto piece = take_piece(stream.received)) return piece;
    if (stream.is_closed) {
      if (stream.status.ok() && message_left_ > 0) return unreachable("its answer is cut short");
      return std::optional(Piece{.status = stream.status});
    }
    stream.received.erase(0, std::exchange(taken_, 0));
    if (stream.received.size() > kFieldBytesMax) return unreachable("its answer is malformed");
    if (stream.unconfirmed > 0) {
      nghttp2_session* const session = connection_->session_;
      nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, id_, kReadWindowBytes);
      nghttp2_session_consume_stream(session, id_, std::exchange(stream.unconfirmed, 0));
    }
    const auto has_received = connection_->exchange(deadline);
    if (stream.is_closed) continue;  // The connection may end with the last bytes of the answer.
    if (!has_received) return has_received.error();
    const bool is_late = std::chrono::steady_clock::now() >= deadline;
    if (is_late && stream.unconfirmed == 0) return std::optional<Piece>();
  }
}

}  // namespace paxledger::etcd
