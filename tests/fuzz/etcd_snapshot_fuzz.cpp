// The reader of etcd's snapshots. The input is a list of bytes to change in a valid file, and how
// much to cut off. Whatever the reader accepts, nodes must accept too.
#include <fuzzer/FuzzedDataProvider.h>

#include "core/kv/commands/adopt.hpp"
#include "etcd/store/snapshot.hpp"
#include "fuzz/target.hpp"
#include "servers/etcd/auth/tokens.hpp"

namespace paxledger::etcd {
namespace {

// With branches, and with pages that have further ones. A digest would refuse every change.
std::string valid_snapshot() {
  SnapshotWriter writer;
  for (std::uint64_t i = 2; i < 120; ++i) {
    writer.add({"k" + std::to_string(i % 50), std::string(i == 9 ? 5000 : i % 3, 'v'), Revision(1),
                Revision(i), 2, LeaseId(i % 3)});
  }
  SnapshotHead head{Revision(200), {{LeaseId(1), {5000}}}, {}, kv::Origin()};
  head.settings.users["u"] = {"hash", {"r"}, true};
  head.settings.roles["r"] = {{Permission::Type::write, "a", "b"}};
  writer.finish(head);
  std::string bytes;
  while (writer.file.bytes_left() > 0) bytes += *writer.file.next();
  bytes[bolt::kRemarkAt] = bytes[4096 + bolt::kRemarkAt] = 0;
  return bytes;
}

bool read_snapshot(const std::string& bytes) {
  const auto read = [&bytes](std::uint64_t at, std::size_t size) -> Result<std::string> {
    invariant(at <= bytes.size() && size <= bytes.size() - at, "it reads within the file");
    return bytes.substr(at, size);
  };
  const auto snapshot = SnapshotReader::open({bytes.size(), read});
  if (!snapshot) return false;
  invariant(Settings::parse(snapshot->head().settings.encode()).has_value(), "fronts can read it");
  const auto visited = snapshot->visit({}, [&snapshot](const kv::Entry& entry) {
    std::string body(sizeof(Revision), '\0');
    kv::append_entry(body, entry);
    return snapshot->head().origin ? Result<void>() : kv::AdoptKeys{entry.revision, body}.check();
  });
  invariant(visited.ok(), "nodes accept its keys");
  return true;
}

bool fuzz_snapshot(std::string_view changes) {
  constexpr std::size_t kChangeBytesMax = 200;
  static const std::string valid = valid_snapshot();
  FuzzedDataProvider input(reinterpret_cast<const std::uint8_t*>(changes.data()),
                           std::min(changes.size(), kChangeBytesMax));
  std::string bytes = valid;
  while (input.remaining_bytes() > 4) {
    // Mostly near the head of a page.
    const auto page = input.ConsumeIntegralInRange<std::size_t>(0, valid.size() / 4096 - 1);
    const auto at = input.ConsumeIntegralInRange<std::size_t>(0, input.ConsumeBool() ? 127 : 4095);
    bytes[page * 4096 + at] = input.ConsumeIntegral<char>();
  }
  for (const std::size_t meta : {bolt::kHeadBytes, 4096 + bolt::kHeadBytes}) {
    std::string sum;
    append_le(sum, bolt::checksum_of(std::string_view(bytes).substr(meta)));
    bytes.replace(meta + bolt::kSummedBytes, sum.size(), sum);
  }
  if (input.remaining_bytes() == 4)
    bytes.resize(input.ConsumeIntegralInRange<std::size_t>(0, bytes.size()));
  return read_snapshot(bytes);
}

// An input of fewer than four bytes changes nothing.
fuzz::Seeds snapshot_seeds() {
  return {"abc"};
}

// The users and roles of the fronts are the value of a key.
bool fuzz_settings(std::string_view input) {
  const auto settings = Settings::parse(input);
  if (!settings) return false;
  invariant(Settings::parse(settings->encode()).has_value(), "encoded settings can be read");
  return true;
}

fuzz::Seeds settings_seeds() {
  Settings settings;
  settings.users["u"] = {"hash", {"r"}, true};
  settings.roles["r"] = {{Permission::Type::write, "a", "b"}};
  return {settings.encode()};
}

// The token is fixed, because a new token has the time in it, and the quick run must repeat itself.
constexpr std::string_view kIssuedToken = "e7b334c2b65c37d2ebb3c3e96d2609d7.1769947200.726f6f74";

bool fuzz_token(std::string_view input) {
  Settings settings;
  settings.users["root"].password_hash = "hash";
  settings.users["roo"].password_hash = "hash";
  settings.users["ro"].no_password = true;
  const Rules rules("key", 1, std::move(settings), "");
  Tokens tokens("secret", std::chrono::minutes(5));
  const auto user = tokens.user_of(rules, input, Instant(), /*may_be_old=*/true);
  invariant(!user || (input == kIssuedToken && *user == "root"), "only the issued token is valid");
  return user.has_value();
}

fuzz::Seeds token_seeds() {
  return {std::string(kIssuedToken)};
}

}  // namespace
}  // namespace paxledger::etcd

namespace paxledger::fuzz {

Targets etcd_snapshot_targets() {
  return {{"etcd_snapshot", etcd::fuzz_snapshot, etcd::snapshot_seeds},
          {"etcd_settings", etcd::fuzz_settings, etcd::settings_seeds},
          {"etcd_token", etcd::fuzz_token, etcd::token_seeds}};
}

}  // namespace paxledger::fuzz
