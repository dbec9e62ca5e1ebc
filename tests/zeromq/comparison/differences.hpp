// The inputs on which the front's parser and libzmq may differ, each with its reason.
//
// This file finds them by walking the frames itself. So a mistake of the parser cannot excuse
// itself.
#pragma once

#include <array>
#include <optional>
#include <string_view>

#include "servers/zeromq/zmtp/protocol.hpp"

namespace paxledger::zmtp::comparison {

inline constexpr std::string_view kOldVersion =
    "ZMTP 1 or 2: libzmq still speaks them, and takes any other protocol for ZMTP 1";
inline constexpr std::string_view kReadyAsMessage =
    "READY with the flags of a message: RFC 37 demands a command, and libzmq does not look";
inline constexpr std::string_view kUnclearType =
    "not exactly one Socket-Type: the front needs it to answer, and libzmq lets the peer in";
inline constexpr std::string_view kCutProperty =
    "READY ends before the value of a property: it is malformed, and libzmq overlooks that";
inline constexpr std::string_view kMalformedCommand =
    "a malformed command: the front closes, since the stream is damaged, and libzmq ignores it";
inline constexpr std::string_view kLateError =
    "ERROR after the handshake: RFC 37 calls it fatal, and libzmq ignores it";
inline constexpr std::string_view kStraySubscription =
    "SUBSCRIBE or CANCEL from a sender: the front ignores it, and libzmq makes it a message";
inline constexpr std::string_view kFramesOfSubscriber =
    "several frames from a subscriber: the front looks at the first, and libzmq at each";
inline constexpr std::string_view kTooLarge =
    "a message above the limit: the front skips it, and libzmq has no limit for all frames";

inline constexpr std::array kReasons = {kOldVersion,        kReadyAsMessage,     kUnclearType,
                                        kCutProperty,       kMalformedCommand,   kLateError,
                                        kStraySubscription, kFramesOfSubscriber, kTooLarge};

struct Difference {
  std::size_t offset = 0;  // Before it, both must agree.
  std::string_view reason;
};

// Returns the first place in a stream at which they may differ.
[[nodiscard]] std::optional<Difference> find_difference(std::string_view stream,
                                                        SocketType own_type);
// Returns whether libzmq answers this stream's greeting as one of ZMTP 3.
[[nodiscard]] bool greets_with_version_3(std::string_view stream);

}  // namespace paxledger::zmtp::comparison
