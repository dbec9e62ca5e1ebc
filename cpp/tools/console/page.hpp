// The files of the web page: those of page/, as CMake puts them into the program.
#pragma once

#include <string_view>

namespace paxledger::console {

extern const std::string_view kIndexHtml;
extern const std::string_view kConsoleJs;
extern const std::string_view kConsoleCss;

}  // namespace paxledger::console
