#include "operations/importer/csv_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "base/try.hpp"
#include "network/config/quantities.hpp"

namespace paxledger::importer {
namespace {

constexpr int kRowsToRecognize = 50;
constexpr std::size_t kCellsMax = 16'384;  // of a row, as in a spreadsheet

using Cells = std::vector<std::string>;

struct CsvRow {
  std::uint64_t line = 0;
  Cells cells;
  std::size_t filled = 0;  // up to the last cell that is not empty
};

struct CsvTable {
  TextCursor in;
  char separator = ',';
  std::size_t key_column = 0;
  std::size_t value_column = 0;
  std::size_t width = 0;
  Cells header;
  std::uint64_t doubtful_line = 0;  // above the header, and with several cells

  Result<std::string> take_cell() {
    const std::string ends{separator, '\n'};
    const std::uint64_t line = in.line;
    in.take_while(" ");
    if (!in.skip("\"")) return std::string(trimmed(in.take_until(ends)));
    std::string cell(in.take_until("\""));
    while (in.skip("\"\"")) cell.append("\"").append(in.take_until("\""));
    if (!in.skip("\"")) return line_error(line, "the quote is never closed");
    if (trimmed(in.take_until(ends)).empty()) return cell;
    return line_error(line, "text follows the closing quote; write a quote inside a cell twice");
  }

  // Skips empty rows and comments. At the end, no cell is filled.
  Result<CsvRow> take_row() {
    while (!in.rest.empty()) {
      CsvRow row{.line = in.line};
      do {
        if (row.cells.size() == kCellsMax) return line_error(row.line, "it has too many cells");
        ASSIGN_OR_RETURN(cell, take_cell());
        if (!row.cells.emplace_back(std::move(cell)).empty()) row.filled = row.cells.size();
      } while (in.skip({&separator, 1}));
      in.skip("\n");
      const bool is_comment = row.cells.size() == 1 && row.cells.front().starts_with('#');
      if (row.filled > 0 && !is_comment) return row;
    }
    return CsvRow();
  }
};

// The column of the first of `titles` that the row has.
std::optional<std::size_t> column_titled(const CsvRow& row, const Cells& titles) {
  for (const std::string& title : titles) {
    const auto cell = std::ranges::find(row.cells, lower_ascii(title), lower_ascii);
    if (cell != row.cells.end()) return static_cast<std::size_t>(cell - row.cells.begin());
  }
  return std::nullopt;
}

// Moves to the row after the header.
bool find_header(CsvTable& table, const Cells& columns) {
  const Cells keys = columns.empty() ? Cells{"key", "name", "setting", "variable", "parameter"}
                                     : Cells{columns[0]};
  const Cells values{columns.empty() ? "value" : columns[1]};
  for (int i = 0; i < kRowsToRecognize; ++i) {
    const auto row = table.take_row();
    if (!row) continue;
    const auto key = column_titled(*row, keys);
    const auto value = column_titled(*row, values);
    if (key && value) {
      table.key_column = *key;
      table.value_column = *value;
      table.width = row->filled;
      table.header = row->cells;
      return true;
    }
    if (row->filled > 1) table.doubtful_line = row->line;
  }
  return false;
}

Result<CsvTable> table_with_header(TextCursor in, std::string_view separators,
                                   const Cells& columns) {
  std::optional<CsvTable> first;
  for (const char separator : separators) {
    CsvTable table{in, separator};
    if (find_header(table, columns) && (!first || table.in.line < first->in.line)) first = table;
  }
  if (first) return *first;
  in.skip_comments();
  return line_error(
      in.line,
      fmt::format("found no header with the columns {} and {}; name them with --columns KEY,VALUE, "
                  "or pass --columns 1,2 if there is no header",
                  columns.empty() ? "key" : columns[0], columns.empty() ? "value" : columns[1]));
}

// The separator is the one that gives the first row enough cells.
Result<CsvTable> table_without_header(TextCursor in, std::string_view separators, std::size_t key,
                                      std::size_t value) {
  std::vector<CsvTable> tables;
  for (const char separator : separators) {
    const auto row = CsvTable{in, separator}.take_row();
    if (row && row->cells.size() >= std::max(key, value))
      tables.push_back({in, separator, key - 1, value - 1, row->cells.size()});
  }
  if (tables.size() == 1) return tables.front();
  in.skip_comments();
  if (tables.empty())
    return line_error(in.line, fmt::format("expected {} cells", std::max(key, value)));
  return line_error(in.line, "the separator is ambiguous; name it in a first line such as sep=;");
}

Result<CsvTable> find_table(std::string_view text, const Cells& columns) {
  TextCursor in{text};
  const std::string_view separators =
      in.skip("sep=") ? in.take_until("\n").substr(0, 1) : kCsvSeparators;
  const auto number = [&columns](std::size_t i) {
    return columns.empty() ? 0 : config::parse_decimal<std::size_t>(columns[i]).value_or(0);
  };
  if (number(0) == 0 || number(1) == 0) return table_with_header(in, separators, columns);
  return table_without_header(in, separators, number(0), number(1));
}

Result<void> check_header(const CsvTable& table, const Observer& observer) {
  for (const std::size_t column : {table.key_column, table.value_column}) {
    const std::string title = lower_ascii(table.header[column]);
    if (std::ranges::count(table.header, title, lower_ascii) > 1) {
      return line_error(table.in.line - 1, "two columns have the title " + shorten(title));
    }
  }
  if (table.doubtful_line != 0) {
    observer.warn(fmt::format("the lines up to {} are skipped, because they are above the header",
                              table.doubtful_line));
  }
  return {};
}

}  // namespace

bool has_csv_header(std::string_view text) {
  return find_table(text, {}).ok();
}

Result<void> read_csv(std::string_view text, const std::vector<std::string>& columns,
                      const KeySink& sink, const Observer& observer) {
  ASSIGN_OR_RETURN(table, find_table(text, columns));
  if (!table.header.empty()) RETURN_IF_ERROR(check_header(table, observer));
  for (;;) {
    ASSIGN_OR_RETURN(row, table.take_row());
    if (row.filled == 0) return {};
    const Cells& cells = row.cells;
    if (cells == table.header) continue;  // files were joined
    const bool is_long = row.filled > table.width;
    if (is_long || cells.size() <= std::max(table.key_column, table.value_column)) {
      return line_error(
          row.line, fmt::format("expected {} cells with '{}' between them, found {}{}", table.width,
                                terminal::escape({&table.separator, 1}), cells.size(),
                                is_long ? "; quote a value that contains the separator" : ""));
    }
    RETURN_IF_ERROR(sink({row.line, cells[table.key_column], cells[table.value_column]}));
  }
}

}  // namespace paxledger::importer
