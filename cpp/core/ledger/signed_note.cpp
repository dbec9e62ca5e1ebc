#include "core/ledger/signed_note.hpp"

#include <sodium.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <set>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "base/utf8.hpp"
#include "core/ledger/merkle.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::ledger {
namespace {

constexpr std::size_t kNoteBytesMax = 131'072;   // room for 16 post-quantum signatures
constexpr std::size_t kSignatureLinesMax = 256;  // limits the signatures to verify
constexpr std::size_t kKeysFileBytesMax = 16'384;
constexpr std::size_t kKeyIdBytes = 4;

const unsigned char* input(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

unsigned char* output(std::string& bytes) {
  return reinterpret_cast<unsigned char*>(bytes.data());
}

std::string to_base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4, '\0');
  sodium_bin2base64(text.data(), text.size() + 1, input(bytes), bytes.size(),
                    sodium_base64_VARIANT_ORIGINAL);
  return text;
}

// Returns `size` bytes for any text. The parsers below encode what they read again, and compare.
std::string from_base64(std::string_view text, std::size_t size) {
  std::string bytes(size, '\0');
  sodium_base642bin(output(bytes), size, text.data(), text.size(), nullptr, nullptr, nullptr,
                    sodium_base64_VARIANT_ORIGINAL);
  return bytes;
}

template <class Id>
Id parse_id(std::string_view text, int base = 10) {
  typename Id::rep number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number, base);
  return Id(number);
}

std::string origin_line(ClusterId cluster) {
  std::string bytes;
  append_le(bytes, cluster.value());
  std::reverse(bytes.begin(), bytes.end());
  return "paxledger/" + to_hex(bytes) + "\n";
}

ClusterId take_origin(std::string_view& text) {
  take_until(text, '/');
  return parse_id<ClusterId>(take_until(text, '\n'), 16);
}

std::string signed_text(const Checkpoint& checkpoint) {
  return origin_line(checkpoint.cluster) + std::to_string(checkpoint.height.value()) + "\n" +
         to_base64(checkpoint.chain.view()) + "\nstate " + to_base64(checkpoint.state.view()) +
         "\n";
}

std::string key_name(NodeId node) {
  return "node-" + std::to_string(node.value());
}

std::string key_id(NodeId node, std::string_view public_key) {
  return std::string(sha256({key_name(node), "\n\x01", public_key}).view().substr(0, kKeyIdBytes));
}

std::string signature_line(const Signature& signature) {
  return "— " + key_name(signature.node) + " " +
         to_base64(key_id(signature.node, signature.public_key) + signature.bytes);
}

// Not empty, UTF-8, and without "+", ASCII control characters and the spaces of Unicode.
bool is_key_name(std::string_view name) {
  static constexpr std::array kWideSpaces{"\u0085", "\u00a0", "\u1680", "\u2000", "\u2001",
                                          "\u2002", "\u2003", "\u2004", "\u2005", "\u2006",
                                          "\u2007", "\u2008", "\u2009", "\u200a", "\u2028",
                                          "\u2029", "\u202f", "\u205f", "\u3000"};
  const auto is_forbidden = [](unsigned char byte) { return byte <= ' ' || byte == '+'; };
  const auto occurs = [name](const char* space) { return name.find(space) != name.npos; };
  return !name.empty() && utf8_length(name) == name.size() &&
         std::ranges::none_of(name, is_forbidden) && std::ranges::none_of(kWideSpaces, occurs);
}

// Whether a line is a signature, by any key and of any algorithm.
bool is_signature_line(std::string_view line) {
  if (take_until(line, ' ') != "—" || !is_key_name(take_until(line, ' '))) return false;
  const std::size_t size = line.substr(0, line.find('=')).size() * 3 / 4;
  return size > kKeyIdBytes && line == to_base64(from_base64(line, size));
}

