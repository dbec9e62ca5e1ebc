#include "operations/importer/import_writer.hpp"

#include <fmt/format.h>

#include "base/try.hpp"

namespace paxledger::importer {

Result<void> ImportWriter::add(const ImportedKey& each) {
  auto added = batch_.add(each.key, each.value);
  if (added && !*added) {
    RETURN_IF_ERROR(send());
    added = batch_.add(each.key, each.value);
  }
  if (!added) return added.error();
  batch_line_ = each.line;
  return {};
}

Result<void> ImportWriter::send() {
  const std::size_t count = batch_.size();
  if (count == 0) return {};
  const auto outcome =
      client::await([this](const auto& done) { batch_.send(client_, {}, done, guards_); });
  is_unknown = outcome.outcome_unknown;
  if (!outcome.ok()) {
    return Error{outcome.code, fmt::format("the batch up to line {} failed ({})", batch_line_,
                                           outcome.error().message)};
  }
  written += count;
  written_line_ = batch_line_;
  observer_.progress(fmt::format("imported {} keys", written));
  return {};
}

std::string ImportWriter::progress() const {
  if (written == 0) return is_unknown ? "no other key was written" : "no key was written";
  return fmt::format("the first {} keys were written, up to line {}{}", written, written_line_,
                     is_unknown ? ", and perhaps that batch" : "");
}

}  // namespace paxledger::importer
