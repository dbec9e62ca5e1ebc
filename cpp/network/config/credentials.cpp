#include "network/config/credentials.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include "base/os/input_file.hpp"
#include "base/os/replace_file.hpp"
#include "base/os/text_file.hpp"
#include "base/try.hpp"
#include "core/kv/user.hpp"
#include "network/config/pasted_marks.hpp"
#include "network/config/yaml_documents.hpp"
#include "network/net/key_file.hpp"

namespace paxledger::config {
namespace {

// Returns what a user has added to the file, such as the entries of a ZeroMQ front, as YAML.
Result<std::string> added_settings(const std::filesystem::path& file) {
  ASSIGN_OR_RETURN(bytes, os::read_whole_file(file));
  try {
    YAML::Node settings = load_yaml_documents(os::decode_text(bytes)).at(0);
    for (const char* key : {"secret", "cluster", "nodes_version", "nodes"}) settings.remove(key);
    settings.SetStyle(YAML::EmitterStyle::Block);
    if (settings.size() == 0) return std::string();
    YAML::Emitter out;
    // The parser takes such a mark only as an escape.
    if (find_pasted_mark(YAML::Dump(settings))) out.SetOutputCharset(YAML::EscapeNonAscii);
    out << settings;
    return std::string(out.c_str()) + "\n";
  } catch (const std::exception&) {
    return Error{ErrorCode::io, file.string() + " has changed while it was read"};
  }
}

// An administrator may rewrite the file of a service, which must still be able to read it.
Result<void> replace_for_same_owner(const std::filesystem::path& file, std::string_view text) {
  struct stat old {};
  const bool is_known = ::stat(file.c_str(), &old) == 0;
  RETURN_IF_ERROR(os::replace_file(file, text, {.is_private = true}));
  // The mode may let the group read, so it needs the old group.
  const bool has_owner = is_known && ::chown(file.c_str(), old.st_uid, old.st_gid) == 0;
  if (has_owner) ::chmod(file.c_str(), old.st_mode & (S_IRWXU | S_IRGRP));
  return {};
}

}  // namespace

std::string user_key_of(const Configuration& credentials) {
  const auto keys = net::key_pair_of(credentials.secret_key);
  return keys ? std::string(kv::kUserPrefix) + keys->public_key : std::string();
}

Result<void> move_credentials(const Configuration& credentials, const Configuration& cluster) {
  // The user may have put the nearest node first.
  Configuration ordered = cluster;
  ordered.written_order = credentials.written_order;
  std::vector<NodeEntry> nodes;
  for (const std::size_t index : ordered.order_of_nodes()) nodes.push_back(cluster.nodes[index]);
  ordered.nodes = std::move(nodes);
  ASSIGN_OR_RETURN(added, added_settings(credentials.file));
  const std::string text =
      "# The secret key of a user: nobody else may read this file.\nsecret: \"" +
      credentials.secret_key + "\"\n" + ordered.nodes_text() + added;
  RETURN_IF_ERROR(parse_configuration(text, credentials.file));
  return replace_for_same_owner(credentials.file, text);
}

}  // namespace paxledger::config
