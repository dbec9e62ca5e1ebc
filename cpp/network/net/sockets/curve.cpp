#include "network/net/sockets/curve.hpp"

#include <zmq_addon.hpp>

#include <array>
#include <iterator>
#include <utility>
#include <vector>

#include "base/invariant.hpp"
#include "base/try.hpp"

namespace paxledger::net {
namespace {

constexpr std::size_t kKeyCharacters = 40;
using KeyText = std::array<char, kKeyCharacters + 1>;

template <class Action>
Result<void> guarded(Action action) {
  try {
    action();
    return {};
  } catch (const zmq::error_t& error) {
    return Error{ErrorCode::configuration, std::string("cannot use the keys: ") + error.what()};
  }
}

}  // namespace

std::string key_bytes(const std::string& text) {
  std::array<std::uint8_t, kKeyBytes> bytes{};
  if (text.size() != kKeyBytes / 4 * 5 || zmq_z85_decode(bytes.data(), text.c_str()) == nullptr) {
    bytes = {};
  }
  return {bytes.begin(), bytes.end()};
}

std::string key_text(std::string_view bytes) {
  std::array<std::uint8_t, kKeyBytes> key{};
  if (bytes.size() == kKeyBytes) std::copy(bytes.begin(), bytes.end(), key.begin());
  std::array<char, kKeyBytes / 4 * 5 + 1> text{};
  return zmq_z85_encode(text.data(), key.data(), key.size());
}

KeyPair draw_key_pair() {
  KeyText public_key{};
  KeyText secret_key{};
  const int drawn = zmq_curve_keypair(public_key.data(), secret_key.data());
  invariant(drawn == 0, "libzmq was built with CURVE");
  return {public_key.data(), secret_key.data()};
}

Result<KeyPair> key_pair_of(const std::string& secret_key) {
  KeyText public_key{};
  if (secret_key.size() != kKeyCharacters ||
      zmq_curve_public(public_key.data(), secret_key.c_str()) != 0) {
    return Error{ErrorCode::configuration, "a secret key has 40 characters of Z85"};
  }
  return KeyPair{public_key.data(), secret_key};
}

Result<void> require_keys(zmq::socket_t& socket, const KeyPair& own, const std::string& domain) {
  return guarded([&] {
    socket.set(zmq::sockopt::curve_server, true);
    socket.set(zmq::sockopt::curve_secretkey, own.secret_key);
    socket.set(zmq::sockopt::zap_domain, domain);
  });
}

Result<void> use_keys(zmq::socket_t& socket, const KeyPair& own, const std::string& server_key) {
  return guarded([&] {
    socket.set(zmq::sockopt::curve_serverkey, server_key);
    socket.set(zmq::sockopt::curve_publickey, own.public_key);
    socket.set(zmq::sockopt::curve_secretkey, own.secret_key);
  });
}

std::string sender_key(const zmq::message_t& frame) {
  // zmq::message_t::gets throws where there is none.
  const char* const key = zmq_msg_gets(frame.handle(), "User-Id");
  return key == nullptr ? std::string() : std::string(key);
}

Result<Authenticator> Authenticator::open(Context& context) {
  ASSIGN_OR_RETURN(socket, context.open(zmq::socket_type::rep, {}));
  RETURN_IF_ERROR(bind(socket, "inproc://zeromq.zap.01"));
  return Authenticator(std::move(socket));
}

int Authenticator::descriptor() const {
  return socket_.get(zmq::sockopt::fd);
}

void Authenticator::answer(const MayConnect& may_connect) {
  // version, request id, domain, address, routing id, mechanism, public key
  constexpr std::size_t kFrames = 7;
  std::vector<zmq::message_t> question;
  while (zmq::recv_multipart(socket_, std::back_inserter(question), zmq::recv_flags::dontwait)) {
    std::string key;
    if (question.size() == kFrames && question[5].to_string_view() == "CURVE" &&
        question[6].size() == kKeyBytes) {
      KeyText text{};
      zmq_z85_encode(text.data(), question[6].data<std::uint8_t>(), kKeyBytes);
      key = text.data();
    }
    const bool admitted = !key.empty() && may_connect(question[2].to_string_view(), key,
                                                      question[3].to_string_view());
    const std::string_view id = question.size() > 1 ? question[1].to_string_view() : "";
    const std::array<zmq::const_buffer, 6> reply = {
        zmq::buffer(std::string_view("1.0")),
        zmq::buffer(id),
        zmq::buffer(std::string_view(admitted ? "200" : "400")),
        zmq::buffer(std::string_view()),     // for people
        zmq::buffer(std::string_view(key)),  // sender_key() of its messages
        zmq::buffer(std::string_view()),
    };
    zmq::send_multipart(socket_, reply, zmq::send_flags::dontwait);
    question.clear();
  }
}

}  // namespace paxledger::net
