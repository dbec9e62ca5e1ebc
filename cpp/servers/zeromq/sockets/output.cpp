#include "servers/zeromq/sockets/output.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::size_t kSealStepBytes = std::size_t{64} << 10;

}  // namespace

void Output::seal_with(const curve::Sealer& sealer) {
  sealer_ = std::make_unique<curve::Sealer>(sealer);
}

std::string& Output::tail() {
  return sealer_ ? plain_.tail() : wire_.tail();
}

void Output::append(SharedBytes bytes) {
  (sealer_ ? plain_ : wire_).append(std::move(bytes));
}

// `messages` may be gone after the call, so the part is encrypted at once.
void Output::append_part(std::string_view messages, std::size_t offset, std::size_t count) {
  invariant(offset + count <= messages.size(), "a part lies within its messages");
  is_inside_message_ = offset + count < messages.size();
  if (!sealer_) {
    wire_.tail() += messages.substr(offset, count);
    return;
  }
  invariant(offset == 0 || plain_.empty(), "nothing comes between the parts of a message");
  while (seal_step()) {
  }
  sealer_->seal(messages, offset, count, wire_.tail());
}

bool Output::seal_step() {
  if (sealing_.empty()) sealing_ = plain_.take_front();
  if (sealing_.empty()) return false;
  const std::size_t count = std::min(kSealStepBytes, sealing_.size() - sealed_bytes_);
  sealer_->seal(sealing_.view(), sealed_bytes_, count, wire_.tail());
  sealed_bytes_ += count;
  if (sealed_bytes_ == sealing_.size()) {
    sealing_ = {};
    sealed_bytes_ = 0;
  }
  return true;
}

bool Output::write_to(int socket) {
  do {
    while (sealer_ && wire_.size() < kSealStepBytes / 2 && seal_step()) {
    }
    if (!wire_.write_to(socket)) return false;
  } while (wire_.empty() && !empty());
  return true;
}

void Output::clear() {
  wire_.clear();
  sealing_ = {};
  sealed_bytes_ = 0;
  plain_.clear();
}

}  // namespace paxledger::zeromq
