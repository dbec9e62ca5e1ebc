// Files whose name is a height of 20 digits and a suffix.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/disk/disk.hpp"

namespace paxledger::storage {

[[nodiscard]] std::string height_name(Height height, std::string_view suffix);
[[nodiscard]] std::optional<Height> parse_height_name(std::string_view name,
                                                      std::string_view suffix);

// Rising. Errors: io.
[[nodiscard]] Result<std::vector<Height>> list_heights(Disk& disk, const std::string& directory,
                                                       std::string_view suffix);

// Removes those up to `through`, durably.
Result<void> remove_heights(Disk& disk, const std::string& directory, std::string_view suffix,
                            Height through = Height(UINT64_MAX));

}  // namespace paxledger::storage
