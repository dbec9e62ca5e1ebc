// The bytes that wait for one socket. Large runs are shared with other queues, and not copied.
#pragma once

#include <deque>
#include <string>

#include "base/bytes.hpp"

namespace paxledger::zeromq {

class OutputQueue {
 public:
  // Returns the string to which bytes are appended.
  [[nodiscard]] std::string& tail() { return tail_; }
  void append(SharedBytes bytes);
  // Removes the first run of bytes. It is empty only if the queue is.
  [[nodiscard]] SharedBytes take_front();

  // Writes as much as the socket takes. Returns false if the socket is broken.
  [[nodiscard]] bool write_to(int socket);
  void clear();

  [[nodiscard]] std::size_t size() const { return chunk_bytes_ + tail_.size(); }
  [[nodiscard]] bool empty() const { return size() == 0; }

 private:
  void close_tail();
  void remove_front(std::size_t count);

  std::deque<SharedBytes> chunks_;  // the output before `tail_`
  std::size_t chunk_bytes_ = 0;
  std::string tail_;
};

}  // namespace paxledger::zeromq
