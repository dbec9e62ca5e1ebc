// The output of one connection. It takes plain ZMTP, and with CURVE it encrypts that as the socket
// drains. So a stalled reader keeps sharing its plain bytes with others, and holds few of its own.
#pragma once

#include <memory>

#include "servers/zeromq/curve/boxes.hpp"
#include "servers/zeromq/sockets/output_queue.hpp"

namespace paxledger::zeromq {

class Output {
 public:
  // All that is appended from now on is encrypted. It must then consist of whole frames.
  void seal_with(const curve::Sealer& sealer);

  // Returns the string to which bytes are appended.
  [[nodiscard]] std::string& tail();
  void append(SharedBytes bytes);
  // As Connection::send_part().
  void append_part(std::string_view messages, std::size_t offset, std::size_t count);

  // Writes as much as the socket takes. Returns false if the socket is broken, and errno says why.
  [[nodiscard]] bool write_to(int socket);
  void clear();

  // Returns at least the number of plain bytes that are not written.
  [[nodiscard]] std::size_t size() const {
    return wire_.size() + (sealing_.size() - sealed_bytes_) + plain_.size();
  }
  [[nodiscard]] bool empty() const { return size() == 0; }
  // Returns whether append_part() has begun a message, so that nothing else may follow.
  [[nodiscard]] bool is_inside_message() const { return is_inside_message_; }

 private:
  // Returns false if nothing is left to seal.
  bool seal_step();

  // The bytes in the order in which they leave. Only `wire_` is used without a sealer.
  OutputQueue wire_;
  SharedBytes sealing_;
  std::size_t sealed_bytes_ = 0;  // of `sealing_`
  OutputQueue plain_;

  std::unique_ptr<curve::Sealer> sealer_;
  bool is_inside_message_ = false;
};

}  // namespace paxledger::zeromq
