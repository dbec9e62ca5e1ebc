#include "disk/storage/directory.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/bytes.hpp"
#include "base/try.hpp"
#include "disk/storage/disk/atomic_write.hpp"
#include "disk/storage/disk/crc32c.hpp"
#include "disk/storage/recovery/quarantine.hpp"
#include "disk/storage/stored_formats.hpp"

namespace paxledger::storage {

namespace {

constexpr std::uint64_t kIdentityBytesMax = 65'536;
constexpr std::string_view kTitle = "paxledger-data-directory ";

std::string hex_of(std::uint64_t value, int digits) {
  std::string text(static_cast<std::size_t>(digits), '0');
  for (auto digit = text.rbegin(); digit != text.rend(); ++digit, value >>= 4) {
    *digit = "0123456789abcdef"[value & 0xF];
  }
  return text;
}

template <class Integer>
bool parse(std::string_view text, Integer& value, int base) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  return error == std::errc{} && end == text.data() + text.size() && !text.empty();
}

// Escapes control characters and backslashes.
std::string escaped(std::string_view name) {
  std::string out;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x20 || byte == 0x7F || c == '\\') {
      out += "\\x" + hex_of(byte, 2);
    } else {
      out += c;
    }
  }
  return out;
}

bool unescape(std::string_view text, std::string& name) {
  name.clear();
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\\') {
      name += text[i];
      continue;
    }
    unsigned byte = 0;
    if (text.substr(i, 2) != "\\x" || !parse(text.substr(i + 2, 2), byte, 16)) return false;
    name += static_cast<char>(byte);
    i += 3;
  }
  return true;
}

std::string_view word_of(Identity::State state) {
  return state == Identity::State::ready ? "ready" : "initialising";
}

// Removes "KEY value LF" from the start of `text`.
bool take_line(std::string_view& text, std::string_view key, std::string_view& value) {
  const std::size_t end = text.find('\n');
  if (end == std::string_view::npos || text.substr(0, key.size()) != key) return false;
  value = text.substr(key.size(), end - key.size());
  text.remove_prefix(end + 1);
  return true;
}

Error refusal(std::string message) {
  return {ErrorCode::configuration, std::move(message)};
}

std::string described(const Identity& identity) {
  return "node " + std::to_string(identity.node.value()) + " of cluster '" + identity.cluster_name +
         "'";
}

std::string list_of(const std::vector<NodeId>& nodes) {
  std::string text;
  for (const NodeId node : nodes) text += (text.empty() ? "" : " ") + std::to_string(node.value());
  return text;
}

bool parse(std::string_view text, std::vector<NodeId>& nodes) {
  if (text.empty()) return true;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(' ', begin), text.size());
    std::uint32_t node = 0;
    if (!parse(text.substr(begin, end - begin), node, 10)) return false;
    nodes.emplace_back(node);
    begin = end + 1;
  }
  return true;
}

// Whether a subdirectory is not empty.
Result<bool> has_content(Disk& disk, const DirectoryPaths& paths) {
  for (const std::string& part :
       {paths.log(), paths.blocks(), paths.snapshots(), paths.quarantine()}) {
    ASSIGN_OR_RETURN(there, disk.exists(part));
    if (!there) continue;
    ASSIGN_OR_RETURN(names, disk.list(part));
    if (!names.empty()) return true;
  }
  return false;
}

Result<void> write_identity(Disk& disk, const DirectoryPaths& paths, const Identity& identity) {
  return write_atomically(disk, paths.identity(), encode_identity(identity));
}

}  // namespace

std::string encode_identity(const Identity& identity) {
  std::string text(kTitle);
  text += std::to_string(directory_format_of(identity.version)) + "\n";
  text += "cluster-id " + hex_of(identity.cluster.value(), 16) + "\n";
  text += "cluster-name " + escaped(identity.cluster_name) + "\n";
  text += "node " + std::to_string(identity.node.value()) + "\n";
  text += "incarnation " + hex_of(identity.incarnation.value(), 16) + "\n";
  text += "founders " + list_of(identity.founders) + "\n";
  text += "state " + std::string(word_of(identity.state)) + "\n";
  return text + "crc32c " + hex_of(crc32c(text), 8) + "\n";
}

