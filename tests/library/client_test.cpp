// The installed client against real nodes. tests/python/client/test_cpp_client.py starts them,
// builds this file as a project of its own, and runs it in their folder.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmath>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <paxledger/client.hpp>
#include <ranges>
#include <thread>

namespace {

using namespace std::chrono_literals;
using paxledger::BadRequest;
using paxledger::Client;
using paxledger::CompareFailed;
using paxledger::Consistency;
using testing::HasSubstr;
using testing::Property;
using testing::Throws;
using testing::ThrowsMessage;

static_assert(std::ranges::input_range<paxledger::Scan>);

std::string given(const char* name) {
  const char* value = std::getenv(name);
  if (value == nullptr) throw std::runtime_error(std::string(name) + " is not set");
  return value;
}

std::vector<std::string> keys_of(const paxledger::Scan& scan) {
  std::vector<std::string> keys;
  for (const auto& entry : scan) keys.push_back(entry.key);
  return keys;
}

TEST(InstalledClient, RemovesAllKeysOrATopicOnlyIfTold) {
  namespace op = paxledger::op;
  Client db("cluster.yaml");
  db.put(std::string(1, '\0'), "the lowest key");
  db.topic("app/orders").publish("17");
  for (const auto& [prefix, way] : {std::pair("", "op::all()"), {"app/", "topics_and_locks"}}) {
    const std::string named = prefix;
    const auto is_refused = ThrowsMessage<BadRequest>(HasSubstr(way));
    EXPECT_THAT([&] { db.remove_prefix(named); }, is_refused);
    EXPECT_THAT([&] { db.commit({.then = {op::remove(op::prefix(named))}}); }, is_refused);
    EXPECT_THAT([&] { db.transact([&](auto& txn) { txn.remove_prefix(named); }); }, is_refused);
  }
  db.remove_prefix("app/", {.topics_and_locks = true});
  EXPECT_EQ(db.count(), 1U);
  db.topic("app/orders").publish("18");
  db.remove_all();
  EXPECT_EQ(db.count(), 0U);
}

TEST(InstalledClient, OrdersAValueAgainstANumberOnlyAsBytes) {
  namespace op = paxledger::op;
  Client db("cluster.yaml");
  db.put("balance", "9");
  EXPECT_THAT([&] { db.commit({.when = {op::value("balance") >= "50"}}); },
              ThrowsMessage<BadRequest>(HasSubstr("op::bytes")));
  EXPECT_TRUE(
      db.commit({.when = {op::bytes("balance") >= "50", op::value("balance") < "a"}}).succeeded);
  db.remove("balance");
}

TEST(InstalledClient, WaitsForPendingWritesAndReportsAnUnseenFailure) {
  {
    Client writer("cluster.yaml");
    for (int i = 0; i < 200; ++i) writer.futures().put("pending/" + std::to_string(i), "v");
    EXPECT_THROW(writer.futures().put("seen", "v", {.if_revision = 1}).get(), CompareFailed);
  }
  Client db("cluster.yaml");
  EXPECT_EQ(db.remove_prefix("pending/"), 200U);
  db.futures().put("unseen", "v", {.if_revision = 1});
  EXPECT_THAT([&] { db.close(); }, ThrowsMessage<CompareFailed>(HasSubstr("'unseen'")));
  EXPECT_DEATH(Client("cluster.yaml").futures().put("unseen", "v", {.if_revision = 1}),
               "a write has failed unseen");
}

TEST(InstalledClient, GuardsTheWritesOfTheThreadThatHasALock) {
  using paxledger::LockLost;
  Client db("cluster.yaml");
  const auto topic = db.topic("held/topic");
  {
    const auto lock = db.lock("held");
    db.futures().put("held/n", "1");
  }
  auto lock = db.lock("held");
  EXPECT_EQ(db.increment("held/n"), 2);
  topic.publish("m");
  db.revoke(lock.id());
  EXPECT_THROW(db.put("held/n", "0"), LockLost);
  EXPECT_THROW(db.put_many({{"held/n", "0"}}), LockLost);
  EXPECT_THROW(db.increment("held/n"), LockLost);
  EXPECT_THROW(db.transact([](auto& txn) { txn.remove("held/n"); }), LockLost);
  EXPECT_THROW(topic.publish("m"), LockLost);
  EXPECT_THROW(topic.publish_many({"m", "n"}), LockLost);
  EXPECT_THROW(topic.request("m"), LockLost);
  EXPECT_EQ(db.increment("held/n", 1, {.unguarded = true}), 3);
  std::thread([&db] { EXPECT_EQ(db.increment("held/n"), 4); }).join();
  EXPECT_THROW(lock.release(), LockLost);
  EXPECT_EQ(topic.count(), 1U);
  db.remove_prefix("held/", {.topics_and_locks = true});
}

TEST(InstalledClient, CommitsAndTellsTheHistory) {
  namespace op = paxledger::op;
  Client db("cluster.yaml");
  db.put_many({{"t/a", "1"}, {"t/b", "2"}, {"t/a", "3"}});
  const op::Branches claim{.when = {op::revision("t/owner") == 0, op::value("t/a") == "3"},
                           .then = {op::put("t/owner", "web-1"), op::remove("t/b")},
                           .otherwise = {op::get(op::prefix("t/"), {.reverse = true, .limit = 1})}};
  const paxledger::Commit won = db.commit(claim);
  EXPECT_TRUE(won.succeeded);
  EXPECT_EQ(won.results.at(1).count, 1U);
  EXPECT_EQ(db.commit(claim).results.at(0).entries.at(0).value, "web-1");
  EXPECT_EQ(db.entry("t/a").version, 2U);
  EXPECT_THAT(db.get_many({"t/a", "t/b"}), testing::ElementsAre("3", std::nullopt));
  EXPECT_EQ(db.get("t/b", {.revision = won.revision - 1}), "2");
  EXPECT_THAT(keys_of(db.scan("t/", {.reverse = true, .revision = won.revision - 1})),
              testing::ElementsAre("t/b", "t/a"));
  EXPECT_EQ(db.count("t/"), 2U);
  EXPECT_EQ(db.remove_prefix("t/"), 2U);
  const auto changes = db.history("t/a");
  ASSERT_EQ(changes.size(), 3U);
  EXPECT_TRUE(changes[0].deleted);
  EXPECT_EQ(db.get("t/a", {.at = changes[2].time}), "1");
  EXPECT_EQ(db.history(op::prefix("t/"), {.after = won.revision}).size(), 2U);
}

TEST(InstalledClient, LooksBackAndUndoes) {
  namespace op = paxledger::op;
  Client db("cluster.yaml");
  const std::uint64_t good = db.put("u/a", "1");
  const paxledger::Past past = db.as_of("now");
  const auto bad = db.commit({.then = {op::remove("u/a"), op::put("u/b", "2")}}).revision;
  EXPECT_EQ(past.revision(), good);
  EXPECT_EQ(past.get("u/a"), "1");
  EXPECT_THAT(keys_of(past.scan("u/")), testing::ElementsAre("u/a"));
  EXPECT_EQ(db.as_of(0).count(), 0U);
  EXPECT_THROW(db.as_of("soon"), BadRequest);
  const auto differences = db.diff(op::prefix("u/"), good, {.verify = paxledger::Verification{}});
  ASSERT_EQ(differences.size(), 2U);
  EXPECT_EQ(differences[0].before, "1");
  EXPECT_EQ(differences[0].after, std::nullopt);
  EXPECT_EQ(db.history("u/a", {.verify = paxledger::Verification{}}).size(), 2U);

  const paxledger::UndoPlan plan = db.plan_undo({.prefix = "u/", .since = good});
  EXPECT_EQ(plan.changes.size(), 2U);
  EXPECT_EQ(db.diff(op::prefix("u/"), good, {.limit = 1, .only = {"created"}}).at(0).key, "u/b");
  EXPECT_EQ(db.plan_undo({.revision = bad, .only = {"deleted"}}).changes.size(), 1U);
  EXPECT_EQ(db.undo({.revision = bad, .exclude = {"u/?"}}), 0U);
  EXPECT_THROW(db.undo({.prefix = "u/", .since = "2126-01-01 UTC"}), BadRequest);
  EXPECT_TRUE(db.plan_undo({.revision = bad, .exclude = {"u/"}}).refusal);
  EXPECT_THROW(db.undo({.revision = bad, .exclude = {"u/"}}), BadRequest);
  const std::uint64_t undone = db.undo(bad);
  EXPECT_THAT(db.get_many({"u/a", "u/b"}), testing::ElementsAre("1", std::nullopt));
  EXPECT_THROW(db.undo(plan), CompareFailed);
  EXPECT_EQ(db.undo({.revision = undone}), undone + 1);
  EXPECT_EQ(db.undo({.prefix = "u/", .since = bad}), 0U);
}

TEST(InstalledClient, WatchesAndResumes) {
  namespace op = paxledger::op;
  Client db("cluster.yaml");
  const std::uint64_t first = db.put("w/a", "1");
  paxledger::Watch watch = db.watch(op::prefix("w/"), {.initial = true, .previous = true});
  const paxledger::Commit both = db.commit({.then = {op::put("w/b", "2"), op::remove("w/a")}});
  EXPECT_EQ(watch.next(30s).value().value, "1");
  const std::vector<paxledger::Change> batch = watch.next_batch(30s);
  ASSERT_EQ(batch.size(), 2U);
  EXPECT_TRUE(batch[0].deleted);
  EXPECT_EQ(batch[0].previous.value().value, "1");
  EXPECT_EQ(watch.revision(), both.revision);
  EXPECT_FALSE(watch.next(0s));
  EXPECT_EQ(db.watch("w/b", {.after = first}).next(30s).value().revision, both.revision);
  EXPECT_THROW(db.watch("w/b", {.after = both.revision + 1000}), BadRequest);
  const std::jthread closer([&watch] { watch.close(); });
  EXPECT_THROW(watch.next(), paxledger::ClosedError);
}

TEST(InstalledClient, KeepsKeysForAsLongAsTheirLeases) {
  Client db("cluster.yaml");
  paxledger::Watch watch = db.watch("l/brief");
  {
    const paxledger::Lease lease = db.lease(60s);
    db.put("l/held", "v", {.lease = lease.id()});
    EXPECT_EQ(db.entry("l/held").lease, lease.id());
    EXPECT_THAT(db.leases().at(0).keys, testing::ElementsAre("l/held"));
    EXPECT_GT(lease.remaining(), 0s);
  }
  EXPECT_EQ(db.get("l/held"), std::nullopt);
  db.put("l/brief", "v", {.ttl = 100ms});
  EXPECT_FALSE(watch.next(30s).value().deleted);
  EXPECT_TRUE(watch.next(30s).value().expired);

  paxledger::Lease revoked = db.lease(1s);
  db.revoke(revoked.id());
  EXPECT_TRUE(revoked.wait_lost(30s));
  EXPECT_THROW(db.renew(revoked.id()), paxledger::NotFound);
  EXPECT_THROW(revoked.revoke(), paxledger::LockLost);
  EXPECT_NO_THROW(revoked.revoke());
  EXPECT_THROW(db.grant(0s), BadRequest);
}

TEST(InstalledClient, RunsATransactionAgainIfAKeyAppearsInItsRange) {
  Client db("cluster.yaml");
  int runs = 0;
  db.transact([&](paxledger::Transaction& txn) {
    const std::size_t seats = txn.scan(paxledger::op::prefix("seat/")).size();
    if (++runs == 1) db.put("seat/1", "");
    txn.put("seats", std::to_string(seats) + txn.get("seats").value_or(""));
  });
  EXPECT_EQ(runs, 2);
  EXPECT_EQ(db.get("seats"), "1");
}

TEST(InstalledClient, StoresAnyBytes) {
  Client db("cluster.yaml");
  const std::string key("k\0\xff", 3);
  const std::string value("\0\n\xfe", 3);
  const auto revision = db.put(key, value);
  for (const auto mode : {Consistency::linearizable, Consistency::local, Consistency::ledger}) {
    EXPECT_EQ(db.get(key, {.consistency = mode}), value);
  }
  EXPECT_EQ(db.entry(key).revision, revision);
  db.put(key, "");
  EXPECT_EQ(db.get(key), "");
  EXPECT_TRUE(db.remove(key));
  EXPECT_FALSE(db.remove(key));
  EXPECT_EQ(db.get(key), std::nullopt);
  EXPECT_THROW(db.entry(key), paxledger::NotFound);
}

TEST(InstalledClient, WritesOnlyAtTheGivenRevision) {
  Client db("cluster.yaml");
  const auto first = db.put("once", "1", {.if_revision = 0});
  const auto fails = Throws<CompareFailed>(Property(&CompareFailed::revision, first));
  EXPECT_THAT([&] { db.put("once", "2", {.if_revision = 0}); }, fails);
  EXPECT_THAT([&] { db.remove("once", {.if_revision = first + 1}); }, fails);
  EXPECT_THROW(db.remove("once", {.if_revision = 0}), BadRequest);
  EXPECT_EQ(db.get("once"), "1");
  EXPECT_TRUE(db.remove("once", {.if_revision = db.put("once", "3", {.if_revision = first})}));
}

TEST(InstalledClient, ScansManyPagesThatThreadsHaveWritten) {
  Client db("cluster.yaml");
  std::vector<std::string> keys;
  keys.reserve(1200);
  for (int number = 0; number < 1200; ++number) {
    keys.push_back("many/" + std::to_string(1000 + number));
  }
  std::vector<std::jthread> writers;
  writers.reserve(40);
  for (std::size_t first = 0; first < 40; ++first) {
    writers.emplace_back([&, first] {
      for (std::size_t index = first; index < keys.size(); index += 40) db.put(keys[index], "v");
    });
  }
  writers.clear();
  EXPECT_EQ(keys_of(db.scan("many/", {.verify = true})), keys);
  EXPECT_EQ(keys_of(db.scan("many/", {.limit = 2})), std::vector({keys[0], keys[1]}));
  EXPECT_THAT(keys_of(db.scan("none/")), testing::IsEmpty());

  const auto scan = db.scan("many/");
  db.remove(keys.back());
  db.close();
  auto second = scan.begin();
  EXPECT_EQ((*second++).key, keys[0]);
  EXPECT_EQ(second->key, keys[1]);
  EXPECT_EQ(keys_of(scan), std::vector(keys.begin() + 1, keys.end()));
}

TEST(InstalledClient, VerifiesWithTheGivenKeys) {
  Client db("cluster.yaml", {.keys = "cluster.pub", .trust_file = "trust"});
  db.put("proven", "yes");
  EXPECT_EQ(db.get("proven", {.verify = true}), "yes");
  EXPECT_EQ(db.get("absent", {.verify = true}), std::nullopt);
  EXPECT_TRUE(std::filesystem::exists("trust"));
  Client misled("cluster.yaml", {.keys = "other.pub"});
  EXPECT_THROW(misled.get("proven", {.verify = true}), paxledger::VerificationError);
  EXPECT_THROW(misled.scan("proven", {.verify = true}), paxledger::VerificationError);
}

TEST(InstalledClient, TakesAddressesInEveryForm) {
  const std::string node = given("NODE");
  const std::string silent = given("SILENT");
  Client(std::filesystem::path("cluster.yaml")).put("form", "v");
  EXPECT_EQ(Client{"cluster.yaml"}.get("form"), "v");
  EXPECT_EQ(Client(node).get("form"), "v");
  EXPECT_EQ(Client(silent + ", " + node + "\n").get("form"), "v");
  EXPECT_EQ(Client({"tcp://" + node, silent}, {.cluster = "e2e"}).get("form"), "v");
  EXPECT_EQ(Client(std::vector{node}).get("form"), "v");
  EXPECT_THROW(Client(node, {.cluster = "another"}).get("form"), BadRequest);
}

TEST(InstalledClient, IsTheUserOfItsCredentials) {
  Client db(given("CREDENTIALS"));
  db.put("app/a", "1");
  EXPECT_EQ(db.get("app/a"), "1");
  EXPECT_THAT([&] { db.put("other", "1"); },
              ThrowsMessage<paxledger::Unauthorized>(HasSubstr("put 'other': ")));
}

TEST(InstalledClient, RefusesMistakes) {
  EXPECT_THAT([] { Client("missing.yaml").close(); },
              ThrowsMessage<paxledger::ConfigurationError>(HasSubstr("missing.yaml")));
  EXPECT_THAT([] { Client("missing").close(); },
              ThrowsMessage<BadRequest>(HasSubstr("neither a file nor an address")));
  EXPECT_THROW(Client("").close(), BadRequest);
  EXPECT_THROW(Client("127.0.0.1:1,").close(), BadRequest);
  EXPECT_THAT([] { Client("127.0.0.1:1", {.watch_failover = -1s}).close(); },
              ThrowsMessage<BadRequest>(HasSubstr("watch_failover must be 3 to 600")));
  EXPECT_THROW(Client(std::vector<std::string>()).close(), BadRequest);
  EXPECT_THROW(Client("cluster.yaml", {.cluster = "a b"}).close(), BadRequest);
  Client db("cluster.yaml");
  EXPECT_THROW(db.put("", "v"), BadRequest);
  EXPECT_THROW(db.put("k", std::string((2 << 20) + 1, 'v')), paxledger::TooLarge);
  EXPECT_THROW(db.get("k", {.timeout = -1s}), BadRequest);
  EXPECT_THROW(db.get("k", {.timeout = 1.0s * std::nan("")}), BadRequest);
  EXPECT_THROW(db.get("k", {.verify = true, .consistency = Consistency::local}), BadRequest);
  EXPECT_THROW(db.scan("", {.limit = 0}), BadRequest);
  EXPECT_THROW(db.scan("", {.consistency = Consistency::ledger}), BadRequest);
}

TEST(InstalledClient, KnowsThatAWriteWhichWasNeverSentHadNoEffect) {
  Client db(given("SILENT"), {.timeout = 60s});
  // This ends before any later call that has the timeout of the client.
  const auto earlier = db.futures().get("k");
  EXPECT_THAT(
      [&] { db.put("k", "v", {.timeout = 0.1s}); },
      Throws<paxledger::Exception>(Property(&paxledger::Exception::outcome_unknown, false)));
  EXPECT_EQ(earlier.wait_for(0s), std::future_status::timeout);
}

TEST(InstalledClient, ReportsTheUnknownOutcomeOfAWriteThatGetsNoAnswer) {
  Client db("cluster.yaml");
  db.put("late", "1");
  const pid_t node = std::stoi(given("NODE_PID"));
  ASSERT_EQ(::kill(node, SIGSTOP), 0);
  std::this_thread::sleep_for(100ms);
  EXPECT_THAT([&] { db.put("late", "2", {.timeout = 200ms}); },
              Throws<paxledger::Timeout>(Property(&paxledger::Timeout::outcome_unknown, true)));
  ASSERT_EQ(::kill(node, SIGCONT), 0);
}

TEST(InstalledClient, MovesAndCloses) {
  Client db(given("SILENT"));
  db = Client("cluster.yaml");
  db.put("moved", "v");
  db.close();
  db.close();
  EXPECT_THROW(db.get("moved"), paxledger::ClosedError);
}

TEST(InstalledClient, ConnectsAgainInAForkWithoutTheLocksOfItsParent) {
  std::optional<Client> db(std::in_place, "cluster.yaml");
  std::optional lock = db->lock("parent");
  db->increment("forked");
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(20);
    db->increment("forked", 10);
    try {
      db->put("forked", "0", {.guard = {&*lock}});
    } catch (const paxledger::ForkedError&) {
      lock.reset();
      db.reset();
      ::_exit(0);
    }
    ::_exit(1);
  }
  int status = -1;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(db->increment("forked", 100), 111);
  EXPECT_FALSE(db->try_lock("parent"));
}

