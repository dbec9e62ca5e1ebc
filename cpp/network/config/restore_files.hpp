// What `restore` and `recover` keep beside a configuration.
#pragma once

#include "network/config/configuration.hpp"

namespace paxledger::config {

// The new configuration, until all data is written.
[[nodiscard]] std::string incomplete_file(const Configuration& configuration);
// Where `recover` keeps the data that it replaces.
[[nodiscard]] std::filesystem::path old_data_folder(const Configuration& old);
[[nodiscard]] std::string how_to_start_over(const Configuration& old);
// Errors: configuration, with what to do, if one of them has begun and not ended.
[[nodiscard]] Result<void> check_complete(const Configuration& configuration);

}  // namespace paxledger::config
