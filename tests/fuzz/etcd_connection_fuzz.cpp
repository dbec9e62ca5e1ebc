// Two clients and a service that follow a script, against a server with tiny limits. The script has
// steps for well-formed parts of HTTP/1.1 and HTTP/2, and for any bytes. In the end, every stream
// must be closed and every account empty.
#include <fuzzer/FuzzedDataProvider.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>

#include "base/os/descriptor.hpp"
#include "base/prng.hpp"
#include "fuzz/target.hpp"
#include "servers/etcd/server/connection_pool.hpp"

namespace paxledger::etcd {
namespace {

constexpr const char* kPaths[] = {"/etcdserverpb.KV/Range",
                                  "/etcdserverpb.KV/RangeStream",
                                  "/etcdserverpb.KV/Txn",
                                  "/etcdserverpb.Watch/Watch",
                                  "/etcdserverpb.Auth/UserAdd",
                                  "/grpc.health.v1.Health/Check",
                                  "/v3/kv/txn",
                                  "/v3/watch",
                                  "/v3/lease/keepalive",
                                  "/health",
                                  "/version",
                                  "/x/y"};

struct FuzzedService final : Service {
  struct Handler final : StreamHandler {
    Handler(FuzzedService& owner, std::shared_ptr<Call> own)
        : service(owner), call(std::move(own)) {}
    ~Handler() override { invariant(is_closed, "on_close() comes before the end"); }
    void on_request(Request) override { react(); }
    void on_requests_end() override {
      invariant(!std::exchange(has_ended, true), "requests end once");
      react();
    }
    void on_room() override { react(); }
    void on_close() override {
      invariant(!call->is_open() && !std::exchange(is_closed, true), "a call closes once");
    }
    void react() {
      invariant(call->is_open() && !service.is_acting, "a handler is called while it can act");
      service.act(*call);
    }
    FuzzedService& service;
    std::shared_ptr<Call> call;
    bool has_ended = false;
    bool is_closed = false;
  };

  explicit FuzzedService(FuzzedDataProvider& input) : script(input) {}

  void on_call(std::shared_ptr<Call> call, Request, std::size_t) override {
    calls.push_back(call);
    act(*call);
  }
  std::unique_ptr<StreamHandler> on_stream(std::shared_ptr<Call> call) override {
    on_call(call, {}, 0);
    return std::make_unique<Handler>(*this, call);
  }
  void on_page(std::string, std::function<void(const Page&)> done) override {
    done({503, "unwell"});
  }

  void act(Call& call) {
    is_acting = true;
    const unsigned what = script.ConsumeIntegral<std::uint8_t>();
    if ((what & 1U) != 0) {
      call.send(
          RangeResponse{.kvs = {{.value = std::string(std::size_t{5000} * (what / 32), 'v')}}});
    }
    if ((what & 2U) != 0) call.finish({(what & 4U) != 0 ? Code::aborted : Code::ok, "why"});
    if ((what & 16U) != 0) (void)call.has_room();
    call.pause_requests((what & 8U) != 0);
    is_acting = false;
  }