Result<Identity> decode_identity(std::string_view data) {
  const Error damaged{ErrorCode::damaged, "the identity file is damaged"};
  constexpr std::size_t kCrcLineBytes = 16;
  if (data.size() < kCrcLineBytes) return damaged;
  std::string_view text = data.substr(0, data.size() - kCrcLineBytes);
  // Compare text, so that there is one valid encoding.
  if (data.substr(text.size()) != "crc32c " + hex_of(crc32c(text), 8) + "\n") return damaged;

  std::string_view version;
  std::string_view cluster;
  std::string_view name;
  std::string_view node;
  std::string_view incarnation;
  std::string_view founders;
  std::string_view state;
  unsigned version_number = 0;
  if (!take_line(text, kTitle, version) || !parse(version, version_number, 10)) return damaged;
  const unsigned first = directory_format_of(kFirstVersion);
  const unsigned last = directory_format_of(kDirectoryVersionMax);
  if (version_number < first || version_number > last) {
    return other_format("the directory", version_number, version_number < first ? first : last);
  }
  Identity identity;
  identity.version = kFirstVersion.plus(version_number - first);
  std::uint64_t cluster_id = 0;
  std::uint32_t node_id = 0;
  std::uint64_t drawn = 0;
  if (!take_line(text, "cluster-id ", cluster) || !parse(cluster, cluster_id, 16) ||
      !take_line(text, "cluster-name ", name) || !unescape(name, identity.cluster_name) ||
      !take_line(text, "node ", node) || !parse(node, node_id, 10) ||
      !take_line(text, "incarnation ", incarnation) || !parse(incarnation, drawn, 16) ||
      !take_line(text, "founders ", founders) || !parse(founders, identity.founders) ||
      !take_line(text, "state ", state) || !text.empty()) {
    return damaged;
  }
  identity.cluster = ClusterId(cluster_id);
  identity.node = NodeId(node_id);
  identity.incarnation = Incarnation(drawn);
  for (const auto known : {Identity::State::initialising, Identity::State::ready}) {
    if (state != word_of(known)) continue;
    identity.state = known;
    return identity;
  }
  return damaged;
}

Result<DataDirectory> DataDirectory::open(Disk& disk, const std::string& root,
                                          const Identity& wanted, OpenMode mode) {
  DataDirectory directory;
  directory.paths_.root = root;
  RETURN_IF_ERROR(disk.make_directories(root));
  ASSIGN_OR_RETURN(lock, disk.lock(directory.paths_.lock()));
  directory.lock_ = std::move(lock);
  RETURN_IF_ERROR(directory.adopt(disk, wanted, mode));
  return directory;
}

Result<DataDirectory> DataDirectory::inspect(Disk& disk, const std::string& root) {
  DataDirectory directory;
  directory.paths_.root = root;
  ASSIGN_OR_RETURN(there, disk.exists(directory.paths_.identity()));
  if (!there) return refusal(root + " is not a data directory: it has no file `identity`");
  ASSIGN_OR_RETURN(lock, disk.lock_to_read(directory.paths_.lock()));
  directory.lock_ = std::move(lock);
  ASSIGN_OR_RETURN(data, read_file(disk, directory.paths_.identity(), kIdentityBytesMax));
  auto identity = decode_identity(data);
  if (!identity) {
    return Error{identity.error().code,
                 directory.paths_.identity() + ": " + identity.error().message};
  }
  directory.identity_ = std::move(*identity);
  return directory;
}

std::string never_started_text(NodeId node, std::string_view cluster_name) {
  return "node " + std::to_string(node.value()) + " of cluster " + std::string(cluster_name) +
         " has never started\n";
}

