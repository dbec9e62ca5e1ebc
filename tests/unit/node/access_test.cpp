#include "servers/node/service/access.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "core/kv/commands/command.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/tree/proof.hpp"

namespace paxledger::node {
namespace {

using kv::CommandKind;
using kv::Role;
using kv::User;

// The key of the node is "node"; that of each user is its name.
class Access : public testing::Test {
 protected:
  Access() {
    configuration_.nodes = {{NodeId(1), {}, {}, {}, "node"}};
    apply({.kind = CommandKind::open_session,
           .session = SessionId(9),
           .argument = 60'000,
           .value = "node"});
  }
  void apply(const kv::Layout& layout) {
    EXPECT_EQ(state_.apply(*kv::parse_command(kv::encode_layout(layout))).result.code,
              ErrorCode::ok);
  }
  void write(CommandKind kind, const std::string& user, const std::string& value) {
    const std::string key = std::string(kv::kUserPrefix) + user;
    apply({.kind = kind,
           .session = SessionId(1),
           .sequence = Sequence(++sequence_),
           .key = key,
           .value = value});
  }
  ErrorCode check(std::string_view key, const wire::ClientRequest& request) const {
    const auto allowed = check_access(key, configuration_, state_, now_, request);
    return allowed ? ErrorCode::ok : allowed.error().code;
  }

