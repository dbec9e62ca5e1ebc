// The steps of tests/etcd/test_libraries.py with the npm package etcd3.
import assert from "node:assert/strict";
import {once} from "node:events";
import {Etcd3} from "etcd3";

const logIn = (username) => new Etcd3({hosts: process.argv[2], auth: {username, password: "secret"}});
const client = logIn("root");

await client.put("k").value("1");
assert((await client.if("k", "Value", "==", "1").then(client.put("k").value("2")).commit()).succeeded);
console.log("keys");

const watcher = await client.watch().key("k").create();
const [[changed]] = await Promise.all([once(watcher, "put"), client.put("k").value("3").exec()]);
assert.equal(changed.value.toString(), "3");
await watcher.cancel();
console.log("watch");

const lease = client.lease(60);
await lease.put("leased").value("");
assert.equal((await lease.keepaliveOnce()).TTL, "60");
await lease.revoke();
assert.equal(await client.get("leased"), null);
console.log("lease");

await client.lock("lock").do(() => assert.rejects(client.lock("lock").acquire(), /acquire a lock/));
console.log("lock");

const campaign = await client.election("vote").campaign("a").wait();
await campaign.proclaim("b");
const observer = await client.election("vote").observe();
assert.equal(observer.leader(), "b");
await observer.cancel();
await campaign.resign();
console.log("election");

const role = await client.role("reader").create();
await role.grant({permission: "Read", key: "k"});
await (await client.user("reader").create("secret")).addRole(role);
const reader = logIn("reader");
assert.equal(await reader.get("k"), "3");
await assert.rejects(reader.put("k").value("4").exec(), /permission denied/);
console.log("rights");

assert.notEqual((await client.maintenance.hash()).hash, 0);
assert.deepEqual((await client.maintenance.alarm({action: "Get"})).alarms, []);
console.log("maintenance");
reader.close();
client.close();
