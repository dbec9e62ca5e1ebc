#include "fuzz/samples.hpp"

#include "base/byte_reader.hpp"
#include "base/invariant.hpp"
#include "base/os/input_file.hpp"
#include "core/ledger/block.hpp"
#include "disk/storage/blocks/block_file.hpp"

namespace paxledger::fuzz {
namespace {

constexpr std::size_t kSampleCommandBytesMax = 512;

std::string samples_folder;

}  // namespace

void set_samples_folder(const std::string& folder) {
  samples_folder = folder;
}

std::string sample(const std::string& path) {
  auto bytes = os::read_whole_file(samples_folder + "/" + path);
  invariant(bytes.ok(), "scripts/fuzz has unpacked the sample " + path);
  return std::move(*bytes);
}

std::function<Seeds()> sample_files(std::vector<std::string> paths) {
  return [paths = std::move(paths)] {
    Seeds seeds;
    for (const std::string& path : paths) seeds.push_back(sample(path));
    return seeds;
  };
}

std::string sample_block_file(const std::string& cluster) {
  return sample(cluster + "/data/node-1/blocks/" + storage::block_file_name(Height(1)));
}

// The real reader would refuse the file here, because its checksums are not 0.
std::vector<std::string> sample_blocks(const std::string& cluster) {
  const std::string file = sample_block_file(cluster);
  ByteReader in(file);
  in.bytes(storage::kBlockFileHeaderBytes);
  std::vector<std::string> blocks;
  while (!in.empty()) {
    const std::string_view header = in.bytes(storage::kFrameHeaderBytes);
    const auto length = read_le<std::uint32_t>(header, sizeof(storage::kFrameMagic));
    blocks.emplace_back(in.bytes(length));
  }
  return blocks;
}

std::vector<std::string> sample_commands(const std::string& cluster) {
  std::vector<std::string> commands;
  for (const std::string& block : sample_blocks(cluster)) {
    ByteReader in(block);
    in.bytes(ledger::kHeaderBytes);
    while (!in.empty()) {
      const std::string_view command = in.sized();
      if (command.size() <= kSampleCommandBytesMax) commands.emplace_back(command);
    }
  }
  return commands;
}

}  // namespace paxledger::fuzz
