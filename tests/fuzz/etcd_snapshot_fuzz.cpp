// The reader of etcd's snapshots. The input is a list of bytes to change in a valid file, and how
// much to cut off. Whatever the reader accepts, nodes must accept too.
#include <fuzzer/FuzzedDataProvider.h>

#include "etcd/store/snapshot.hpp"
#include "kv/commands/adopt.hpp"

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

void read_snapshot(const std::string& bytes) {
  const auto read = [&bytes](std::uint64_t at, std::size_t size) -> Result<std::string> {
    invariant(at <= bytes.size() && size <= bytes.size() - at, "it reads within the file");
    return bytes.substr(at, size);
  };
  const auto snapshot = SnapshotReader::open({bytes.size(), read});
  if (!snapshot) return;
  invariant(Settings::parse(snapshot->head().settings.encode()).has_value(), "fronts can read it");
  const auto visited = snapshot->visit({}, [&snapshot](const kv::Entry& entry) {
    std::string body(sizeof(Revision), '\0');
    kv::append_entry(body, entry);
    return snapshot->head().origin ? Result<void>() : kv::AdoptKeys{entry.revision, body}.check();
  });
  invariant(visited.ok(), "nodes accept its keys");
}

}  // namespace
}  // namespace paxledger::etcd

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace paxledger::etcd;
  static const std::string valid = valid_snapshot();
  FuzzedDataProvider input(data, size);
  std::string bytes = valid;
  while (input.remaining_bytes() > 4) {
    // Mostly near the head of a page.
    const auto page = input.ConsumeIntegralInRange<std::size_t>(0, valid.size() / 4096 - 1);
    const auto at = input.ConsumeIntegralInRange<std::size_t>(0, input.ConsumeBool() ? 127 : 4095);
    bytes[page * 4096 + at] = input.ConsumeIntegral<char>();
  }
  for (const std::size_t meta : {bolt::kHeadBytes, 4096 + bolt::kHeadBytes}) {
    std::string sum;
    paxledger::append_le(sum, bolt::checksum_of(std::string_view(bytes).substr(meta)));
    bytes.replace(meta + bolt::kSummedBytes, sum.size(), sum);
  }
  if (input.remaining_bytes() == 4)
    bytes.resize(input.ConsumeIntegralInRange<std::size_t>(0, bytes.size()));
  read_snapshot(bytes);
  return 0;
}