// The node of a line that has the form of signature_line().
std::optional<NodeId> signing_node(std::string_view line) {
  std::string_view fields = line;
  take_until(fields, '-');
  const auto node = parse_id<NodeId>(take_until(fields, ' '));
  const std::string signature = to_base64(from_base64(fields, kKeyIdBytes + kSignatureBytes));
  return line == "— " + key_name(node) + " " + signature ? std::optional(node) : std::nullopt;
}

// Ed25519 draws no random numbers, so it works without sodium_init().
struct KeyPair {
  explicit KeyPair(const Digest& seed) {
    crypto_sign_seed_keypair(output(public_key), output(secret_key), seed.bytes.data());
  }
  std::string public_key = std::string(kPublicKeyBytes, '\0');
  std::string secret_key = std::string(crypto_sign_SECRETKEYBYTES, '\0');
};

Signature signature_of(std::string_view text, NodeId node, const Digest& secret) {
  const KeyPair keys(secret);
  std::string bytes(kSignatureBytes, '\0');
  crypto_sign_detached(output(bytes), nullptr, input(text), text.size(), input(keys.secret_key));
  return {node, keys.public_key, std::move(bytes)};
}

bool is_signed(std::string_view text, const Signature& signature) {
  const auto& [node, public_key, bytes] = signature;
  return public_key.size() == kPublicKeyBytes && bytes.size() == kSignatureBytes &&
         crypto_sign_verify_detached(input(bytes), input(text), text.size(), input(public_key)) ==
             0;
}

Error unverified(std::string message) {
  return {ErrorCode::unverified, std::move(message)};
}

}  // namespace

std::string public_key_of(const Digest& secret) {
  return KeyPair(secret).public_key;
}

Signature sign(const Checkpoint& checkpoint, NodeId node, const Digest& secret) {
  return signature_of(signed_text(checkpoint), node, secret);
}

bool is_signed(const Checkpoint& checkpoint, const Signature& signature) {
  return is_signed(signed_text(checkpoint), signature);
}

std::string verifier_key(NodeId node, std::string_view public_key) {
  return key_name(node) + "+" + to_hex(key_id(node, public_key)) + "+" +
         to_base64("\x01" + std::string(public_key));
}

std::string to_text(const ClusterKeys& keys) {
  std::string text = origin_line(keys.cluster);
  for (const auto& [node, key] : keys.keys) text += verifier_key(node, key) + "\n";
  return text;
}

Result<ClusterKeys> parse_cluster_keys(std::string_view text) {
  std::string_view rest = text;
  ClusterKeys keys{take_origin(rest), {}};
  if (!text.starts_with(origin_line(keys.cluster)) || rest.empty() ||
      text.size() > kKeysFileBytesMax) {
    return Error{ErrorCode::configuration,
                 "invalid keys: expected the output of `paxledger member keys`"};
  }
  std::set<std::string> seen;
  while (!rest.empty()) {
    const std::string_view line = take_until(rest, '\n');
    std::string_view fields = line;
    take_until(fields, '-');
    const auto node = parse_id<NodeId>(take_until(fields, '+'));
    take_until(fields, '+');
    const std::string key = from_base64(fields, 1 + kPublicKeyBytes).substr(1);
    if (line != verifier_key(node, key) || !seen.insert(key).second ||
        !keys.keys.emplace(node, key).second) {
      return Error{ErrorCode::configuration, "invalid or repeated key: " + printable(line)};
    }
  }
  return keys;
}

std::string to_note(const SignedCheckpoint& record) {
  std::string note = signed_text(record.checkpoint) + "\n";
  for (const Signature& signature : record.signatures) note += signature_line(signature) + "\n";
  return note;
}

