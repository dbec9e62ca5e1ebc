// The client's side of gRPC, on one connection and for one thread.
//
// A response can have a gigabyte. So it is handed out in pieces of whole protobuf fields, and the
// server may send more of a call only while somebody reads that call. That bounds the memory.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "etcd/api/status.hpp"
#include "etcd/client/socket.hpp"

struct nghttp2_session;

namespace paxledger::etcd {

// Errors of all functions: those of the socket. After one, the connection stays broken.
class GrpcConnection {
 public:
  explicit GrpcConnection(std::stop_token stop);
  GrpcConnection(const GrpcConnection&) = delete;
  GrpcConnection& operator=(const GrpcConnection&) = delete;
  ~GrpcConnection();

  Result<void> connect(const config::EtcdEndpoint& endpoint, const config::EtcdAccess& access,
                       std::vector<net::Address>& addresses, Deadline deadline);

  // Returns when the last bytes of any call have arrived.
  [[nodiscard]] Deadline heard_at() const { return heard_at_; }

  std::string token;  // If set, later calls carry it.

 private:
  friend class GrpcCall;
  struct Callbacks;
  struct Stream {
    std::string request;
    std::size_t sent = 0;
    bool stays_open = false;
    std::string received;
    std::size_t unconfirmed = 0;  // received bytes not yet returned to the flow-control window
    Status status{Code::unavailable, "the call has ended without a result"};
    bool is_closed = false;
  };

  // Sends what waits, and takes the next bytes. Returns false if none came until the deadline.
  Result<bool> exchange(Deadline deadline);
  Result<void> send_frames();

  Socket socket_;
  config::EtcdEndpoint endpoint_;
  nghttp2_session* session_ = nullptr;
  std::map<std::int32_t, Stream> streams_;
  Result<void> health_;
  Deadline heard_at_;
};

// One call with one request. It is sent with the next read of any call, and cancelled at its end.
class GrpcCall {
 public:
  struct Piece {
    std::string fields;
    bool ends_message = false;
    std::optional<Status> status;  // If it is set, the call has ended, and the piece is empty.
  };

  // `stays_open` is for a method that would end with the stream of its requests.
  GrpcCall(std::shared_ptr<GrpcConnection> connection, std::string_view path,
           std::string_view request, bool stays_open = false);
  GrpcCall(const GrpcCall&) = delete;
  GrpcCall& operator=(const GrpcCall&) = delete;
  ~GrpcCall();

  // Returns nothing at the deadline. Errors: those of the connection.
  Result<std::optional<Piece>> next(Deadline deadline);

 private:
  std::optional<Piece> take_piece(const std::string& received);

  std::shared_ptr<GrpcConnection> connection_;
  std::int32_t id_ = 0;
  std::size_t taken_ = 0;         // received bytes that were handed out
  std::size_t message_left_ = 0;  // bytes left of the current message; 0 between messages
};

}  // namespace paxledger::etcd
