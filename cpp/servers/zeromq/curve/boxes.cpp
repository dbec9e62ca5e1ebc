#include "servers/zeromq/curve/boxes.hpp"

#include <algorithm>
#include <cstring>

#include "base/invariant.hpp"

namespace paxledger::curve {
namespace {

constexpr std::string_view kMessageName = "\7MESSAGE";
constexpr std::size_t kBoxNonceAt = kMessageName.size();
constexpr std::size_t kBoxTagAt = kBoxNonceAt + kShortNonceBytes;
constexpr std::size_t kBoxFlagsAt = kBoxTagAt + kTagBytes;
constexpr std::size_t kBoxOverheadBytes = kBoxFlagsAt + 1;

constexpr std::uint8_t kBoxCommandFlag = 2;

char box_flags_of(std::uint8_t frame_flags) {
  const bool is_command = (frame_flags & zmtp::kCommandFlag) != 0;
  return static_cast<char>((frame_flags & zmtp::kMoreFlag) | (is_command ? kBoxCommandFlag : 0));
}

std::uint8_t frame_flags_of(char box_flags) {
  const bool is_command = (box_flags & kBoxCommandFlag) != 0;
  return static_cast<std::uint8_t>((box_flags & zmtp::kMoreFlag) |
                                   (is_command ? zmtp::kCommandFlag : 0));
}

}  // namespace

// --- sealing ------------------------------------------------------------------------------------

void Sealer::seal(std::string_view frames, std::size_t offset, std::size_t count,
                  std::string& out) {
  const std::size_t until = offset + count;
  if (offset == 0) end_ = 0;
  invariant(offset <= end_ && until <= frames.size(), "the parts of frames are sealed in order");
  for (std::size_t at = offset; at < until; at = std::min(end_, until)) {
    if (at == end_) {
      const std::string_view header = frames.substr(at, zmtp::header_bytes_of(frames[at]));
      body_at_ = at + zmtp::header_bytes_of(frames[at]);
      end_ = body_at_ + zmtp::big_endian(header.substr(1));
      invariant(end_ <= frames.size(), "the output consists of whole frames");
      const std::string_view body = frames.substr(body_at_, end_ - body_at_);
      begin_box(static_cast<std::uint8_t>(header.front()), body, end_ > until, out);
      if (end_ <= until) continue;
    }
    const std::size_t from = std::max(at, body_at_);
    if (from < until) append_encrypted(frames.substr(from, std::min(end_, until) - from), out);
  }
}

// Appends the whole box, or all before the body of one that is cut.
void Sealer::begin_box(std::uint8_t flags, std::string_view body, bool is_cut, std::string& out) {
  const ShortNonce nonce = short_nonce_of(++nonce_);
  const char box_flags = box_flags_of(flags);
  cipher_.begin_box(nonce, 1 + body.size());
  zmtp::append_frame_header(out, 0, kBoxOverheadBytes + body.size());

  const std::size_t box_at = out.size();
  out.resize(box_at + kBoxOverheadBytes + (is_cut ? 0 : body.size()));
  char* const box = out.data() + box_at;
  Tag tag = is_cut ? tag_of_cut_box(box_flags, body) : Tag();
  cipher_.apply({&box_flags, 1}, box + kBoxFlagsAt);
  if (!is_cut) {
    cipher_.apply(body, box + kBoxOverheadBytes);
    cipher_.authenticate({box + kBoxFlagsAt, 1 + body.size()});
    tag = cipher_.take_tag();
  }
  std::memcpy(box, kMessageName.data(), kMessageName.size());
  std::memcpy(box + kBoxNonceAt, nonce.data(), nonce.size());
  std::memcpy(box + kBoxTagAt, tag.data(), tag.size());
}

Tag Sealer::tag_of_cut_box(char flags, std::string_view body) const {
  Cipher cipher = cipher_;
  std::array<char, std::size_t{16} << 10> encrypted;
  for (std::string_view plain : {std::string_view(&flags, 1), body}) {
    while (!plain.empty()) {
      const std::string_view part = plain.substr(0, encrypted.size());
      cipher.apply(part, encrypted.data());
      cipher.authenticate({encrypted.data(), part.size()});
      plain.remove_prefix(part.size());
    }
  }
  return cipher.take_tag();
}

void Sealer::append_encrypted(std::string_view plain, std::string& out) {
  const std::size_t at = out.size();
  out.resize(at + plain.size());
  cipher_.apply(plain, out.data() + at);
}

// --- opening ------------------------------------------------------------------------------------

std::string_view Opener::open(std::span<char>& wire) {
  invariant(!wire.empty() && !has_failed_, "an opener gets bytes until it fails");
  if (body_left_ > 0) return open_body(wire);

  const std::size_t size_before = wire.size();
  if (!collect_head(wire)) return {};
  has_failed_ = !begin_box();
  head_.clear();
  if (has_failed_) return {};
  if (body_left_ == 0) {
    open_body(wire);
    return has_failed_ ? std::string_view() : plain_header_;
  }
  // The header replaces the end of the head, so that the decoder need not copy the frame.
  if (size_before - wire.size() < plain_header_.size()) return plain_header_;
  char* const frame = wire.data() - plain_header_.size();
  std::memcpy(frame, plain_header_.data(), plain_header_.size());
  const std::size_t body_bytes = open_body(wire).size();
  if (has_failed_) return {};
  return {frame, plain_header_.size() + body_bytes};
}

bool Opener::collect_head(std::span<char>& wire) {
  const std::size_t header_bytes = zmtp::header_bytes_of(head_.empty() ? wire[0] : head_[0]);
  const std::size_t head_bytes = header_bytes + kBoxOverheadBytes;
  const std::size_t count = std::min(wire.size(), head_bytes - head_.size());
  head_.append(wire.data(), count);
  wire = wire.subspan(count);
  if (head_.size() < header_bytes) return false;
  const std::uint64_t size = zmtp::big_endian(std::string_view(head_).substr(1, header_bytes - 1));
  has_failed_ = size < kBoxOverheadBytes;
  if (has_failed_ || head_.size() < head_bytes) return false;
  body_left_ = size - kBoxOverheadBytes;
  return true;
}

bool Opener::begin_box() {
  const std::string_view box = std::string_view(head_).substr(head_.size() - kBoxOverheadBytes);
  const std::uint64_t nonce = zmtp::big_endian(box.substr(kBoxNonceAt, kShortNonceBytes));
  if (!box.starts_with(kMessageName) || nonce != nonce_ + 1) return false;
  nonce_ = nonce;
  box.copy(tag_.data(), tag_.size(), kBoxTagAt);

  char flags = 0;
  cipher_.begin_box(short_nonce_of(nonce), 1 + body_left_);
  cipher_.authenticate(box.substr(kBoxFlagsAt));
  cipher_.apply(box.substr(kBoxFlagsAt), &flags);
  plain_header_.clear();
  zmtp::append_frame_header(plain_header_, frame_flags_of(flags), body_left_);
  return true;
}

std::string_view Opener::open_body(std::span<char>& wire) {
  const std::string_view part(wire.data(), std::min<std::uint64_t>(wire.size(), body_left_));
  cipher_.authenticate(part);
  cipher_.apply(part, wire.data());
  wire = wire.subspan(part.size());
  body_left_ -= part.size();
  has_failed_ = body_left_ == 0 && !cipher_.has_tag(tag_);
  return has_failed_ ? std::string_view() : part;
}

}  // namespace paxledger::curve
