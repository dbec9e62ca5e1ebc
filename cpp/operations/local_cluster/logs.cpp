#include "operations/local_cluster/logs.hpp"

#include <algorithm>
#include <deque>
#include <fstream>

namespace paxledger::local_cluster {

std::filesystem::path log_file(std::filesystem::path pid_file) {
  return pid_file.replace_extension(".log");
}

std::uintmax_t rotate_log(const std::filesystem::path& log) {
  std::error_code error;
  const auto size = std::filesystem::file_size(log, error);
  if (error) return 0;
  if (size <= kLogBytesMax) return size;
  std::filesystem::rename(log, log.string() + ".1", error);
  return error ? size : 0;
}

std::string last_lines(const std::filesystem::path& file, std::size_t lines, std::uintmax_t from) {
  constexpr std::streamoff kBytesMax = std::streamoff{64} << 10;  // a log may be long
  std::ifstream in(file, std::ios::binary | std::ios::ate);
  if (!in) return {};
  const std::streamoff size = in.tellg();
  in.seekg(std::max(static_cast<std::streamoff>(from), size - kBytesMax));
  std::deque<std::string> last;
  for (std::string line; std::getline(in, line);) {
    last.push_back(line + "\n");
    if (last.size() > lines) last.pop_front();
  }
  std::string text;
  for (const std::string& line : last) text += line;
  return text;
}

std::string quote_log(const std::filesystem::path& log, std::uintmax_t from) {
  constexpr std::size_t kLinesShown = 8;
  std::string lines = last_lines(log, kLinesShown, from);
  lines.erase(lines.find_last_not_of('\n') + 1);
  return "Its log " + log.string() + (lines.empty() ? " is empty" : ":\n" + lines);
}

}  // namespace paxledger::local_cluster
