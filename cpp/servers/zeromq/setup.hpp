// The settings of a front, with all that they name: key files and users.
#pragma once

#include "servers/zeromq/curve/keys.hpp"
#include "servers/zeromq/front_options.hpp"

namespace paxledger::zeromq {

// Who may connect to an entry.
struct Admission {
  std::shared_ptr<net::LocalGuard> guard;   // null unless the address needs one
  std::shared_ptr<const curve::Keys> keys;  // null without CURVE
};

struct Setup {
  // It reads files and looks names up, so a loop that serves must not call it.
  // Errors: configuration.
  [[nodiscard]] static Result<Setup> load(FrontOptions options);

  FrontOptions options;
  std::vector<Admission> admissions;       // one for each entry
  std::shared_ptr<net::LocalGuard> guard;  // null if no address of the front needs one
};

}  // namespace paxledger::zeromq