  FuzzedDataProvider& script;
  std::vector<std::shared_ptr<Call>> calls;
  bool is_acting = false;
};

std::string big_endian(std::size_t value, int bytes) {
  std::string out;
  while (bytes-- > 0) out += static_cast<char>(value >> (8 * bytes));
  return out;
}

std::string frame(unsigned type, unsigned flags, std::size_t stream, const std::string& payload) {
  return big_endian(payload.size(), 3) + big_endian(type, 1) + big_endian(flags, 1) +
         big_endian(stream, 4) + payload;
}

std::string field(const std::string& name, const std::string& value) {
  return big_endian(name.size(), 2) + name + big_endian(value.size(), 1) + value;
}

std::string next_bytes(FuzzedDataProvider& script) {
  const unsigned what = script.ConsumeIntegral<std::uint8_t>();
  const std::size_t stream = what / 16 * 2 + 1;
  const auto any = [&] { return script.ConsumeRandomLengthString(100); };
  const auto number = [&] { return script.ConsumeIntegral<std::uint8_t>(); };
  const auto path = [&] { return std::string(script.PickValueInArray(kPaths)); };
  std::string any_or_none = what % 16 < 8 ? any() : "";
  switch (what % 16) {
    case 0:
      return frame(number() % 12, number(), stream - number() % 2, any_or_none);
    case 1:
      return frame(0, number() % 2, stream, any_or_none);
    case 2:
      return frame(0, number() % 2, stream, big_endian(any_or_none.size(), 5) + any_or_none);
    case 3:
      return frame(1, 4, stream,
                   "\x83\x86" + field(":path", path()) + field(":authority", any_or_none) +
                       field("grpc-timeout", any()));
    case 4:
      return "POST " + path() +
             " HTTP/1.1\r\nContent-Length: " + std::to_string(any_or_none.size()) + "\r\n\r\n" +
             any_or_none;
    case 5:
      return "GET " + path() + " HTTP/1.1\r\nHost: " + any_or_none + "\r\n\r\n";
    case 6:
    case 7:
      return any_or_none;
    case 8:
    case 9:
      return frame(1, 4 + number() % 2, stream,
                   "\x83\x86" + field(":path", path()) + field(":authority", "localhost") +
                       field("content-type", what % 2 == 0 ? "application/grpc" : "text/plain"));
    case 10:
      return frame(3, 0, stream, big_endian(8, 4));
    case 11:
      return frame(8, 0, stream * (number() % 2), big_endian(50'000, 4));
    case 12:
      return frame(4, 0, 0, big_endian(4, 2) + big_endian(number() * std::size_t{100}, 4));
    case 13:
      return "POST " + path() + " HTTP/1.1\r\nExpect: 100-continue\r\n" +
             "Transfer-Encoding: chunked\r\n\r\n";
    case 14:
      return "2\r\n{}\r\n";
    default:
      return "0\r\n\r\n";
  }
}

void run_script(FuzzedDataProvider& script) {
  Loop loop;
  FuzzedService service(script);
  const ServerLimits limits{.streams_per_connection = 8,
                            .header_bytes = 400,
                            .message_bytes = 60,
                            .calls_per_connection = 6,
                            .calls = 8,
                            .lasting_calls_per_connection = 6,
                            .lasting_calls = 8,
                            .request_bytes_per_connection = 700,
                            .request_bytes = 900,
                            .unread_bytes_per_call = 8000,
                            .unread_bytes_per_connection = 30'000,
                            .unread_bytes = 70'000,
                            .reserved_calls = 1,
                            .reserved_bytes = 100};
  ConnectionPool pool(loop, service, {.limits = limits});
  std::array<int, 2> clients{};
  for (int& client : clients) {
    int ends[2];
    invariant(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0, "there are sockets");
    const int buffer_bytes = 4096;
    setsockopt(ends[1], SOL_SOCKET, SO_SNDBUF, &buffer_bytes, sizeof buffer_bytes);
    pool.adopt(os::Descriptor(ends[1]), nullptr);
    client = ends[0];
    const std::string preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, "");
    if (script.ConsumeBool()) send(client, preface.data(), preface.size(), MSG_NOSIGNAL);
  }

  while (script.remaining_bytes() > 0) {
    const unsigned what = script.ConsumeIntegral<std::uint8_t>();
    const int client = clients[what % 2];
    const unsigned step = what / 4;
    if (step < 40) {
      const std::string bytes = next_bytes(script);
      send(client, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    } else if (step < 50) {
      static std::array<char, 65536> ignored;
      recv(client, ignored.data(), ignored.size(), 0);
    } else if (step < 60 && !service.calls.empty()) {
      service.act(*service.calls[step % service.calls.size()]);
    } else if (step == 62) {
      shutdown(client, SHUT_RDWR);
    } else if (step == 63) {
      pool.drain(std::chrono::hours(1), [] {});
    } else {
      service.calls.clear();
    }
    if ((what & 2U) != 0) loop.turn(Duration::zero());
    invariant(pool.usage().unread_bytes <= limits.unread_bytes, "unread bytes are bounded");
  }

  for (const int client : clients) close(client);
  for (int i = 0; i < 8; ++i) loop.turn(Duration::zero());
  for (const auto& call : service.calls) invariant(!call->is_open(), "calls end with their client");
  service.calls.clear();
  const Usage& usage = pool.usage();
  invariant(usage.calls + usage.watch_calls + usage.keep_alive_calls == 0 &&
                usage.request_bytes == 0 && usage.unread_bytes == 0,
            "nothing is left in the accounts");
}

// All bytes are a valid script.
bool fuzz_connection(std::string_view input) {
  constexpr std::size_t kScriptBytesMax = 1000;
  FuzzedDataProvider script(reinterpret_cast<const std::uint8_t*>(input.data()),
                            std::min(input.size(), kScriptBytesMax));
  run_script(script);
  return true;
}

fuzz::Seeds connection_seeds() {
  Prng prng(Seed(1));
  fuzz::Seeds scripts(16, std::string(500, '\0'));
  for (std::string& script : scripts) {
    for (char& byte : script) byte = static_cast<char>(prng.below(256));
  }
  return scripts;
}

}  // namespace
}  // namespace paxledger::etcd

namespace paxledger::fuzz {

Targets etcd_connection_targets() {
  return {{"etcd_connection", etcd::fuzz_connection, etcd::connection_seeds}};
}

}  // namespace paxledger::fuzz
