#include "servers/zeromq/sockets/session.hpp"

#include "base/bytes.hpp"

namespace paxledger::zeromq {
namespace {

// A peer with another mechanism hangs up when it sees the front's, before it has named its own. So
// the front sends only its signature and version until it has the peer's whole greeting.
constexpr std::size_t kGreetingVersionBytes = 11;

}  // namespace

Session::Session(const zmtp::Limits& limits, std::unique_ptr<curve::Handshake> handshake,
                 Output& output)
    : output_(output),
      handshake_(std::move(handshake)),
      decoder_(limits, handshake_ ? zmtp::Mechanism::curve : zmtp::Mechanism::null) {
  output_.tail() += greeting().substr(0, kGreetingVersionBytes);
}

std::string Session::greeting() const {
  std::string bytes;
  zmtp::append_greeting(bytes, decoder_.mechanism(), handshake_ && handshake_->keys().is_server());
  return bytes;
}

zmtp::Event Session::next(std::span<char>& wire) {
  zmtp::Event event = opener_ ? next_sealed(wire) : next_plain(wire);
  while (event == zmtp::Event::handshake) {
    event = continue_handshake();
    if (event == zmtp::Event::none) event = next_plain(wire);
  }
  if (event == zmtp::Event::failed && refusal_.why.empty()) refusal_ = refusal_of_decoder();
  return event;
}

zmtp::Event Session::next_plain(std::span<char>& wire) {
  std::string_view bytes(wire.data(), wire.size());
  const zmtp::Event event = decoder_.next(bytes);
  wire = wire.last(bytes.size());
  if (!has_greeted_ && decoder_.has_greeting()) {
    has_greeted_ = true;
    output_.tail() += greeting().substr(kGreetingVersionBytes);
    if (handshake_) handshake_->begin(output_.tail());
  }
  return event;
}

zmtp::Event Session::next_sealed(std::span<char>& wire) {
  for (;;) {
    const zmtp::Event event = decoder_.next(opened_);
    if (event != zmtp::Event::none || wire.empty()) return event;
    opened_ = opener_->open(wire);
    if (opener_->has_failed()) {
      return fail({PeerRefusal::wrong_key, "a frame from the program with the public key " +
                                               handshake_->peer_key().text() +
                                               " was changed or repeated on its way"});
    }
  }
}

zmtp::Event Session::continue_handshake() {
  const Result<void> taken = handshake_->take(decoder_.data(), output_.tail());
  if (!taken) return fail({PeerRefusal::wrong_key, taken.error().message});
  if (!handshake_->is_complete()) return zmtp::Event::none;

  opener_ = std::make_unique<curve::Opener>(handshake_->opener());
  const zmtp::Event event = decoder_.take_metadata(handshake_->peer_metadata());
  const curve::Keys& keys = handshake_->keys();
  const zmtp::SocketType type = decoder_.peer().type;
  if (event != zmtp::Event::ready || keys.is_server() || counterpart_of(type) == keys.own_type())
    return event;
  return fail({PeerRefusal::socket_type, "the program has a " + std::string(to_string(type)) +
                                             " socket; name that type in `curve.socket`"});
}

void Session::accept() {
  const zmtp::SocketType own_type = counterpart_of(decoder_.peer().type);
  if (!handshake_) return zmtp::append_ready(output_.tail(), own_type);
  output_.seal_with(handshake_->finish(own_type, output_.tail()));
}

bool Session::is_inside_message() const {
  return decoder_.is_inside_message() || (opener_ && opener_->is_inside_head());
}

bool Session::is_admitted_by(const curve::Keys* keys) const {
  if (!handshake_ || keys == nullptr) return !handshake_ && keys == nullptr;
  if (!handshake_->is_complete()) return *keys == handshake_->keys();
  return keys->server_type == handshake_->keys().server_type && keys->admit(handshake_->peer_key());
}

// --- refusals -----------------------------------------------------------------------------------

zmtp::Event Session::fail(Refusal refusal) {
  refusal_ = std::move(refusal);
  return zmtp::Event::failed;
}

std::optional<Refusal> Session::refusal_by_peer() const {
  std::string why = handshake_ ? handshake_->meaning_of_hang_up() : "";
  if (why.empty()) return std::nullopt;
  return Refusal{PeerRefusal::wrong_key, std::move(why)};
}

std::string Session::advice_for_silence() const {
  if (!has_greeted_ || !handshake_ || !handshake_->keys().is_server()) return {};
  return "; if it is the CURVE server, name its key in `curve.server` instead of `curve.clients`";
}

std::string Session::fitting_mechanism(const std::string& offered) const {
  if (!handshake_) {
    return "the entry takes only sockets without keys or passwords (NULL); " +
           std::string(offered == "CURVE" ? "give it" : "for CURVE, give it") + " `curve`";
  }
  if (!handshake_->keys().is_server()) return "the entry connects only to a CURVE server";
  return "the entry takes only CURVE; give the socket a key pair, and the server key " +
         handshake_->keys().own.public_key.text();
}

Refusal Session::refusal_of_decoder() const {
  const std::string detail = printable(decoder_.data());
  switch (decoder_.failure()) {
    case zmtp::Failure::mechanism:
      return {PeerRefusal::mechanism,
              "the program uses " + detail + ", but " + fitting_mechanism(detail)};
    case zmtp::Failure::socket_type:
      return {PeerRefusal::socket_type,
              "a " + detail + " socket is not served; use PUB, SUB, PUSH, PULL, REQ or REP"};
    case zmtp::Failure::refused:
      return refusal_by_peer().value_or(
          Refusal{PeerRefusal::not_zmtp, "the program has refused the front: " + detail});
    case zmtp::Failure::old_version:
      return {PeerRefusal::not_zmtp, "the program speaks ZMTP 2; use libzmq 4 or later"};
    case zmtp::Failure::malformed:
      return {PeerRefusal::not_zmtp, "the program has sent bytes that ZMTP 3 does not allow"};
    default:
      return {PeerRefusal::not_zmtp, "the program does not speak ZMTP 3"};
  }
}

}  // namespace paxledger::zeromq
