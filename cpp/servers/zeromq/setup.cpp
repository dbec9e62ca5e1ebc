#include "servers/zeromq/setup.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "servers/zeromq/curve/key_files.hpp"

namespace paxledger::zeromq {
namespace {

Result<std::shared_ptr<net::LocalGuard>> open_guard(const FrontOptions& options) {
  const auto needs_guard = [](const auto& entry) { return entry.address.needs_guard(); };
  const bool has_open_pages = options.monitor.http && options.monitor.token.empty();
  if (!has_open_pages && std::ranges::none_of(options.entries, needs_guard)) {
    return std::shared_ptr<net::LocalGuard>();
  }
  return net::LocalGuard::open(options.local_users, net::LocalGuard::Setting::file_or_option);
}

}  // namespace

Result<Setup> Setup::load(FrontOptions options) {
  // A client connects only when it is used, so this only checks the options.
  if (const auto client = client::Client::connect(options.cluster); !client)
    return Error{ErrorCode::configuration, client.error().message};
  ASSIGN_OR_RETURN(guard, open_guard(options));
  Setup setup{.options = std::move(options), .guard = std::move(guard)};
  for (const config::ZeromqEntry& entry : setup.options.entries) {
    Admission& admission = setup.admissions.emplace_back();
    // A key that is checked says more than the user of a process.
    const bool checks_keys = entry.curve && entry.curve->checks_peers();
    if (entry.address.needs_guard() && !checks_keys) admission.guard = setup.guard;
    if (!entry.curve) continue;
    Result<curve::Keys> keys = curve::load(*entry.curve);
    if (!keys) return Error{keys.error().code, entry.label() + ": " + keys.error().message};
    admission.keys = std::make_shared<const curve::Keys>(std::move(*keys));
  }
  return setup;
}

}  // namespace paxledger::zeromq
