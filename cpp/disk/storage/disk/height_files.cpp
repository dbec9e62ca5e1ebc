#include "disk/storage/disk/height_files.hpp"

#include <charconv>

#include "base/try.hpp"

namespace paxledger::storage {
namespace {

constexpr std::size_t kHeightDigits = 20;

}  // namespace

std::string height_name(Height height, std::string_view suffix) {
  const std::string digits = std::to_string(height.value());
  return std::string(kHeightDigits - digits.size(), '0') + digits + std::string(suffix);
}

std::optional<Height> parse_height_name(std::string_view name, std::string_view suffix) {
  if (name.size() != kHeightDigits + suffix.size() || !name.ends_with(suffix)) return std::nullopt;
  std::uint64_t height = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + kHeightDigits, height);
  if (error != std::errc{} || end != name.data() + kHeightDigits) return std::nullopt;
  return Height(height);
}

Result<std::vector<Height>> list_heights(Disk& disk, const std::string& directory,
                                         std::string_view suffix) {
  ASSIGN_OR_RETURN(names, disk.list(directory));
  std::vector<Height> heights;
  for (const std::string& name : names) {
    if (const auto height = parse_height_name(name, suffix)) heights.push_back(*height);
  }
  return heights;
}

Result<void> remove_heights(Disk& disk, const std::string& directory, std::string_view suffix,
                            Height through) {
  ASSIGN_OR_RETURN(heights, list_heights(disk, directory, suffix));
  std::erase_if(heights, [through](Height height) { return height > through; });
  for (const Height height : heights) {
    RETURN_IF_ERROR(disk.remove(directory + "/" + height_name(height, suffix)));
  }
  return heights.empty() ? Result<void>() : disk.sync_directory(directory);
}

}  // namespace paxledger::storage
