// Commands read and print with the module `terminal`, whose names they use as their own.
#pragma once

#include "terminal/escape.hpp"
#include "terminal/format.hpp"
#include "terminal/json.hpp"
#include "terminal/listing.hpp"
#include "terminal/progress.hpp"
#include "terminal/report.hpp"
#include "terminal/streams.hpp"

namespace paxledger::cli {
using namespace terminal;
}
