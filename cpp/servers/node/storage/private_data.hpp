// Closes the files of a node to the other users of the machine, at each start.
//
// New files and folders are private already. But the user may have made data_dir, copied it, or
// kept it from a release that followed the umask. data_dir may also be shared, as `.` or /srv is.
// Such a folder keeps its mode, and only our own entries in it are closed.
#pragma once

#include <filesystem>

namespace paxledger::node {

// Logs a warning for each path that stays open, as on a file system without modes.
void make_data_private(const std::filesystem::path& data_dir);

}  // namespace paxledger::node
