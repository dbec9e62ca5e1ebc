// Compares what a watch gets with the model.
#pragma once

#include <string>

#include "core/kv/changes/change_page.hpp"
#include "sim/checks/model.hpp"

namespace paxledger::sim {

// Returns what is wrong with the page, or nothing.
[[nodiscard]] std::string compare_page(const Model& model, const kv::ChangeQuery& query,
                                       const kv::ChangePage& page);

}  // namespace paxledger::sim
