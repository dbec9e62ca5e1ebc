// What the server and the service behind it see of each other. All of it runs on the loop's thread.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "etcd/api/messages.hpp"
#include "etcd/api/methods.hpp"
#include "etcd/api/status.hpp"

namespace paxledger::etcd {

// The other end of a connection. It lives as long as the last call of that.
struct Peer {
  std::string host;
  std::string common_name;  // of its certificate, which was verified
  // The service keeps these two counts.
  std::size_t collected_bytes = 0;  // of replies that are being made
  std::size_t failed_logins = 0;    // since the last good one, with those that wait
};

// How a call has ended, for the metrics.
struct CallReport {
  Method method;
  Code code = Code::cancelled;
  Duration time{};
};

struct Page {
  int http_status = 200;
  std::string body;
  bool is_json = false;
};

// One call, over gRPC or JSON.
//
// 1. A call closes when it is finished or cancelled, when its deadline passes, or with its
//    connection. From then on, send(), finish() and pause_requests() do nothing.
// 2. No member function calls a handler, or the service but for its on_closed().
// 3. A call and its request count against the server's limits until the last reference is dropped,
//    even if it is closed. That may happen on any thread.
class Call {
 public:
  virtual ~Call() = default;

  [[nodiscard]] virtual Method method() const = 0;
  // Returns whether the client sent `hasleader: true`.
  [[nodiscard]] virtual bool requires_leader() const = 0;
  // Returns the header `Host` or `:authority`.
  [[nodiscard]] virtual std::string_view authority() const = 0;
  // Returns the header `token` or `authorization`.
  [[nodiscard]] virtual std::string_view token() const = 0;
  [[nodiscard]] virtual bool is_grpc() const = 0;
  [[nodiscard]] virtual bool is_open() const = 0;
  // Returns a token by which other threads see that the call has closed.
  [[nodiscard]] virtual std::stop_token stop_token() = 0;

  // Encodes and queues one message, whether or not there is room.
  virtual void send(const Response& response) = 0;
  // Ends the call. A unary call is answered by send() and finish(), or by finish() with an error.
  virtual void finish(Status status = {}) = 0;

  // Returns false while the call, its connection or the server has too many unread bytes; on_room()
  // follows each time. False for a closed call.
  [[nodiscard]] virtual bool has_room() const = 0;
  // Holds back on_request() and on_requests_end(). They also wait while there is no room.
  virtual void pause_requests(bool paused) = 0;

  // Counts what the service keeps for a stream against the limits of its connection. False beyond
  // them, and for a closed call.
  [[nodiscard]] virtual bool keep_bytes(std::size_t count) = 0;
  virtual void drop_bytes(std::size_t count) = 0;
  [[nodiscard]] virtual Peer& peer() = 0;
};

// The service's side of a streaming call.
class StreamHandler {
 public:
  virtual ~StreamHandler() = default;

  virtual void on_request(Request request) = 0;
  // The client sends no more requests. The call stays open.
  virtual void on_requests_end() = 0;
  virtual void on_room() = 0;
  // Called once, soon after the call has closed, also after finish(). Then the handler is
  // destroyed.
  virtual void on_close() = 0;
};

class Service {
 public:
  virtual ~Service() = default;

  // Serves a unary call. `request_bytes` is the size of the request in protobuf form.
  virtual void on_call(std::shared_ptr<Call> call, Request request, std::size_t request_bytes) = 0;
  // Serves a call that streams or lasts. May finish the call at once, and then return null.
  virtual std::unique_ptr<StreamHandler> on_stream(std::shared_ptr<Call> call) = 0;
  // Serves any other path, with its query.
  virtual void on_page(std::string target, std::function<void(const Page&)> done) = 0;
  // Each is called once per call, for the metrics. They must only count.
  virtual void on_opened(Method /*method*/) {}
  virtual void on_closed(const CallReport& /*report*/) {}
};

}  // namespace paxledger::etcd
