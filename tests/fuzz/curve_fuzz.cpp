// CURVE in the ZeroMQ front: the handshake of both sides, and the boxes. All keys are fixed.
//
// An input begins with a byte that chooses the side and the size of the pieces.
#include <sodium.h>

#include "base/invariant.hpp"
#include "fuzz/target.hpp"
#include "servers/zeromq/sockets/session.hpp"

namespace paxledger::fuzz {
namespace {

constexpr zmtp::Limits kCurveLimits{.message_bytes = 1500, .frames = 6, .command_bytes = 400};

curve::Key curve_key_of(char byte) {
  return curve::Key(std::string(curve::Key::kBytes, byte));
}

curve::Secrets curve_secrets_of(bool is_server) {
  return {curve_key_of(is_server ? 's' : 'c'), curve_key_of('k'), curve_key_of('n')};
}

curve::Handshake curve_handshake_of(bool is_server) {
  static const auto server = curve::KeyPair::of(curve_key_of('S'));
  static const auto client = curve::KeyPair::of(curve_key_of('C'));
  const curve::Keys keys = is_server
                               ? curve::Keys{server, {client.public_key}}
                               : curve::Keys{client, {server.public_key}, zmtp::SocketType::router};
  return {std::make_shared<curve::Keys>(keys), curve_secrets_of(is_server)};
}

// A genuine handshake. The commands are whole frames.
struct CurveRecording {
  curve::Handshake client = curve_handshake_of(false);
  curve::Handshake server = curve_handshake_of(true);
  std::string hello;
  std::string welcome;
  std::string initiate;
  std::string ready;
  std::optional<curve::Sealer> client_sealer;
  std::optional<curve::Sealer> server_sealer;
};

std::string_view body_of_frame(std::string_view frame) {
  return frame.substr(zmtp::header_bytes_of(frame.front()));
}

CurveRecording record_curve_handshake() {
  CurveRecording made;
  std::string nothing;
  made.client.begin(made.hello);
  bool is_done = made.server.take(body_of_frame(made.hello), made.welcome).ok() &&
                 made.client.take(body_of_frame(made.welcome), made.initiate).ok() &&
                 made.server.take(body_of_frame(made.initiate), nothing).ok();
  made.server_sealer = made.server.finish(zmtp::SocketType::router, made.ready);
  is_done = is_done && made.client.take(body_of_frame(made.ready), nothing).ok();
  invariant(is_done, "the genuine handshake succeeds");
  made.client_sealer = made.client.finish(zmtp::SocketType::dealer, nothing);
  return made;
}

const CurveRecording& curve_recording() {
  static const CurveRecording recording = record_curve_handshake();
  return recording;
}

std::string curve_greeting() {
  std::string greeting;
  zmtp::append_greeting(greeting, zmtp::Mechanism::curve);
  return greeting;
}

struct CurveReading {
  bool is_ready = false;
  bool has_failed = false;
  std::vector<std::string> frames;

