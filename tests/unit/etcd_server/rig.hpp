// A server with a scripted service, and clients on socket pairs, all on the test's thread.
#pragma once

#include <gmock/gmock.h>
#include <nghttp2/nghttp2.h>
#include <sys/socket.h>
#include <unistd.h>

#include <map>

#include "base/os/descriptor.hpp"
#include "etcd/api/codec.hpp"
#include "servers/etcd/server/connection_pool.hpp"

namespace paxledger::etcd {

// Range answers with a value of `limit` bytes. Put is never answered. Streams note what happens.
struct ScriptedService final : Service {
  struct Handler final : StreamHandler {
    Handler(ScriptedService& owner, std::shared_ptr<Call> own)
        : service(owner), call(std::move(own)) {}
    void on_request(Request request) override {
      service.events += 'r';
      if (service.pauses) call->pause_requests(true);
      if (const auto* lease = std::get_if<LeaseKeepAliveRequest>(&request)) {
        call->send(LeaseKeepAliveResponse{.id = lease->id});
      }
    }
    void on_requests_end() override { service.events += 'e'; }
    void on_room() override { service.events += 'o'; }
    void on_close() override { service.events += 'c'; }
    ScriptedService& service;
    std::shared_ptr<Call> call;
  };

  void on_call(std::shared_ptr<Call> call, Request request, std::size_t bytes) override {
    request_bytes = bytes;
    const auto* range = std::get_if<RangeRequest>(&request);
    if (range == nullptr) return held.push_back(call);
    ++ranges;
    if (range->limit < 0) return call->finish({Code::out_of_range, "100% wrong\n"});
    const std::string value(static_cast<std::size_t>(range->limit), 'v');
    call->send(RangeResponse{.kvs = {{.key = range->key, .value = value}}});
    call->finish();
  }
  std::unique_ptr<StreamHandler> on_stream(std::shared_ptr<Call> call) override {
    stream = call;
    return std::make_unique<Handler>(*this, call);
  }
  void on_page(std::string target, std::function<void(const Page&)> done) override {
    done(target == "/livez" ? Page{200, "ok\n"} : Page{503, target});
  }

  std::vector<std::shared_ptr<Call>> held;
  std::shared_ptr<Call> stream;
  std::string events;
  std::size_t request_bytes = 0;
  int ranges = 0;
  bool pauses = false;
};

struct Rig {
  explicit Rig(const ServerLimits& limits = {}) : pool(loop, service, {.limits = limits}) {}

  void settle() {
    for (int i = 0; i < 6; ++i) loop.turn(Duration::zero());
  }
  // For what timers do.
  void run_until(const std::function<bool()>& is_reached) {
    const Instant end = loop.now() + std::chrono::seconds(30);
    while (!is_reached() && loop.now() < end) loop.turn(std::chrono::milliseconds(5));
    EXPECT_TRUE(is_reached());
  }

  Loop loop;
  ScriptedService service;
  ConnectionPool pool;
};

class RawClient {
 public:
  explicit RawClient(Rig& rig) : rig_(rig) {
    int ends[2];
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    descriptor_ = ends[0];
    rig.pool.adopt(os::Descriptor(ends[1]), nullptr);
  }
  RawClient(const RawClient&) = delete;
  ~RawClient() { ::close(descriptor_); }

  // False if the server does not take it all.
  bool write(std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t count = ::send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (count <= 0) return false;
      bytes.remove_prefix(static_cast<std::size_t>(count));
      rig_.settle();
    }
    return true;
  }
  // All that the server has to say.
  std::string read() {
    std::string all;
    for (std::string buffer(1 << 18, '\0');;) {
      rig_.settle();
      const ssize_t count = ::read(descriptor_, buffer.data(), buffer.size());
      if (count <= 0) {
        has_ended_ = count == 0 || errno != EAGAIN;
        return all;
      }
      all.append(buffer.data(), static_cast<std::size_t>(count));
    }
  }
  std::string ask(std::string_view request) { return write(request), read(); }
  bool has_ended() { return read(), has_ended_; }

 private:
  Rig& rig_;
  int descriptor_;
  bool has_ended_ = false;
};

inline std::string big_endian(std::size_t value, int bytes) {
  std::string out;
  while (bytes-- > 0) out += static_cast<char>(value >> (8 * bytes));
  return out;
}

inline std::string framed(const Request& request) {
  std::string out = big_endian(protobuf_size(request), 5);
  append_protobuf(out, request);
  return out;
}

// Writes frames by hand, so that it can break the rules.
class GrpcClient : public RawClient {
 public:
  using Headers = std::map<std::string, std::string>;
  struct Stream {
    Headers headers;  // and trailers
    std::string body;
    std::size_t credit = 0;
    bool is_reset = false;
    std::string status() { return headers["grpc-status"] + ' ' + headers["grpc-message"]; }
  };

