// Recognizes the format of a file, and reads its keys (docs/guide/import.md).
#pragma once

#include <vector>

#include "cli/import/source.hpp"

namespace paxledger::cli {

struct ImportFormat {
  std::string name;                  // empty: by the file's name and content
  std::vector<std::string> columns;  // none or two; see read_csv()
};

// Errors: bad_request and too_large, with the line; io; those of `sink`.
[[nodiscard]] Result<void> read_import_file(net::InputFile& file, const ImportFormat& format,
                                            const KeySink& sink);

}  // namespace paxledger::cli
