#include "operations/verify/directories.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "base/try.hpp"
#include "cmdline/terminal/format.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "disk/storage/recovery/verify.hpp"
#include "old_data/old_directory.hpp"
#include "operations/verify/stored_messages.hpp"

namespace paxledger::verify {
namespace {

VerifiedChain chain_of(const std::string& name, const Result<storage::VerifyReport>& report) {
  if (!report) return not_read(name, report.error());
  VerifiedChain chain{.name = name};
  chain.blocks = report->blocks;
  chain.bytes = report->bytes;
  chain.first = report->first.value();
  chain.height = report->height.value();
  chain.head = report->hash.hex();
  for (const auto& problem : report->problems) {
    chain.add_problem("damaged", problem.height.value(), problem.text);
    chain.problems.back()["file"] = problem.file;
    chain.problems.back()["offset"] = problem.offset;
  }
  return chain;
}

// Returns the directories of nodes in `root`, or else `root` itself.
std::vector<std::string> data_directories(const std::string& root) {
  std::vector<std::string> found;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(root, error)) {
    if (entry.is_directory(error) && entry.path().filename().string().starts_with("node-")) {
      found.push_back(entry.path());
    }
  }
  std::sort(found.begin(), found.end());
  if (found.empty()) found.push_back(root);
  return found;
}

// Verifies and compares directories that all have today's format, or all the old one.
Result<std::vector<VerifiedChain>> verify_alike(storage::Disk& disk,
                                                const std::vector<std::string>& directories,
                                                bool are_old, const admin::Progress& show) {
  std::vector<VerifiedChain> chains;
  std::vector<Result<storage::VerifyReport>> reports;
  for (const std::string& directory : directories) {
    const auto progress = [&](std::uint64_t done, std::uint64_t total) {
      show(fmt::format("{} of {} checked in {}", terminal::format_size(done),
                       terminal::format_size(total), directory));
    };
    show("checking " + directory);
    reports.push_back(are_old ? old_data::verify_old_directory(disk, directory)
                              : verify_with_messages(disk, directory, progress));
    chains.push_back(chain_of(directory, reports.back()));
    const auto derived = disk.list(storage::DirectoryPaths{directory}.history());
    if (derived && !derived->empty())
      chains.back().notes.emplace_back("its folder history is checked only while the node runs");
  }
  RETURN_IF_ERROR(compare_chains(chains, [&](std::size_t i, std::uint64_t height) {
    return Result<std::string>(reports[i]->hashes[height - chains[i].first].hex());
  }));
  return chains;
}

}  // namespace

Result<std::vector<VerifiedChain>> verify_directories(const std::string& root,
                                                      const admin::Progress& progress) {
  storage::PosixDisk disk;
  std::vector<VerifiedChain> chains;
  for (const bool are_old : {false, true}) {
    auto directories = data_directories(root);
    std::erase_if(directories, [&](const std::string& directory) {
      return old_data::is_old_directory(disk, directory) != are_old;
    });
    if (directories.empty()) continue;
    ASSIGN_OR_RETURN(alike, verify_alike(disk, directories, are_old, progress));
    chains.insert(chains.end(), alike.begin(), alike.end());
  }
  return chains;
}

}  // namespace paxledger::verify