TEST(InstalledClient, IncrementsInTransactionsAndWithATimeToLive) {
  Client db("cluster.yaml");
  EXPECT_EQ(db.increment_with_ttl("window", 2, 1h), 2);
  db.transact([](auto& txn) {
    txn.increment("window", 3);
    EXPECT_EQ(txn.get("window"), "5");
  });
  const auto commit = db.commit({.then = {paxledger::op::increment("window")}});
  EXPECT_EQ(commit.results.at(0).entries.at(0).value, "6");
  EXPECT_NE(db.entry("window").lease, 0U);
  EXPECT_THROW(db.commit({.then = {paxledger::op::increment("window", 1, {.lease = 1})}}),
               BadRequest);
  db.remove("window");
}

TEST(InstalledClient, CancelsAndPurgesDelayedMessages) {
  Client db("cluster.yaml");
  const auto reminders = db.topic("reminders");
  const std::uint64_t last = reminders.publish("last", {.delay = 2h});
  reminders.publish_many({"first", "second"}, {.delay = 1h});
  const paxledger::DelayedMessage first = reminders.delayed().at(0);
  EXPECT_EQ(first.value, "first");
  EXPECT_TRUE(reminders.cancel(first) && reminders.cancel(last));
  EXPECT_FALSE(reminders.cancel(first));
  EXPECT_EQ(reminders.purge(), 1U);
}

