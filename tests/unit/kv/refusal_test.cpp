// Nodes have signed these bytes. If a test here fails, stored data no longer opens: never edit one.
#include "core/kv/commands/refusal.hpp"

#include <gtest/gtest.h>

#include "core/kv/state_keys.hpp"
#include "unit/kv/versioned_machine.hpp"

namespace paxledger::kv {
namespace {

TEST(Refusals, KeepTheSentencesOfClusterVersion2) {
  using enum ErrorCode;
  const std::vector<Error> frozen{
      {bad_request, R"(the transaction writes the key "k" twice)"},
      {too_large, "the transaction reads more than 100000 keys"},
      {too_large, "the transaction reads more than 4 MiB"},
      {too_large, "earlier transactions of its block have read too much; try again"},
      {not_found, "lease 7 does not exist; it may have expired or been revoked"},
      {unauthorized, "lease 7 belongs to another user"},
      {bad_request, "lease 7 is the time to live of one key, and takes no puts"},
      {too_large, "lease 7 would have more than 16384 keys"},
      {too_large,
       "the cluster would have more than 1000000 leases; each key with a time to live has one"}};
  for (std::size_t i = 0; i < frozen.size(); ++i) {
    const Error error = Refusal{static_cast<Reason>(i + 1), LeaseId(7), "k"}.error();
    EXPECT_EQ(error.code, frozen[i].code);
    EXPECT_EQ(error.message, frozen[i].message);
  }
}

TEST(Refusals, ShowKeysAsClusterVersion2Did) {
  const auto shown = [](const std::string& key) {
    const std::string sentence = Refusal{.key = key}.error().message;
    return sentence.substr(32, sentence.size() - 39);
  };
  EXPECT_EQ(shown(std::string(1, '\0') + "\n\x1f \"'\\~\x7fé\xff"),
            R"(\x00\x0a\x1f "'\x5c~\x7f\xc3\xa9\xff)");
  EXPECT_EQ(shown(std::string(64, 'k')), std::string(64, 'k'));
  EXPECT_EQ(shown(std::string(65, 'k')), std::string(64, 'k') + "…");
}

TEST(Refusals, AreStoredAsCodesFromVersion3OnAndReadTheSameToClients) {
  const std::string sentence = "lease 7 does not exist; it may have expired or been revoked";
  for (const auto& [version, stored] :
       {std::pair{Version(2), sentence}, {Version(3), std::string("\0\5\7\0\0\0\0\0\0\0", 10)}}) {
    VersionedMachine machine(version);
    EXPECT_EQ(machine.run(RevokeLease(LeaseId(7))).value.view(), sentence);
    machine.apply({RaiseVersion{kVersionMax}});
    machine.reload();
    EXPECT_EQ(machine.tree().seek(kResultPrefix).next()->value.substr(8), stored);
    EXPECT_EQ(machine.known_result(machine.session, machine.sequence)->value.view(), sentence);
  }
}

}  // namespace
}  // namespace paxledger::kv