  config::Configuration configuration_;
  kv::StateMachine state_;
  ClusterTime now_{1};
  std::uint64_t sequence_ = 0;
};

wire::ClientRequest execute(CommandKind kind, std::string_view key = {}, std::uint64_t session = 1,
                            std::string_view value = {}) {
  const bool opens = kind == CommandKind::open_session;
  wire::ExecuteRequest request;
  request.command = SharedBytes(kv::encode_layout({.kind = kind,
                                                   .session = SessionId(session),
                                                   .sequence = Sequence(opens ? 0 : 1),
                                                   .key = key,
                                                   .value = value}));
  return request;
}
wire::ClientRequest get(const std::string& key) {
  wire::GetRequest request;
  request.key = SharedBytes(key);
  return request;
}
wire::ClientRequest scan(const std::string& prefix) {
  wire::ScanRequest request;
  request.prefix = SharedBytes(prefix);
  return request;
}
wire::ClientRequest prove(const kv::KeyRange& range) {
  return wire::ProveRequest{.from = SharedBytes(range.from), .to = SharedBytes(range.to)};
}
wire::ClientRequest admin(const std::string& action) {
  wire::AdminRequest request;
  request.action = action;
  return request;
}

TEST_F(Access, FollowsRoleAndPrefix) {
  struct Case {
    User user;
    std::vector<wire::ClientRequest> allowed;
    std::vector<wire::ClientRequest> refused;
  };
  const auto put = [](std::string_view key) { return execute(CommandKind::put, key, 2); };
  const auto add = [](std::string_view key) { return execute(CommandKind::increment, key, 2); };
  const auto open = [](std::string_view key) {
    return execute(CommandKind::open_session, "", 1, key);
  };
  const wire::ClientRequest log = wire::ChainRequest{};
  const std::string system = std::string(kv::kUserPrefix) + "x";
  const std::vector<Case> cases = {
      {{"a", Role::read, ""},
       {get("k"), scan(""), log, admin("status")},
       {put("k"), add("k"), execute(CommandKind::read, "k"), execute(CommandKind::remove, "k"),
        open("a"), execute(CommandKind::close_session), get(system), scan(system), admin("fault"),
        admin("")}},
      {{"b", Role::write, ""},
       {get("k"), scan(""), log, open("b"), put("k"), execute(CommandKind::close_session, "", 2)},
       {put(system), add(system), get(system), admin("member"), open("a")}},
      {{"c", Role::write, "app/"},
       {get("app/"), get("app/1"), scan("app/"), scan("app/1"), put("app/1"), add("app/1"),
        open("c")},
       {get("app"), get("b"), scan(""), scan("ap"), put("b"), add("b"), put(system), log,
        admin("verify")}},
      {{"d", Role::write, "\xff"}, {scan("\xff")}, {get(system), put(system)}},
      {{"e", Role::admin, "app/"}, {get("k"), put(system), scan(system), log, admin("fault")}, {}},
  };
  for (const auto& [user, allowed, refused] : cases) {
    write(CommandKind::put, user.name, kv::encode_user(user));
    apply({.kind = CommandKind::open_session, .session = SessionId(9), .value = user.name});
    const std::uint64_t session = state_.last_session().value();
    apply({.kind = CommandKind::close_session,
           .session = SessionId(session),
           .sequence = Sequence(1)});
    for (std::size_t i = 0; i < allowed.size(); ++i) {
      EXPECT_EQ(check(user.name, allowed[i]), ErrorCode::ok) << user.name << i;
    }
    for (std::size_t i = 0; i < refused.size(); ++i) {
      EXPECT_EQ(check(user.name, refused[i]), ErrorCode::unauthorized) << user.name << i;
    }
  }
}

TEST_F(Access, AProofStaysWithinWhatTheUserMayRead) {
  using kv::KeyRange;
  write(CommandKind::put, "all", kv::encode_user({"all", Role::read, ""}));
  write(CommandKind::put, "app", kv::encode_user({"app", Role::read, "app/"}));
  const auto receipt_of = [&](std::string_view key) {
    apply(
        {.session = SessionId(1), .sequence = Sequence(++sequence_), .key = key, .receipt = true});
    return KeyRange::of_key(kv::numbered_key(kv::kReceiptPrefix, state_.revision().value()));
  };
  const auto system = KeyRange::of_prefix(kv::kSystemPrefix);
  const auto signers = KeyRange::of_prefix(kv::kSignerPrefix);
  const auto expect = [&](const std::vector<KeyRange>& ranges, ErrorCode all, ErrorCode app) {
    for (const KeyRange& range : ranges) {
      SCOPED_TRACE(printable(range.from) + " to " + printable(range.to));
      EXPECT_EQ(check("node", prove(range)), ErrorCode::ok);
      EXPECT_EQ(check("all", prove(range)), all);
      EXPECT_EQ(check("app", prove(range)), app);
    }
  };
  expect({KeyRange::of_key("app/"), KeyRange::of_prefix("app/"), signers, receipt_of("app/1")},
         ErrorCode::ok, ErrorCode::ok);
  expect({{"app", "app/1"}, {"app/", "app00"}, {"", system.from}, {system.to, ""}, receipt_of("b")},
         ErrorCode::ok, ErrorCode::unauthorized);
  expect({{"app/", ""},
          {"", system.from + '\0'},
          {signers.from, system.to},
          {receipt_of("app/2").from, system.to},
          receipt_of(system.from + "x")},
         ErrorCode::unauthorized, ErrorCode::unauthorized);
  expect({KeyRange::of_key(kv::numbered_key(kv::kReceiptPrefix, 99))}, ErrorCode::no_quorum,
         ErrorCode::no_quorum);
}

TEST_F(Access, OnlyAdministratorsRaiseTheRevision) {
  write(CommandKind::put, "alice", kv::encode_user({"alice", Role::write, ""}));
  apply({.kind = CommandKind::open_session, .session = SessionId(9), .value = "alice"});
  EXPECT_EQ(check("alice", execute(CommandKind::raise_revision, "", 2)), ErrorCode::unauthorized);
  EXPECT_EQ(check("node", execute(CommandKind::raise_revision)), ErrorCode::ok);
}

TEST_F(Access, ASessionBelongsToTheKeyThatOpenedIt) {
  write(CommandKind::put, "alice", kv::encode_user({"alice", Role::admin, ""}));
  EXPECT_EQ(check("node", execute(CommandKind::put, "k", 1)), ErrorCode::ok);
  EXPECT_EQ(check("alice", execute(CommandKind::put, "k", 1)), ErrorCode::unauthorized);
  EXPECT_EQ(check("alice", execute(CommandKind::close_session, "", 1)), ErrorCode::unauthorized);
  EXPECT_EQ(check("alice", execute(CommandKind::put, "k", 2)), ErrorCode::no_quorum)
      << "this node may be behind";
}

TEST_F(Access, AUserMayExpire) {
  write(CommandKind::put, "alice", kv::encode_user({"alice", Role::admin, "", ClusterTime(5)}));
  now_ = ClusterTime(5);
  EXPECT_EQ(check("alice", get("k")), ErrorCode::ok);
  now_ = ClusterTime(6);
  EXPECT_EQ(check("alice", get("k")), ErrorCode::unauthorized);
}

TEST_F(Access, UsersAreThoseOfTheState) {
  EXPECT_EQ(check("alice", get("k")), ErrorCode::unauthorized);
  write(CommandKind::put, "alice", kv::encode_user({"alice", Role::read, ""}));
  EXPECT_EQ(check("alice", get("k")), ErrorCode::ok);
  EXPECT_EQ(check("", get("k")), ErrorCode::unauthorized);
  write(CommandKind::remove, "alice", "");
  EXPECT_EQ(check("alice", get("k")), ErrorCode::unauthorized);
}

}  // namespace
}  // namespace paxledger::node
