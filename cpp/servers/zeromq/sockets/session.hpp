// The protocol of one connection, without its socket and its clock: the greetings, the handshake of
// NULL or CURVE, and then the events of the peer, decrypted.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>

#include "servers/zeromq/curve/handshake.hpp"
#include "servers/zeromq/report/report.hpp"
#include "servers/zeromq/sockets/output.hpp"
#include "servers/zeromq/zmtp/decoder.hpp"

namespace paxledger::zeromq {

struct Refusal {
  PeerRefusal reason = PeerRefusal::not_zmtp;
  std::string why;  // as for Tally::refuse()
};

class Session {
 public:
  // Writes its part of the handshake to `output`. Without `handshake`, the mechanism is NULL.
  Session(const zmtp::Limits& limits, std::unique_ptr<curve::Handshake> handshake, Output& output);

  // As zmtp::Decoder::next(), but it may change the bytes, and never gives Event::handshake. Call
  // it until it gives Event::none, or Event::failed, after which no call may follow.
  [[nodiscard]] zmtp::Event next(std::span<char>& wire);
  // Ends the handshake. Call it after Event::ready.
  void accept();

  // Precondition: next() has given Event::failed.
  [[nodiscard]] const Refusal& refusal() const { return refusal_; }
  // Returns what it means if the peer hangs up now.
  [[nodiscard]] std::optional<Refusal> refusal_by_peer() const;
  // Returns what to say of a peer that does not continue its handshake.
  [[nodiscard]] std::string advice_for_silence() const;

  [[nodiscard]] const zmtp::Decoder& decoder() const { return decoder_; }
  [[nodiscard]] bool is_encrypted() const { return handshake_ != nullptr; }
  [[nodiscard]] bool is_inside_message() const;
  // As Connection::is_admitted_by().
  [[nodiscard]] bool is_admitted_by(const curve::Keys* keys) const;

 private:
  [[nodiscard]] std::string greeting() const;
  [[nodiscard]] zmtp::Event next_plain(std::span<char>& wire);
  [[nodiscard]] zmtp::Event next_sealed(std::span<char>& wire);
  [[nodiscard]] zmtp::Event continue_handshake();
  [[nodiscard]] Refusal refusal_of_decoder() const;
  [[nodiscard]] std::string fitting_mechanism(const std::string& offered) const;
  zmtp::Event fail(Refusal refusal);

  Output& output_;
  const std::unique_ptr<curve::Handshake> handshake_;
  std::unique_ptr<curve::Opener> opener_;  // set once that handshake is complete
  std::string_view opened_;                // what the decoder has not taken of the opener's result
  zmtp::Decoder decoder_;
  bool has_greeted_ = false;
  Refusal refusal_;
};

}  // namespace paxledger::zeromq