TEST(InstalledClient, GuardsWritesWithALock) {
  namespace op = paxledger::op;
  using paxledger::LockLost;
  Client db("cluster.yaml");
  std::uint64_t token = 0;
  {
    const auto lock = db.lock("g");
    token = lock.token();
    EXPECT_FALSE(db.try_lock("g"));
    EXPECT_THROW((void)db.lock("g", {.timeout = 10ms}), paxledger::Timeout);
    db.put("g/k", "1", {.guard = {&lock}});
    EXPECT_THROW(db.put("g/k", "2", {.if_revision = 0, .guard = {&lock}}), CompareFailed);
    EXPECT_FALSE(db.remove("g/none", {.guard = {&lock}}));
    const auto result = db.commit({.when = {op::missing("g/k")}, .otherwise = {op::get("g/k")}},
                                  {.guard = {&lock}});
    EXPECT_FALSE(result.succeeded);
    EXPECT_EQ(result.results.at(0).entries.at(0).value, "1");
    EXPECT_THROW(db.put_many({{"g/k", "2"}}, {.receipt = "file"}), BadRequest);
  }
  const auto lock = db.try_lock("g").value();
  EXPECT_GT(lock.token(), token);
  db.remove(lock.key());
  EXPECT_TRUE(lock.wait_lost(20s));
  EXPECT_THROW(lock.check(), LockLost);
  EXPECT_THROW(db.put("g/k", "3", {.guard = {&lock}}), LockLost);
  EXPECT_THROW(db.remove_prefix("g/", {.guard = {&lock}}), LockLost);
  EXPECT_THROW(db.transact([](auto& txn) { txn.remove("g/k"); }, {.guard = {&lock}}), LockLost);
  EXPECT_EQ(db.get("g/k"), "1");
}

