#include "servers/zeromq/sockets/output_queue.hpp"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <utility>

namespace paxledger::zeromq {

void OutputQueue::append(SharedBytes bytes) {
  close_tail();
  chunk_bytes_ += bytes.size();
  if (!bytes.empty()) chunks_.push_back(std::move(bytes));
}

SharedBytes OutputQueue::take_front() {
  if (chunks_.empty()) close_tail();
  if (chunks_.empty()) return {};
  SharedBytes first = std::move(chunks_.front());
  chunks_.pop_front();
  chunk_bytes_ -= first.size();
  return first;
}

void OutputQueue::clear() {
  chunks_.clear();
  chunk_bytes_ = 0;
  std::string().swap(tail_);
}

void OutputQueue::close_tail() {
  if (tail_.empty()) return;
  chunk_bytes_ += tail_.size();
  chunks_.emplace_back(std::exchange(tail_, {}));
}

void OutputQueue::remove_front(std::size_t count) {
  chunk_bytes_ -= count;
  while (count > 0 && count >= chunks_.front().size()) {
    count -= chunks_.front().size();
    chunks_.pop_front();
  }
  if (count > 0) chunks_.front() = chunks_.front().slice(count);
}

bool OutputQueue::write_to(int socket) {
  while (!empty()) {
    // Behind a full socket, small replies keep sharing one string.
    if (chunks_.size() <= 1) close_tail();
    std::array<iovec, 16> parts{};
    msghdr message{.msg_iov = parts.data(), .msg_iovlen = std::min(parts.size(), chunks_.size())};
    std::size_t offered = 0;
    for (std::size_t i = 0; i < message.msg_iovlen; ++i) {
      parts[i] = {const_cast<char*>(chunks_[i].view().data()), chunks_[i].size()};
      offered += chunks_[i].size();
    }
    const ssize_t written = ::sendmsg(socket, &message, MSG_NOSIGNAL);
    if (written < 0) return errno == EAGAIN || errno == EINTR;
    remove_front(static_cast<std::size_t>(written));
    if (static_cast<std::size_t>(written) < offered) break;
  }
  return true;
}

}  // namespace paxledger::zeromq
