#include "operations/verify/verified_chain.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"
#include "operations/verify/divergence.hpp"

namespace paxledger::verify {

VerifiedChain not_read(const std::string& name, const Error& error) {
  VerifiedChain chain{.name = name};
  chain.set_not_read(error);
  return chain;
}

Result<void> compare_chains(std::vector<VerifiedChain>& chains, const HashAt& hash_at) {
  std::vector<std::size_t> intact;
  std::vector<ComparedChain> compared;
  for (std::size_t i = 0; i < chains.size(); ++i) {
    if (chains[i].verdict != "intact") continue;
    intact.push_back(i);
    compared.push_back({chains[i].height,
                        [&, i](std::uint64_t height) {
                          return height == chains[i].height ? Result<std::string>(chains[i].head)
                                                            : hash_at(i, height);
                        },
                        std::max<std::uint64_t>(1, std::min(chains[i].first, chains[i].height))});
  }
  ASSIGN_OR_RETURN(divergences, find_divergences(compared, chains.size()));
  for (std::size_t i = 0; i < intact.size(); ++i) {
    const auto& divergence = divergences[i];
    if (!divergence) continue;
    chains[intact[i]].add_problem(
        "diverged", divergence->height,
        fmt::format("block {} has the hash {}, but {} has {}", divergence->height, divergence->hash,
                    chains[intact[divergence->other]].name, divergence->other_hash));
  }
  return {};
}

}  // namespace paxledger::verify
