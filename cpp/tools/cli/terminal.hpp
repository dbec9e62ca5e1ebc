// Commands read and print with the module `terminal`, whose names they use as their own.
#pragma once

#include "cmdline/terminal/escape.hpp"
#include "cmdline/terminal/format.hpp"
#include "cmdline/terminal/json.hpp"
#include "cmdline/terminal/listing.hpp"
#include "cmdline/terminal/progress.hpp"
#include "cmdline/terminal/report.hpp"
#include "cmdline/terminal/streams.hpp"

namespace paxledger::cli {
using namespace terminal;
}