TEST(InstalledClient, ElectsAndObserves) {
  Client db("cluster.yaml");
  const auto election = db.election("e");
  auto leaders = election.observe();
  EXPECT_TRUE(leaders.next(20s).value().deleted);
  auto term = election.lead("web-1");
  EXPECT_EQ(election.leader(), "web-1");
  EXPECT_THROW((void)election.lead("web-2", {.timeout = 0s}), paxledger::Timeout);
  term.release();
  EXPECT_EQ(leaders.next(20s).value().value, "web-1");
  EXPECT_TRUE(leaders.next(20s).value().deleted);
  EXPECT_EQ(election.leader(), std::nullopt);
}

TEST(InstalledClient, SharesTheMessagesOfATopic) {
  Client db("cluster.yaml");
  const auto jobs = db.topic("jobs");
  const auto first = jobs.publish("a");
  jobs.publish("b");
  EXPECT_EQ(jobs.subscribe().next(20s).value().revision, first);
  EXPECT_FALSE(jobs.subscribe({.only_new = true}).next(0s));
  auto workers = jobs.subscribe({.group = "workers"});
  EXPECT_EQ(workers.next(20s).value().value, "a");  // and gives it back
  auto again = workers.next(20s).value();
  EXPECT_EQ(again.attempt, 2U);
  db.transact([&](auto& txn) {
    txn.put("done", again.value);
    txn.ack(again);
  });
  EXPECT_EQ(db.get("done"), "a");
  EXPECT_THROW(again.ack(), paxledger::LockLost);
  workers.next(20s).value().ack();
  EXPECT_FALSE(workers.next(0s));
  workers.close();
  EXPECT_THROW(workers.next(), paxledger::ClosedError);
  jobs.retain({.count = 1});
  EXPECT_EQ(jobs.count(), 1U);
  jobs.remove();
  EXPECT_EQ(db.count("jobs#"), 0U);
  db.close();
  EXPECT_THROW(jobs.publish("c"), paxledger::ClosedError);
}

