// Reads the certificates that pyzmq's zmq.auth and CZMQ's zcert write:
//
//   curve
//       public-key = "40 characters of Z85"
//       secret-key = "40 characters of Z85"       only in NAME.key_secret
//
// All other lines are skipped. No error shows anything of a file's content.
#pragma once

#include "base/result.hpp"
#include "network/config/zeromq_settings.hpp"
#include "servers/zeromq/curve/keys.hpp"

namespace paxledger::curve {

// Of a folder, it reads the files NAME.key. Errors: configuration, with the setting, the file and
// the cause.
[[nodiscard]] Result<Keys> load(const config::ZeromqCurve& files);

}  // namespace paxledger::curve
