#include "cmdline/terminal/listing.hpp"

#include <iostream>
#include <utility>

#include "client/transport/files.hpp"
#include "cmdline/terminal/progress.hpp"

namespace paxledger::terminal {
namespace {

// Without the braces.
std::string members_text(const Json& object) {
  const std::string text = dump(object);
  return text.substr(1, text.size() - 2);
}

}  // namespace

void Listing::open(const Json& members, std::string_view name) {
  if (!options_->json() || has_lines_) return;
  held_ += std::exchange(needs_comma_, false) ? ",{" : "{";
  held_ += members_text(members) + (members.empty() ? "" : ",") + dump(name) + ":[";
  ++open_lists_;
}

void Listing::add_item(const Json& item) {
  if (!options_->json()) return;
  if (!has_lines_ && std::exchange(needs_comma_, true)) held_ += ',';
  held_ += dump(item);
  if (has_lines_) held_ += '\n';
}

void Listing::close(const Json& members) {
  if (!options_->json() || has_lines_) return;
  held_ += (members.empty() ? "]" : "],") + members_text(members) + "}";
  needs_comma_ = true;
  if (--open_lists_ == 0) held_ += '\n';
}

void Listing::add_row(std::vector<std::string> row) {
  if (options_->json()) return;
  for (const std::string& cell : row) row_bytes_ += sizeof(std::string) + cell.size();
  rows_.push_back(std::move(row));
}

void Listing::add_text(std::string_view text) {
  if (options_->json()) return;
  render_rows();
  widths_.clear();
  held_ += text;
}

Result<void> Listing::flush_if_large() {
  constexpr std::size_t kHeldBytesMax = std::size_t{1} << 20U;
  if (held_.size() + row_bytes_ > kHeldBytesMax) write();
  if (std::cout) return {};
  return client::io_error("write to standard output");
}

ExitCode Listing::finish() {
  write();
  return ExitCode::ok;
}

ExitCode Listing::end_with(const Error& error) {
  write();
  return fail(error);
}

ExitCode Listing::fail(const Error& error) {
  if (has_lines_) {
    if (has_written_) write();
    return report({}, error);
  }
  if (!has_written_ || !std::cout) return report(*options_, error);
  if (!options_->json()) {
    write();
    return report(*options_, error);
  }
  while (open_lists_ > 1) close();
  close(error_json(error, false));
  write();
  return exit_code_of(error.code);
}

void Listing::render_rows() {
  held_ += format_table(rows_, widths_);
  rows_.clear();
  row_bytes_ = 0;
}

void Listing::write() {
  end_progress();
  render_rows();
  std::cout << held_ << std::flush;
  held_.clear();
  has_written_ = true;
}

}  // namespace paxledger::terminal
