#include "tools/console/console.hpp"

#include <utility>

#include "base/try.hpp"
#include "client/membership/client_options.hpp"

namespace paxledger::console {

Result<std::unique_ptr<Console>> Console::open(const config::Configuration& configuration,
                                               const undo::Options& into_etcd) {
  ASSIGN_OR_RETURN(options, membership::client_options(configuration));
  ASSIGN_OR_RETURN(db, client::Client::connect(std::move(options)));
  // A wrong setting must show now, and not during an incident.
  if (into_etcd.is_on) {
    RETURN_IF_ERROR(undo::Destination::open({db.get(), configuration, into_etcd}, ""));
  }
  return std::unique_ptr<Console>(new Console(configuration, std::move(db), into_etcd));
}

Console::Console(const config::Configuration& configuration, std::unique_ptr<client::Client> db,
                 const undo::Options& into_etcd)
    : configuration_(configuration),
      db_(std::move(db)),
      watcher_(configuration, *db_, events_),
      commands_(configuration, *db_, watcher_, into_etcd) {}

Console::~Console() {
  Console::close();
}

void Console::close() {
  events_.close();
  commands_.end();
  db_->begin_close();
}

std::optional<std::string> Console::refusal_without_token(const Json& command) {
  if (!configuration_.has_keys() || !Commands::touches_values(command, granted(Rights::all))) {
    return std::nullopt;
  }
  return "this cluster is secured, so values and changes need the link with the token that "
         "`paxledger console` prints";
}

std::shared_ptr<EventLog::Reader> Console::read_events(Rights rights) {
  Json nodes = Json::array();
  for (const NodeId node : configuration_.node_ids()) nodes.push_back(node.value());
  Json sites = Json::array();
  for (const config::Site& site : configuration_.sites) {
    Json members = Json::array();
    for (const NodeId node : site.nodes) members.push_back(node.value());
    sites.push_back({{"name", site.name}, {"nodes", std::move(members)}});
  }
  return events_.read({{"type", "cluster"},
                       {"name", configuration_.cluster},
                       {"nodes", std::move(nodes)},
                       {"sites", std::move(sites)},
                       {"read_only", granted(rights) != Rights::all},
                       {"can_undo", granted(rights) >= Rights::undo}});
}

}  // namespace paxledger::console
