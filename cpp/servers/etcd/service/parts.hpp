// What the calls of one front share.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/os/task_thread.hpp"
#include "servers/etcd/auth/one_at_a_time.hpp"
#include "servers/etcd/auth/passwords.hpp"
#include "servers/etcd/auth/tokens.hpp"
#include "servers/etcd/service/feed.hpp"
#include "servers/etcd/service/monitor.hpp"
#include "servers/etcd/service/renewals.hpp"

namespace paxledger::etcd {

struct FrontOptions {
  std::string own_key;  // the public key of the client, or empty
  std::string own_url;  // one of the advertised ones, or else where it listens
  // MemberList names these. Without any, the one member has the address that the client has used.
  std::vector<std::string> advertised_urls;
  // The node beside each member, by the member's URL. A front may have none.
  std::map<std::string, std::uint32_t> member_nodes;
  Duration progress_interval = std::chrono::minutes(10);
  // The settings below mean the same as etcd's flags.
  std::size_t operations_max = 128;
  std::size_t request_bytes_max = std::size_t{3} << 19;
  Duration token_ttl = std::chrono::minutes(5);
  unsigned bcrypt_cost = 10;
  bool certificates_name_users = false;
  bool require_auth = false;          // The front serves nobody while authentication is off.
  std::filesystem::path auth_record;  // the file of the AuthRecord, or empty

  std::function<void(const std::string& line)> log;
  // Whether a new front would serve another cluster than this client. It is asked on another
  // thread, while the cluster does not serve.
  std::function<bool(const client::Options& client)> is_replaced;
  // Called when the cluster has been replaced. From then on, this front serves nothing.
  std::function<void()> on_replaced;
};

struct Parts {
  // `on_failure` is passed to the Monitor.
  Parts(Loop& loop, client::Client& client, FrontOptions its_options,
        std::function<void(const Error&)> on_failure)
      : options(std::move(its_options)),
        backend(loop, client, options.own_key, options.require_auth,
                AuthRecord(options.auth_record, options.log)),
        monitor(backend, std::move(on_failure)) {}

  FrontOptions options;
  Backend backend;
  Monitor monitor;
  Feed feed{backend};
  Renewals renewals{backend};
  Tokens tokens{backend.options().secret_key, options.token_ttl};
  Passwords passwords{backend.loop(), options.bcrypt_cost};
  OneAtATime account_changes{backend.loop()};
  os::TaskThread snapshot_thread{{.name = "snapshots"}};
  std::size_t snapshots = 0;  // snapshots under way
};

}  // namespace paxledger::etcd