  // `window` is how much of each reply the server may send.
  explicit GrpcClient(Rig& rig, std::size_t window = 1 << 30) : RawClient(rig) {
    nghttp2_hd_inflate_new(&inflater_);
    write(NGHTTP2_CLIENT_MAGIC +
          frame(NGHTTP2_SETTINGS, 0, 0, big_endian(4, 2) + big_endian(window, 4)) +
          frame(NGHTTP2_WINDOW_UPDATE, 0, 0, big_endian(1 << 30, 4)));
  }
  ~GrpcClient() { nghttp2_hd_inflate_del(inflater_); }

  static std::string frame(int type, int flags, std::size_t id, std::string_view payload) {
    return big_endian(payload.size(), 3) + static_cast<char>(type) + static_cast<char>(flags) +
           big_endian(id, 4) + std::string(payload);
  }
  // The frame that opens the stream `last`.
  std::string head(std::string_view path, Headers headers = {}) {
    headers.insert({{":method", "POST"}, {":scheme", "http"}, {":path", std::string(path)}});
    headers.insert({{":authority", "localhost"}, {"content-type", "application/grpc"}});
    std::string block;
    for (const auto& [name, value] : headers) {
      block.append(big_endian(name.size(), 2)).append(name);
      block.append(big_endian(value.size(), 1)).append(value);
    }
    last = std::exchange(next_, next_ + 2);
    return frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, last, block);
  }
  std::string data(std::string_view bytes, bool is_last = true) const {
    std::string out;
    for (; bytes.size() > 16384; bytes.remove_prefix(16384)) {
      out += frame(NGHTTP2_DATA, 0, last, bytes.substr(0, 16384));
    }
    return out + frame(NGHTTP2_DATA, is_last ? NGHTTP2_FLAG_END_STREAM : 0, last, bytes);
  }
  std::string reset() const { return frame(NGHTTP2_RST_STREAM, 0, last, big_endian(8, 4)); }

  void start(std::string_view path, std::string_view body, bool is_last = true,
             const Headers& headers = {}) {
    const std::string opening = head(path, headers);
    write(opening + data(body, is_last));
  }
  void start(Method method, const Request& request, const Headers& headers = {}) {
    start(grpc_path(method), framed(request), !streams_requests(method), headers);
  }
  Stream& call(Method method, const Request& request, const Headers& headers = {}) {
    start(method, request, headers);
    return stream();
  }

  // Reads, and gives what has arrived for the stream; by default the last one.
  Stream& stream(std::size_t id = 0) {
    const std::string bytes = read();
    for (std::string_view rest = bytes; !rest.empty();) {
      const std::string_view payload = rest.substr(9, number(rest.substr(0, 3)));
      Stream& to = streams_[number(rest.substr(5, 4))];
      if (rest[3] == NGHTTP2_DATA) to.body += payload;
      if (rest[3] == NGHTTP2_HEADERS) inflate(payload, to.headers);
      if (rest[3] == NGHTTP2_RST_STREAM) to.is_reset = true;
      if (rest[3] == NGHTTP2_WINDOW_UPDATE) to.credit += number(payload);
      if (rest[3] == NGHTTP2_GOAWAY) has_goaway = true;
      rest.remove_prefix(9 + payload.size());
    }
    return streams_[id == 0 ? last : id];
  }

  std::size_t last = 0;
  bool has_goaway = false;

 private:
  static std::size_t number(std::string_view bytes) {
    std::size_t value = 0;
    for (const char byte : bytes) value = value << 8 | static_cast<unsigned char>(byte);
    return value;
  }
  void inflate(std::string_view block, Headers& headers) {
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
      nghttp2_nv field;
      const ssize_t count = nghttp2_hd_inflate_hd2(
          inflater_, &field, &flags, reinterpret_cast<const std::uint8_t*>(block.data()),
          block.size(), 1);
      ASSERT_GE(count, 0);
      block.remove_prefix(static_cast<std::size_t>(count));
      if ((flags & NGHTTP2_HD_INFLATE_EMIT) == 0) continue;
      headers[{field.name, field.name + field.namelen}] = {field.value,
                                                           field.value + field.valuelen};
    }
    nghttp2_hd_inflate_end_headers(inflater_);
  }

  nghttp2_hd_inflater* inflater_ = nullptr;
  std::map<std::size_t, Stream> streams_;
  std::size_t next_ = 1;
};

inline std::string post(std::string_view path, std::string_view body, std::string_view more = "") {
  return "POST " + std::string(path) + " HTTP/1.1\r\nHost: 127.0.0.1:1\r\n" + std::string(more) +
         "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + std::string(body);
}

}  // namespace paxledger::etcd