Result<void> DataDirectory::adopt(Disk& disk, const Identity& wanted, OpenMode mode) {
  const std::string path = paths_.identity();
  ASSIGN_OR_RETURN(there, disk.exists(path));
  // Without an identity, files of another format would be taken for damaged ones.
  if (!there) {
    RETURN_IF_ERROR(check_stored_formats(disk, paths_.root));
    return adopt_without_identity(disk, wanted, mode);
  }

  ASSIGN_OR_RETURN(data, read_file(disk, path, kIdentityBytesMax));
  const auto found = decode_identity(data);
  if (!found) {
    if (found.error().code != ErrorCode::damaged) {
      return Error{found.error().code, path + ": " + found.error().message};
    }
    RETURN_IF_ERROR(check_stored_formats(disk, paths_.root));
    RETURN_IF_ERROR(quarantine_identity(disk));
    return adopt_without_identity(disk, wanted, mode);
  }
  if (found->cluster != wanted.cluster || found->cluster_name != wanted.cluster_name ||
      found->node != wanted.node) {
    return refusal("the data directory " + paths_.root + " belongs to " + described(*found) +
                   ", not to " + described(wanted));
  }
  if (found->state != Identity::State::ready) {
    notices_.push_back({Notice::Level::info, "the initialization of " + paths_.root +
                                                 " was interrupted, and is repeated"});
    return create(disk, *found);
  }
  if (mode == OpenMode::initialise) {
    return refusal("the data directory " + paths_.root + " of " + described(wanted) +
                   " is not empty: a new cluster needs an empty one");
  }
  identity_ = *found;
  // The process before may have ended between renaming the identity and syncing that.
  RETURN_IF_ERROR(disk.sync_directory(paths_.root));
  return remove_never_started(disk);  // only a copy of another directory can have brought it
}

Result<void> DataDirectory::adopt_without_identity(Disk& disk, Identity wanted, OpenMode mode) {
  ASSIGN_OR_RETURN(content, has_content(disk, paths_));
  ASSIGN_OR_RETURN(is_marked, has_never_started(disk, wanted));
  if (mode == OpenMode::initialise || (is_marked && !content)) {
    if (content) {
      return refusal("the data directory " + paths_.root +
                     " is not empty, but its file `identity` is missing: a new cluster needs an "
                     "empty one");
    }
    wanted.incarnation = kFirstIncarnation;
  } else {
    wanted.founders.clear();
    notices_.push_back({Notice::Level::warning,
                        "the data directory " + paths_.root +
                            (content ? " has no identity" : " is empty") +
                            ": this node fetches what it lacks from the others, and votes once the "
                            "leader has made it a voter. The nodes of a new cluster start with "
                            "--initialise"});
  }
  return create(disk, wanted);
}

Result<void> DataDirectory::quarantine_identity(Disk& disk) {
  RETURN_IF_ERROR(disk.make_directories(paths_.quarantine()));
  ASSIGN_OR_RETURN(moved, move_to_quarantine(disk, paths_.root, "identity", paths_.quarantine()));
  notices_.push_back({Notice::Level::warning, "the damaged identity file was moved to " + moved});
  return disk.sync_directory(paths_.quarantine());
}

Result<void> DataDirectory::create(Disk& disk, const Identity& identity) {
  for (const std::string& part :
       {paths_.log(), paths_.blocks(), paths_.snapshots(), paths_.quarantine()}) {
    RETURN_IF_ERROR(disk.make_directories(part));
  }
  RETURN_IF_ERROR(remove_never_started(disk));
  identity_ = identity;
  identity_.state = Identity::State::initialising;
  RETURN_IF_ERROR(write_identity(disk, paths_, identity_));
  return disk.sync_directory(parent_of(paths_.root));
}

Result<void> DataDirectory::renew(Disk& disk, Incarnation fresh) {
  identity_.incarnation = fresh;
  identity_.founders.clear();
  return create(disk, Identity(identity_));
}

Result<bool> DataDirectory::has_never_started(Disk& disk, const Identity& wanted) const {
  ASSIGN_OR_RETURN(there, disk.exists(paths_.never_started()));
  if (!there) return false;
  const std::string expected = never_started_text(wanted.node, wanted.cluster_name);
  ASSIGN_OR_RETURN(text, read_file(disk, paths_.never_started(), expected.size()));
  return text == expected;
}

// Makes the removal durable before there is an identity, after which the node may vote.
Result<void> DataDirectory::remove_never_started(Disk& disk) {
  ASSIGN_OR_RETURN(there, disk.exists(paths_.never_started()));
  if (!there) return {};
  RETURN_IF_ERROR(disk.remove(paths_.never_started()));
  return disk.sync_directory(parent_of(paths_.root));
}

Result<void> DataDirectory::raise_version(Disk& disk, Version version) {
  Identity raised = identity_;
  raised.version = std::max(raised.version, version);
  RETURN_IF_ERROR(write_identity(disk, paths_, raised));
  identity_.version = raised.version;
  return {};
}

Result<void> DataDirectory::mark_ready(Disk& disk) {
  identity_.state = Identity::State::ready;
  return write_identity(disk, paths_, identity_);
}

}  // namespace paxledger::storage
