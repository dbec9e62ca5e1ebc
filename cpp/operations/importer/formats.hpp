// Recognizes the format of a file, and reads its keys (docs/reference/import.md).
#pragma once

#include <optional>
#include <vector>

#include "base/os/input_file.hpp"
#include "operations/importer/source.hpp"

namespace paxledger::importer {

struct ImportFormat {
  std::string name;                       // empty: by the file's name and content
  std::vector<std::string> columns;       // none or two; see read_csv()
  std::string encoding;                   // empty: UTF-8, or what a byte order mark says
  std::optional<std::uint32_t> document;  // Only this one of a YAML file is read; the first is 1.
};

// Errors: bad_request and too_large, with the line; io; configuration (the encoding); those of
// `sink`.
[[nodiscard]] Result<void> read_import_file(os::InputFile& file, const ImportFormat& format,
                                            const KeySink& sink, const Observer& observer);

}  // namespace paxledger::importer
