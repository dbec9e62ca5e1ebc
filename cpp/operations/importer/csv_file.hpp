// Tables as spreadsheets save them: RFC 4180, with commas, semicolons, tabs or bars.
#pragma once

#include <vector>

#include "operations/importer/source.hpp"

namespace paxledger::importer {

inline constexpr std::string_view kCsvSeparators = ",;\t|";

// Whether one of the first rows has the usual titles for keys and values.
[[nodiscard]] bool has_csv_header(std::string_view text);

// `columns` has the titles for keys and values; or their numbers, from 1, if the table has no
// header; or nothing for the usual titles.
[[nodiscard]] Result<void> read_csv(std::string_view text, const std::vector<std::string>& columns,
                                    const KeySink& sink, const Observer& observer);

}  // namespace paxledger::importer