TEST(InstalledClient, PublishesAStreamInItsOrderAndStopsAtAFailure) {
  Client db("cluster.yaml");
  const auto events = db.topic("stream");
  const auto value_of = [](std::size_t index) {
    return index == 5000 ? std::string(3 << 20, 'x') : std::to_string(index);
  };
  auto reader = events.subscribe();
  paxledger::Publisher publisher = events.publisher();
  publisher.publish(value_of(0));
  EXPECT_EQ(reader.next(20s).value().value, "0") << "a lone message needs no flush";
  for (std::size_t i = 1; i < 20'000; ++i) publisher.publish(value_of(i));
  EXPECT_EQ(publisher.flush(), 20'000U);
  for (std::size_t i = 1; i < 20'000; ++i)
    ASSERT_TRUE(reader.next(20s).value().value == value_of(i)) << i;

  EXPECT_THAT([&] { publisher.publish(std::string((64 << 20) + 1, 'x')); },
              Throws<paxledger::TooLarge>(testing::Field(&paxledger::Exception::written, 20'000U)));
  EXPECT_THROW(publisher.publish("later"), paxledger::TooLarge);
  EXPECT_EQ(events.count(), 20'000U);
  events.retain({});
  EXPECT_FALSE(db.topics("stream").at("stream").retention.is_default);
  events.retain({.is_default = true});
  EXPECT_TRUE(db.topics("stream").at("stream").retention.is_default);

  Client other("cluster.yaml");
  paxledger::Publisher unflushed = other.topic("stream").publisher();
  for (int i = 0; i < 100; ++i) unflushed.publish("more");
  other.close();
  EXPECT_EQ(events.count(), 20'100U);
  events.remove();

  Client lost("cluster.yaml");
  lost.topic("stream").publisher({.timeout = 1ns}).publish("unseen");
  EXPECT_THROW(lost.close(), paxledger::Exception);
}

TEST(InstalledClient, WorksOnJobsAndSetsBadOnesAside) {
  Client db("cluster.yaml");
  const auto mail = db.topic("mail");
  EXPECT_TRUE(mail.add_group("senders"));
  mail.retain({.until_acked = true});
  mail.publish_many({"a", "b"});
  auto member = mail.subscribe({.group = "senders"});
  member.give_back(member.fetch(10, 20s));
  const auto batch = member.fetch(10, 20s);
  EXPECT_EQ(batch.at(1).attempt, 1U);
  member.ack(batch);
  EXPECT_EQ(mail.publish("c", {.id = "1"}), mail.publish("c", {.id = "1"}));
  db.transact([](auto& txn) { txn.publish("mail", "bad", {.delay = 100ms}); });
  EXPECT_THROW(mail.publish("d", {.delay = -1s}), BadRequest);

  const auto send = [](paxledger::Message& message) {
    if (message.value == "bad") throw std::runtime_error("no such user");
  };
  const auto has_dead = [&] { return mail.groups().at("senders").dead == 1; };
  mail.work(send, {.group = "senders",
                   .concurrency = 2,
                   .max_attempts = 2,
                   .backoff = {100ms},
                   .stop = has_dead});
  EXPECT_EQ(db.topics("mail").at("mail").messages, 1U);
  EXPECT_THAT(mail.dead("senders"),
              testing::ElementsAre(testing::FieldsAre("bad", testing::_, 2, "no such user")));
  EXPECT_EQ(mail.retry_dead("senders"), 1U);
  member.next(20s).value().reject("still not");
  EXPECT_EQ(mail.drop_dead("senders"), 1U);
  EXPECT_TRUE(mail.remove_group("senders"));
  EXPECT_THROW(mail.rewind("senders"), paxledger::NotFound);
}

TEST(InstalledClient, ReplaysTopicsBeyondTheirRetention) {
  Client db("cluster.yaml");
  const auto north = db.topic("wind/north");
  north.retain({.count = 1});
  const auto first = north.publish("1");
  db.transact([](auto& txn) {
    txn.publish("wind/south", "2");
    txn.publish("wind/north", paxledger::encode_frames({"3", ""}));
  });
  EXPECT_EQ(north.subscribe({.since = first - 1}).next(20s).value().value, "1");
  auto all = db.subscribe("wind/", {.since = first});
  EXPECT_EQ(all.next(20s).value().topic, "wind/south");
  EXPECT_THAT(paxledger::decode_frames(all.next(20s).value().value), testing::ElementsAre("3", ""));
  EXPECT_EQ(db.subscribe("wind/").next(20s).value().value, "2");
  EXPECT_THROW(std::ignore = north.subscribe({.group = "g", .since = 0}), BadRequest);
  EXPECT_THROW(std::ignore = db.subscribe("wind/", {.subscriber = "s"}), BadRequest);
}

TEST(InstalledClient, ContinuesAsANamedSubscriber) {
  Client db("cluster.yaml");
  const auto scans = db.topic("scans");
  EXPECT_TRUE(scans.add_subscriber("archive"));
  scans.publish_many({"a", "b", "c", "d"});
  {
    Client other("cluster.yaml");
    auto reader = other.topic("scans").subscribe({.subscriber = "archive"});
    reader.next(20s).value().ack();
    reader.next(20s).value().ack();
    EXPECT_NE(scans.subscribers().at("archive").holder, "");
    other.close();
  }
  EXPECT_EQ(db.topics("scans").at("scans").subscribers.at("archive").lag, 2U);
  auto reader = scans.subscribe({.subscriber = "archive"});
  auto third = reader.next(20s).value();
  EXPECT_EQ(third.value, "c");

  scans.rewind_subscriber("archive");
  third.ack();  // The acknowledgement comes too late to count.
  while (reader.next(20s).value().value != "a") {
  }
  EXPECT_EQ(scans.subscribers().at("archive").lag, 4U);
  EXPECT_EQ(scans.subscribe({.since = "all"}).next(20s).value().value, "a");
  scans.remove();
  EXPECT_THROW(while (reader.next(20s)){}, paxledger::NotFound);
  EXPECT_THROW(scans.rewind_subscriber("archive"), paxledger::NotFound);
  EXPECT_FALSE(scans.remove_subscriber("archive"));
}

TEST(InstalledClient, RepliesToRequests) {
  Client db("cluster.yaml");
  const auto resize = db.topic("resize");
  std::uint64_t early = 0;
  try {
    resize.request("dog", {.timeout = 0s});
  } catch (const paxledger::ReplyTimeout& timeout) {
    EXPECT_NE(timeout.taken(), true);
    early = timeout.request();
  }
  const auto answer = [](paxledger::Message& message) {
    if (message.value == "bad") throw std::runtime_error("no image");
    return message.value == "huge" ? std::string(3 << 20, 'x') : message.value + ".png";
  };
  const std::jthread server([&](const std::stop_token& token) {
    const auto stop = [&token] { return token.stop_requested(); };
    resize.serve(answer, {.group = "workers", .max_attempts = 1, .stop = stop});
  });
  EXPECT_EQ(resize.request("cat"), "cat.png");
  EXPECT_EQ(resize.reply_to(early), "dog.png");
  using paxledger::RequestFailed;
  EXPECT_THAT([&] { resize.request("bad"); },
              Throws<RequestFailed>(Property(&RequestFailed::error, "no image")));
  EXPECT_THAT([&] { resize.request("huge"); }, ThrowsMessage<RequestFailed>(HasSubstr("bytes")));
  EXPECT_THROW(std::ignore = resize.reply_to(early - 1), paxledger::RequestDropped);
}

// A copy would read the bytes, and so crash.
TEST(InstalledClient, RefusesOversizedInputBeforeItCopiesIt) {
  constexpr std::size_t kBytes = std::size_t{128} << 20;
  void* const memory = ::mmap(nullptr, kBytes, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  ASSERT_EQ(::mprotect(static_cast<char*>(memory) + kBytes / 2, kBytes / 2, PROT_NONE), 0);
  const std::string_view huge(static_cast<const char*>(memory), kBytes);
  Client db("cluster.yaml");
  using paxledger::TooLarge;
  EXPECT_THROW(db.topic("t").publish(huge), TooLarge);
  EXPECT_THROW(db.topic("t").request(huge), TooLarge);
  EXPECT_THROW(db.transact([&](auto& txn) { txn.put("k", huge); }), TooLarge);
  EXPECT_THROW(db.transact([&](auto& txn) { txn.publish("t", huge); }), TooLarge);
  EXPECT_THROW(db.transact([&](auto& txn) { txn.get(huge); }), TooLarge);
  EXPECT_THROW(db.scan(huge), TooLarge);
  EXPECT_THROW(db.count(huge), TooLarge);
  EXPECT_THROW(db.remove_prefix(huge), TooLarge);
  EXPECT_THROW(db.entry(huge), TooLarge);
  EXPECT_THROW(db.topics(huge), TooLarge);
  EXPECT_THROW(std::ignore = db.election("e").lead(huge), TooLarge);
  EXPECT_THROW(std::ignore = db.subscribe(huge), BadRequest);
  ::munmap(memory, kBytes);
}

TEST(InstalledClient, WorksOnAtTheDataLimitAndSaysSo) {
  Client db("cluster.yaml");
  const paxledger::Topic reports = db.topic("reports");
  reports.publish("large");
  std::vector<std::uint64_t> attempts;
  std::string warnings;
  const auto write = [&](paxledger::Message& message) {
    EXPECT_FALSE(message.in_doubt());
    attempts.push_back(message.attempt);
    if (attempts.size() == 1) throw paxledger::DataLimit("full");
  };
  reports.work(write, {.group = "writers",
                       .max_attempts = 1,
                       .idle = 100ms,
                       .keep_in_outage = true,
                       .warn = [&](const std::string& text) { warnings += text; }});
  EXPECT_THAT(attempts, testing::ElementsAre(1, 1));
  EXPECT_THAT(warnings, testing::HasSubstr("the data is at its limit"));
}

TEST(InstalledClient, SeesItsOwnWritesInATransactionOrGivesUp) {
  Client db("cluster.yaml");
  db.put_many({{"o/a", "1"}, {"o/c", "3"}});
  db.transact([](paxledger::Transaction& txn) {
    txn.remove_prefix("o/");
    txn.put("o/b", "2", {.ttl = 1h});
    EXPECT_THAT(txn.get_many({"o/a", "o/b"}), testing::ElementsAre(std::nullopt, "2"));
    EXPECT_EQ(txn.scan(paxledger::op::prefix("o/"), {.reverse = true, .limit = 1}).at(0).key,
              "o/b");
  });
  EXPECT_THAT(keys_of(db.scan("o/")), testing::ElementsAre("o/b"));
  EXPECT_NE(db.entry("o/b").lease, 0U);
  const auto lose = [&db](paxledger::Transaction& txn) {
    txn.put("o/d", txn.get("o/b").value());
    db.put("o/b", "changed");
  };
  EXPECT_THROW(db.transact(lose, {.retry_for = 50ms}), paxledger::Conflict);
  EXPECT_EQ(db.get("o/d"), std::nullopt);
}

TEST(InstalledClient, GetsReceiptsAndReadsTheChain) {
  Client db("cluster.yaml");
  auto put = db.futures().put("paid", "17", {.receipt = "paid.receipt"});
  const auto revision = put.get();
  EXPECT_EQ(db.trusted_keys(), db.member_keys());
  EXPECT_THAT(db.checkpoint(), HasSubstr("node-1"));
  std::vector<std::string> lines;
  db.chain([&](const paxledger::Block& block) {
    for (const auto& command : block.commands) lines.push_back(command.text + command.outcome);
  });
  EXPECT_THAT(lines, testing::Contains(
                         testing::AllOf(HasSubstr("paid"), HasSubstr(std::to_string(revision)))));
  EXPECT_THAT(db.admin(1, "status"), HasSubstr("leader"));
  EXPECT_EQ(db.get("paid", {.node = 1}), "17");
  EXPECT_THROW(db.get("paid", {.node = 2}), BadRequest);
  Client doubting("cluster.yaml", {.keys = "other.pub"});
  EXPECT_THROW(doubting.put("paid", "18", {.receipt = "none"}), paxledger::ReceiptError);
  EXPECT_EQ(db.get("paid"), "18");
}

TEST(InstalledClient, CachesAPrefix) {
  Client db("cluster.yaml");
  db.put("flags/a", "1");
  const auto flags = db.cache("flags/");
  EXPECT_EQ(flags.get("flags/a"), "1");
  db.remove("flags/a");
  EXPECT_TRUE(flags.wait(db.put("flags/b", "2"), 20s));
  EXPECT_THAT(flags.copy(), testing::ElementsAre(testing::Pair("flags/b", "2")));
}

}  // namespace