Result<Checkpoint> parse_note(std::string_view note) {
  if (note.size() > kNoteBytesMax) return unverified("the checkpoint is too large");
  std::string_view rest = note;
  const auto take_digest = [&rest] {
    return Digest::from(from_base64(take_until(rest, '\n'), sizeof(Digest)));
  };
  Checkpoint checkpoint{take_origin(rest), parse_id<Height>(take_until(rest, '\n')), take_digest()};
  take_until(rest, ' ');
  checkpoint.state = take_digest();
  if (!note.starts_with(signed_text(checkpoint) + "\n") || !note.ends_with('\n')) {
    return unverified("malformed checkpoint");
  }
  rest.remove_prefix(1);
  if (std::cmp_greater(std::ranges::count(rest, '\n'), kSignatureLinesMax)) {
    return unverified("the checkpoint has too many signatures");
  }
  while (!rest.empty()) {
    if (!is_signature_line(take_until(rest, '\n'))) return unverified("malformed signature line");
  }
  return checkpoint;
}

std::size_t count_node_signatures(std::string_view note) {
  std::size_t count = 0;
  while (!note.empty()) {
    if (signing_node(take_until(note, '\n'))) ++count;
  }
  return count;
}

std::string answer_text(ClusterId cluster, const Digest& digest) {
  return origin_line(cluster) + "answer " + to_base64(digest.view()) + "\n";
}

std::string sign_text(const std::string& text, NodeId node, const Digest& secret) {
  return text + "\n" + signature_line(signature_of(text, node, secret)) + "\n";
}

std::string_view text_of_note(std::string_view note) {
  const std::size_t gap = note.find("\n\n");
  return gap == note.npos ? note : note.substr(0, gap + 1);
}

std::vector<NodeId> signers_of(std::string_view note, const ClusterKeys& keys, std::size_t enough) {
  const std::string_view text = text_of_note(note);
  std::string_view lines = note.substr(std::min(text.size() + 1, note.size()));
  if (!note.ends_with('\n') ||
      std::cmp_greater(std::ranges::count(lines, '\n'), kSignatureLinesMax))
    return {};
  std::set<NodeId> signers;
  while (!lines.empty() && signers.size() < enough) {
    const std::string_view line = take_until(lines, '\n');
    if (!is_signature_line(line)) return {};
    const auto node = signing_node(line);
    const auto key = node ? keys.keys.find(*node) : keys.keys.end();
    if (key == keys.keys.end()) continue;
    const std::string_view encoded = line.substr(line.rfind(' ') + 1);
    const Signature signature{
        key->first, key->second,
        from_base64(encoded, kKeyIdBytes + kSignatureBytes).substr(kKeyIdBytes)};
    if (line == signature_line(signature) && is_signed(text, signature)) signers.insert(*node);
  }
  return {signers.begin(), signers.end()};
}

Result<Checkpoint> verify_note(std::string_view note, const ClusterKeys& keys) {
  ASSIGN_OR_RETURN(checkpoint, parse_note(note));
  if (checkpoint.cluster != keys.cluster) {
    return unverified("the checkpoint belongs to another cluster than the keys");
  }
  const std::size_t needed = keys.keys.size() / 2 + 1;
  const std::vector<NodeId> signers = signers_of(note, keys, needed);
  if (signers.size() == needed) return checkpoint;
  return unverified("checkpoint " + std::to_string(checkpoint.height.value()) + " is signed by " +
                    std::to_string(signers.size()) + " of the " + std::to_string(keys.keys.size()) +
                    " known keys, expected at least " + std::to_string(needed));
}

Result<void> verify_extends(const Checkpoint& older, const Checkpoint& newer,
                            std::string_view consistency) {
  ByteReader in(consistency);
  MerkleProof proof;
  while (!in.empty()) proof.push_back(in.digest());
  const bool may_follow =
      older.cluster == newer.cluster && (older.height < newer.height || older == newer);
  if (may_follow && !in.failed() &&
      verify_consistency(older.height.value(), older.chain, newer.height.value(), newer.chain,
                         proof)) {
    return {};
  }
  return unverified("checkpoint " + std::to_string(newer.height.value()) +
                    " does not continue the history of checkpoint " +
                    std::to_string(older.height.value()));
}

}  // namespace paxledger::ledger
