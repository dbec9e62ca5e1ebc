#include "servers/zeromq/curve/handshake.hpp"

#include <sodium.h>

#include "base/bytes.hpp"
#include "base/invariant.hpp"

namespace paxledger::curve {
namespace {

constexpr std::size_t kLongNonceBytes = 16;
constexpr std::size_t kHelloPaddingBytes = 72;
constexpr std::size_t kHelloZeroBytes = 64;
// A cookie and a vouch each have a long nonce, and a box with two keys.
constexpr std::size_t kTwoKeysBytes = kLongNonceBytes + kTagBytes + 2 * Key::kBytes;
constexpr std::string_view kCurveVersion("\1\0", 2);

// The first bytes of each nonce.
constexpr std::string_view kHelloNonce = "CurveZMQHELLO---";
constexpr std::string_view kWelcomeNonce = "WELCOME-";
constexpr std::string_view kCookieNonce = "COOKIE--";
constexpr std::string_view kInitiateNonce = "CurveZMQINITIATE";
constexpr std::string_view kVouchNonce = "VOUCH---";
constexpr std::string_view kReadyNonce = "CurveZMQREADY---";
constexpr std::string_view kClientNonce = "CurveZMQMESSAGEC";
constexpr std::string_view kServerNonce = "CurveZMQMESSAGES";

// Returns nothing for a public key with which everyone would know the result.
std::optional<Key> shared_key_of(const Key& secret_key, const Key& public_key) {
  Key shared;
  if (crypto_box_beforenm(shared.data(), public_key.data(), secret_key.data()) != 0)
    return std::nullopt;
  return shared;
}

// Returns the rest of the nonce, and then the box.
std::string sealed(std::string_view plain, const Key& key, std::string_view nonce_prefix,
                   std::string_view nonce_rest) {
  const std::string nonce = std::string(nonce_prefix).append(nonce_rest);
  invariant(nonce.size() == crypto_secretbox_NONCEBYTES, "a nonce has 24 bytes");
  std::string box(kTagBytes + plain.size(), '\0');
  crypto_secretbox_easy(unsigned_bytes(box.data()), unsigned_bytes(plain.data()), plain.size(),
                        unsigned_bytes(nonce.data()), key.data());
  return std::string(nonce_rest) + box;
}

// The reverse of sealed().
std::optional<std::string> opened(std::string_view bytes, const std::optional<Key>& key,
                                  std::string_view nonce_prefix) {
  const std::size_t rest_bytes = crypto_secretbox_NONCEBYTES - nonce_prefix.size();
  if (!key || bytes.size() < rest_bytes + kTagBytes) return std::nullopt;
  const std::string nonce = std::string(nonce_prefix).append(bytes.substr(0, rest_bytes));
  const std::string_view box = bytes.substr(rest_bytes);
  std::string plain(box.size() - kTagBytes, '\0');
  if (crypto_secretbox_open_easy(unsigned_bytes(plain.data()), unsigned_bytes(box.data()),
                                 box.size(), unsigned_bytes(nonce.data()), key->data()) != 0) {
    return std::nullopt;
  }
  return plain;
}

struct TwoKeys {
  Key first;
  Key second;
};

std::string sealed_keys(const TwoKeys& keys, const Key& key, std::string_view nonce_prefix,
                        std::string_view nonce_rest) {
  std::string plain;
  plain.reserve(2 * Key::kBytes);
  plain.append(keys.first.view()).append(keys.second.view());
  std::string bytes = sealed(plain, key, nonce_prefix, nonce_rest);
  sodium_memzero(plain.data(), plain.size());
  return bytes;
}

std::optional<TwoKeys> opened_keys(std::string_view bytes, const std::optional<Key>& key,
                                   std::string_view nonce_prefix) {
  std::optional<std::string> plain = opened(bytes, key, nonce_prefix);
  if (!plain || plain->size() != 2 * Key::kBytes) return std::nullopt;
  const std::string_view both = *plain;
  TwoKeys keys{Key(both.substr(0, Key::kBytes)), Key(both.substr(Key::kBytes))};
  sodium_memzero(plain->data(), plain->size());
  return keys;
}

Error refused_handshake(std::string why) {
  return {ErrorCode::unauthorized, std::move(why)};
}

Error invalid_command(const std::string& name) {
  return refused_handshake("the program has sent an invalid " + name + " in the CURVE handshake");
}

bool remove_command_name(std::string_view& command, std::string_view name) {
  const std::string prefix = static_cast<char>(name.size()) + std::string(name);
  if (!command.starts_with(prefix)) return false;
  command.remove_prefix(prefix.size());
  return true;
}

}  // namespace

Secrets Secrets::draw() {
  return {Key::draw(), Key::draw(), Key::draw()};
}

std::string Handshake::next_nonce() {
  const ShortNonce nonce = short_nonce_of(++own_nonce_);
  return {nonce.begin(), nonce.end()};
}

Result<void> Handshake::take(std::string_view command, std::string& out) {
  invariant(!is_complete(), "a complete handshake takes no commands");
  if (remove_command_name(command, "HELLO")) {
    if (step_ == Step::hello) return take_hello(command, out);
    if (!keys_->is_server()) {
      return refused_handshake(
          "the program is a CURVE client, as is the front; name its key in `curve.clients` "
          "instead of `curve.server`");
    }
  } else if (step_ == Step::welcome && remove_command_name(command, "WELCOME")) {
    return take_welcome(command, out);
  } else if (step_ == Step::initiate && remove_command_name(command, "INITIATE")) {
    return take_initiate(command);
  } else if (step_ == Step::ready && remove_command_name(command, "READY")) {
    return take_ready(command);
  }
  return invalid_command("command");
}

// --- the server ---------------------------------------------------------------------------------

Result<void> Handshake::take_hello(std::string_view data, std::string& out) {
  constexpr std::size_t kKeyAt = kCurveVersion.size() + kHelloPaddingBytes;
  constexpr std::size_t kNonceAt = kKeyAt + Key::kBytes;
  constexpr std::size_t kBytes = kNonceAt + kShortNonceBytes + kTagBytes + kHelloZeroBytes;
  if (data.size() != kBytes || !data.starts_with(kCurveVersion)) return invalid_command("HELLO");

  const Key client(data.substr(kKeyAt, Key::kBytes));
  const std::optional<Key> key = shared_key_of(keys_->own.secret_key, client);
  if (!key || !opened(data.substr(kNonceAt), key, kHelloNonce)) {
    return refused_handshake("the program has a wrong key of the front; set its server key to " +
                             keys_->own.public_key.text());
  }
  peer_nonce_ = zmtp::big_endian(data.substr(kNonceAt, kShortNonceBytes));

  const std::string_view nonces = secrets_.nonces.view();
  own_transient_ = KeyPair::of(secrets_.transient).public_key;
  const std::string cookie = sealed_keys({client, secrets_.transient}, secrets_.cookie,
                                         kCookieNonce, nonces.substr(0, kLongNonceBytes));
  secrets_.transient = {};
  const std::string plain = std::string(own_transient_.view()) + cookie;
  zmtp::append_command(out, "WELCOME",
                       sealed(plain, *key, kWelcomeNonce, nonces.substr(kLongNonceBytes)));
  step_ = Step::initiate;
  return {};
}

Result<void> Handshake::take_initiate(std::string_view data) {
  const auto cookie = opened_keys(data.substr(0, kTwoKeysBytes), secrets_.cookie, kCookieNonce);
  if (!cookie) return invalid_command("cookie");
  secrets_.cookie = {};
  const auto& [client, transient] = *cookie;

  const std::string_view box = data.substr(kTwoKeysBytes);
  const std::uint64_t nonce = zmtp::big_endian(box.substr(0, kShortNonceBytes));
  const std::optional<Key> key = shared_key_of(transient, client);
  const std::optional<std::string> plain = opened(box, key, kInitiateNonce);
  if (!key || !plain || plain->size() < Key::kBytes + kTwoKeysBytes || nonce <= peer_nonce_)
    return invalid_command("INITIATE");

  const std::string_view parts = *plain;
  const Key offered(parts.substr(0, Key::kBytes));
  const auto vouch = opened_keys(parts.substr(Key::kBytes, kTwoKeysBytes),
                                 shared_key_of(transient, offered), kVouchNonce);
  if (!vouch || vouch->first != client || vouch->second != keys_->own.public_key) {
    return refused_handshake("the program offers the public key " + offered.text() +
                             ", but does not have its secret key");
  }
  if (!keys_->admit(offered)) {
    return refused_handshake("the program's public key " + offered.text() +
                             " is not in `curve.clients`");
  }
  shared_key_ = *key;
  peer_key_ = offered;
  peer_nonce_ = nonce;
  peer_metadata_ = parts.substr(Key::kBytes + kTwoKeysBytes);
  step_ = Step::complete;
  return {};
}

// --- the client ---------------------------------------------------------------------------------

void Handshake::begin(std::string& out) {
  if (keys_->is_server()) return;
  step_ = Step::welcome;
  peer_key_ = keys_->peers.front();
  own_transient_ = KeyPair::of(secrets_.transient).public_key;
  // Nobody can answer for a server key that gives no shared key.
  shared_key_ = shared_key_of(secrets_.transient, peer_key_).value_or(secrets_.cookie);

  std::string data(kCurveVersion);
  data.append(kHelloPaddingBytes, '\0').append(own_transient_.view());
  data += sealed(std::string(kHelloZeroBytes, '\0'), shared_key_, kHelloNonce, next_nonce());
  zmtp::append_command(out, "HELLO", data);
}

Result<void> Handshake::take_welcome(std::string_view data, std::string& out) {
  const std::optional<std::string> welcome = opened(data, shared_key_, kWelcomeNonce);
  if (!welcome || welcome->size() != Key::kBytes + kTwoKeysBytes) return invalid_command("WELCOME");
  const Key server(std::string_view(*welcome).substr(0, Key::kBytes));
  const std::optional<Key> key = shared_key_of(secrets_.transient, server);
  const std::optional<Key> vouch_key = shared_key_of(keys_->own.secret_key, server);
  if (!key || !vouch_key) return invalid_command("WELCOME");
  secrets_.transient = {};
  shared_key_ = *key;

  std::string plain(keys_->own.public_key.view());
  plain += sealed_keys({own_transient_, peer_key_}, *vouch_key, kVouchNonce,
                       secrets_.nonces.view().substr(0, kLongNonceBytes));
  plain += zmtp::metadata_of(keys_->own_type());
  const std::string cookie = welcome->substr(Key::kBytes);
  zmtp::append_command(out, "INITIATE",
                       cookie + sealed(plain, shared_key_, kInitiateNonce, next_nonce()));
  step_ = Step::ready;
  return {};
}

Result<void> Handshake::take_ready(std::string_view data) {
  std::optional<std::string> metadata = opened(data, shared_key_, kReadyNonce);
  if (!metadata) return invalid_command("READY");
  peer_nonce_ = zmtp::big_endian(data.substr(0, kShortNonceBytes));
  peer_metadata_ = std::move(*metadata);
  step_ = Step::complete;
  return {};
}

std::string Handshake::meaning_of_hang_up() const {
  if (step_ == Step::welcome) {
    return "the program has ended the CURVE handshake; check that it is a CURVE server with the "
           "public key " +
           peer_key_.text() + ", as `curve.server` says";
  }
  if (step_ != Step::ready) return {};
  return "the program has ended the CURVE handshake; check that it admits the front's key " +
         keys_->own.public_key.text() + ", and that `curve.socket` names its socket type";
}

// --- both ---------------------------------------------------------------------------------------

Opener Handshake::opener() const {
  invariant(is_complete(), "messages follow the handshake");
  return {Cipher(shared_key_, keys_->is_server() ? kClientNonce : kServerNonce), peer_nonce_};
}

Sealer Handshake::finish(zmtp::SocketType own_type, std::string& out) {
  invariant(is_complete(), "messages follow the handshake");
  if (keys_->is_server()) {
    zmtp::append_command(
        out, "READY", sealed(zmtp::metadata_of(own_type), shared_key_, kReadyNonce, next_nonce()));
  }
  return {Cipher(shared_key_, keys_->is_server() ? kServerNonce : kClientNonce), own_nonce_};
}

}  // namespace paxledger::curve
