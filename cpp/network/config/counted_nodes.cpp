#include "network/config/counted_nodes.hpp"

#include <dirent.h>
#include <netinet/in.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <random>

#include "base/os/descriptor.hpp"
#include "base/os/input_file.hpp"
#include "base/os/replace_file.hpp"
#include "base/os/sync.hpp"
#include "base/try.hpp"
#include "network/config/yaml_section.hpp"

namespace paxledger::config {
namespace {

constexpr std::size_t kPortsPerKind = 10;
constexpr std::size_t kPortsPerCluster = 3 * kPortsPerKind;
constexpr std::size_t kFirstBasePort = 11'000;
constexpr std::size_t kBasePorts = 300;

bool can_bind_loopback(std::size_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  const os::Descriptor probe(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!probe.is_open()) return false;
  return ::bind(probe.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
}

// The search begins at a random place, so that it seldom takes the ports of a stopped cluster.
Result<std::size_t> draw_base_port() {
  const std::size_t start = std::random_device()();
  for (std::size_t step = 0; step < kBasePorts; ++step) {
    const std::size_t base = kFirstBasePort + (start + step) % kBasePorts * kPortsPerCluster;
    std::size_t free = 0;
    while (free < kPortsPerCluster && can_bind_loopback(base + free)) ++free;
    if (free == kPortsPerCluster) return base;
  }
  return Error{
      ErrorCode::io,
      "found no 30 free ports in a row from 11000 to 19999; list the nodes with their addresses"};
}

// `name` is a value in YAML.
Result<void> write_choices(const std::filesystem::path& file, const std::string& name,
                           std::size_t base_port) {
  return os::replace_file(
      file,
      "# Paxledger chose these for `nodes: N`. Change the port only while all nodes are stopped.\n"
      "cluster: " +
          name + "\nbase_port: " + std::to_string(base_port) + "\n");
}

Result<void> draw_choices(const std::filesystem::path& file, const std::string& recorded) {
  RETURN_IF_ERROR(os::make_folder_durably(file.parent_path()));
  // Closing the folder releases its lock.
  const std::unique_ptr<DIR, int (*)(DIR*)> folder(::opendir(file.parent_path().c_str()),
                                                   ::closedir);
  if (!folder || ::flock(::dirfd(folder.get()), LOCK_EX) != 0) {
    const std::string reason = std::strerror(errno);
    return Error{ErrorCode::io, "cannot lock " + file.parent_path().string() + ": " + reason};
  }
  std::error_code ignored;
  if (std::filesystem::exists(file, ignored)) return {};
  if (!recorded.empty()) return os::replace_file(file, recorded);
  ASSIGN_OR_RETURN(base_port, draw_base_port());
  // By the random name, commands notice another cluster that runs on the same ports.
  return write_choices(file, "local-" + std::to_string(std::random_device()()), base_port);
}

Result<LocalChoices> parse_choices(const std::filesystem::path& file, const std::string& text) {
  YamlDocument document(file.string(), text);
  LocalChoices choices;
  try {
    const YamlSection top(document, YAML::Load(text), "the file", {"cluster", "base_port"});
    if (top.required("cluster", "the cluster's name")) top.read("cluster", choices.cluster);
    if (top.required("base_port", "a port"))
      top.read_count("base_port", choices.base_port, 1024, UINT16_MAX - kPortsPerCluster);
  } catch (const YAML::Exception& failure) {
    document.fail(failure.mark, "found no valid YAML (" + failure.msg + "), expected key: value");
  }
  if (document.failed()) return document.error();
  return choices;
}

Result<LocalChoices> read_choices(const std::filesystem::path& file) {
  ASSIGN_OR_RETURN(text, os::read_whole_file(file));
  return parse_choices(file, text);
}

}  // namespace

std::vector<NodeEntry> LocalChoices::nodes(std::size_t count) const {
  std::vector<NodeEntry> entries;
  for (std::uint32_t id = 1; id <= count; ++id) {
    const auto address = [&](std::size_t kind) {
      return Address{"127.0.0.1",
                     static_cast<std::uint16_t>(base_port + kind * kPortsPerKind + id)};
    };
    entries.push_back(
        {.id = NodeId(id), .peer = address(1), .client = address(0), .http = address(2)});
  }
  return entries;
}

Result<LocalChoices> read_or_draw_choices(const std::filesystem::path& data_dir,
                                          const std::string& recorded) {
  const std::filesystem::path file = data_dir / "local.yaml";
  std::error_code closed;
  const bool is_stored = std::filesystem::exists(file, closed);
  if (closed && !recorded.empty()) return parse_choices(file, recorded);
  if (!is_stored) RETURN_IF_ERROR(draw_choices(file, recorded));
  return read_choices(file);
}

Result<LocalChoices> read_local_choices(const Configuration& configuration) {
  if (!configuration.has_counted_nodes) {
    return Error{ErrorCode::configuration, "the file lists its nodes"};
  }
  return read_choices(configuration.data_dir / "local.yaml");
}

Result<void> choose_name(const Configuration& configuration, const std::string& name) {
  const auto refusal = [](const std::string& text) {
    return Error{ErrorCode::configuration, text};
  };
  if (!is_plain_name(name)) return refusal("a name has 1 to 64 letters, digits, '-', '_' and '.'");
  ASSIGN_OR_RETURN(text, os::read_whole_file(configuration.file));
  ASSIGN_OR_RETURN(written, parse_configuration(text, configuration.file));
  if (!written.cluster.empty()) return refusal("the file names the cluster in its key `cluster`");
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(configuration.data_dir, error)) {
    if (!entry.path().filename().string().starts_with("node-")) continue;
    return refusal(
        "a cluster keeps its name once it has run; for another one, use an empty folder");
  }
  ASSIGN_OR_RETURN(choices, read_local_choices(configuration));
  return write_choices(configuration.data_dir / "local.yaml", '"' + name + '"', choices.base_port);
}

}  // namespace paxledger::config