  bool operator==(const CurveReading&) const = default;
};

// Each piece is freed after its use, so AddressSanitizer finds a view that is kept.
CurveReading read_curve(bool is_server, std::string_view stream, std::size_t piece_bytes) {
  zeromq::Output output;
  zeromq::Session session(
      kCurveLimits, std::make_unique<curve::Handshake>(curve_handshake_of(is_server)), output);
  CurveReading reading;
  for (std::size_t at = 0; at < stream.size() && !reading.has_failed; at += piece_bytes) {
    const std::string_view part = stream.substr(at, piece_bytes);
    std::vector<char> piece(part.begin(), part.end());
    for (std::span<char> wire(piece); !reading.has_failed;) {
      const zmtp::Event event = session.next(wire);
      if (event == zmtp::Event::none) break;
      reading.has_failed = event == zmtp::Event::failed;
      if (event == zmtp::Event::ready) session.accept();
      reading.is_ready = reading.is_ready || event == zmtp::Event::ready;
      invariant(reading.is_ready || reading.has_failed, "the handshake comes first");
      if (event != zmtp::Event::message) continue;
      const zmtp::Frames frames = session.decoder().frames();
      reading.frames.insert(reading.frames.end(), frames.begin(), frames.end());
    }
  }
  invariant(!reading.has_failed || !session.refusal().why.empty(), "a refusal has a reason");
  return reading;
}

bool chooses_server(std::string_view input) {
  return input.front() % 2 == 0;
}

std::size_t chosen_piece_bytes(std::string_view input) {
  const std::size_t number = static_cast<std::uint8_t>(input.front()) / 2;
  return 1 + number * number / 16;
}

// --- a stream from the network ------------------------------------------------------------------

std::vector<std::string> genuine_curve_frames() {
  return {"", "short", std::string(300, 'x')};
}

bool fuzz_curve_stream(std::string_view input) {
  if (input.size() < 2) return false;
  const std::string_view stream = input.substr(1);
  const CurveReading whole = read_curve(chooses_server(input), stream, stream.size());
  const CurveReading cut = read_curve(chooses_server(input), stream, chosen_piece_bytes(input));
  invariant(cut == whole, "any pieces give the same events");
  std::vector<std::string> genuine = genuine_curve_frames();
  genuine.resize(std::min(genuine.size(), whole.frames.size()));
  invariant(whole.frames == genuine, "nobody without the keys can add, change or skip a frame");
  return !whole.frames.empty() && !whole.has_failed;
}

Seeds curve_stream_seeds() {
  std::string plain;
  for (const std::string& frame : genuine_curve_frames()) zmtp::append_frame(plain, frame, false);
  CurveRecording recording = curve_recording();
  std::string to_server = "B" + curve_greeting() + recording.hello + recording.initiate;
  recording.client_sealer->seal(plain, 0, plain.size(), to_server);
  std::string to_client = "A" + curve_greeting() + recording.welcome + recording.ready;
  recording.server_sealer->seal(plain, 0, plain.size(), to_client);
  return {to_server, to_client};
}

// --- any content in a valid box: INITIATE for the server, and READY for the client ---------------

struct LastCommand {
  std::string stream_before;
  std::string head;  // its name, and all up to its box
  std::string nonce;
  std::string box;
  curve::Key key;
};

LastCommand last_command_for(bool is_server) {
  const CurveRecording& recording = curve_recording();
  const std::string_view body = body_of_frame(is_server ? recording.initiate : recording.ready);
  const std::size_t box_at = is_server ? 113 : 14;
  LastCommand last{
      .stream_before = curve_greeting() + (is_server ? recording.hello : recording.welcome),
      .head = std::string(body.substr(0, box_at)),
      .nonce = is_server ? "CurveZMQINITIATE" : "CurveZMQREADY---",
      .box = std::string(body.substr(box_at))};
  last.nonce += body.substr(box_at - curve::kShortNonceBytes, curve::kShortNonceBytes);
  const curve::Key server = curve::KeyPair::of(curve_secrets_of(true).transient).public_key;
  const int failure =
      crypto_box_beforenm(last.key.data(), server.data(), curve_secrets_of(false).transient.data());
  invariant(failure == 0, "the fixed keys are valid");
  return last;
}

bool fuzz_curve_forged(std::string_view input) {
  if (input.empty()) return false;
  using curve::unsigned_bytes;
  const LastCommand last = last_command_for(chooses_server(input));
  const std::string_view content = input.substr(1);
  std::string box(curve::kTagBytes + content.size(), '\0');
  crypto_secretbox_easy(unsigned_bytes(box.data()), unsigned_bytes(content.data()), content.size(),
                        unsigned_bytes(last.nonce.data()), last.key.data());
  std::string stream = last.stream_before;
  zmtp::append_frame_header(stream, zmtp::kCommandFlag, last.head.size() + box.size());
  stream += last.head + box;

  const CurveReading reading = read_curve(chooses_server(input), stream, chosen_piece_bytes(input));
  // The same key stream encrypts both, so equal bytes of the boxes have equal content.
  constexpr std::size_t kKeyAndVouchBytes = 128;
  const bool has_vouch = box.substr(curve::kTagBytes, kKeyAndVouchBytes) ==
                         last.box.substr(curve::kTagBytes, kKeyAndVouchBytes);
  invariant(!reading.is_ready || !chooses_server(input) || has_vouch, "a client needs its vouch");
  return reading.is_ready;
}

Seeds curve_forged_seeds() {
  using curve::unsigned_bytes;
  Seeds seeds;
  for (const std::string side : {"A", "B"}) {
    const LastCommand last = last_command_for(chooses_server(side));
    std::string content(last.box.size() - curve::kTagBytes, '\0');
    const int failure = crypto_secretbox_open_easy(
        unsigned_bytes(content.data()), unsigned_bytes(last.box.data()), last.box.size(),
        unsigned_bytes(last.nonce.data()), last.key.data());
    invariant(failure == 0, "the genuine box opens");
    seeds.push_back(side + content);
  }
  return seeds;
}

// --- frames that are sealed and opened in pieces ------------------------------------------------

bool fuzz_curve_boxes(std::string_view input) {
  if (input.size() < 2) return false;
  std::string plain;
  for (std::string_view rest = input.substr(1); !rest.empty();) {
    const std::size_t choice = static_cast<std::uint8_t>(rest.front());
    const std::string_view body = rest.substr(1, choice * choice / 40);
    zmtp::append_frame(plain, body, choice % 2 == 1);
    rest.remove_prefix(1 + body.size());
  }
  const CurveRecording& recording = curve_recording();
  curve::Sealer whole_sealer = *recording.client_sealer;
  std::string whole;
  whole_sealer.seal(plain, 0, plain.size(), whole);

  const std::size_t piece_bytes = chosen_piece_bytes(input);
  curve::Sealer sealer = *recording.client_sealer;
  std::string wire;
  for (std::size_t at = 0; at < plain.size(); at += piece_bytes) {
    sealer.seal(plain, at, std::min(piece_bytes, plain.size() - at), wire);
  }
  invariant(wire == whole, "any pieces give the same boxes");

  curve::Opener opener = recording.server.opener();
  std::string opened;
  for (std::size_t at = 0; at < wire.size(); at += piece_bytes) {
    const std::string_view part = std::string_view(wire).substr(at, piece_bytes);
    std::vector<char> piece(part.begin(), part.end());
    for (std::span<char> rest(piece); !rest.empty();) opened += opener.open(rest);
  }
  invariant(opened == plain, "frames survive their boxes");
  return true;
}

Seeds curve_boxes_seeds() {
  return {"\1\7a\1\14abc", "\x40\xFF" + std::string(1700, 'x'), "\xFF\x60" + std::string(600, 'y')};
}

}  // namespace

Targets curve_targets() {
  return {{"curve_stream", fuzz_curve_stream, curve_stream_seeds, 300},
          {"curve_forged", fuzz_curve_forged, curve_forged_seeds, 300},
          {"curve_boxes", fuzz_curve_boxes, curve_boxes_seeds, 300}};
}

}  // namespace paxledger::fuzz
