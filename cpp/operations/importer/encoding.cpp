#include "operations/importer/encoding.hpp"

#include <utility>

namespace paxledger::importer {

Result<os::TextDecoder> decoder_for(const std::string& encoding, std::string_view start) {
  if (encoding.empty()) return os::TextDecoder();
  auto converter = os::Encoding::named(encoding);
  auto trial = os::Encoding::named(encoding);
  if (!converter || !trial) {
    return Error{ErrorCode::configuration,
                 "found '" + encoding + "', expected windows-1252 or another name of `iconv -l`"};
  }
  const std::string mark = trial->convert(os::byte_order_mark(start), false);
  if (!mark.empty() && mark != "\ufeff") {
    return Error{ErrorCode::bad_request,
                 "its byte order mark says that it is not in " + encoding + "; remove --encoding"};
  }
  if (trial->convert("\\", true) == "¥") {
    return Error{ErrorCode::configuration, "found '" + encoding +
                                               "', in which each backslash would become a yen "
                                               "sign; files in Shift_JIS need cp932"};
  }
  return os::TextDecoder(std::move(*converter));
}

std::string undecodable(const std::string& encoding) {
  if (!encoding.empty()) return "it is binary, or not in " + encoding + "; pass another --encoding";
  return "it is binary, or text in an unknown encoding; save it as UTF-8, or name the encoding: "
         "Excel's Western files need --encoding windows-1252";
}

}  // namespace paxledger::importer
