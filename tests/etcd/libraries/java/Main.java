// The steps of tests/etcd/test_libraries.py with jetcd.
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.auth.Permission;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;

public final class Main {
  private Main() {}

  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, StandardCharsets.UTF_8);
  }

  static Client logIn(String url, String user) {
    return Client.builder().endpoints(url).user(bytes(user)).password(bytes("secret")).build();
  }

  static void step(String name, boolean passed) {
    System.out.println(passed ? name : "FAILED:" + name);
  }

  static void useKeys(Client client) throws Exception {
    var kv = client.getKVClient();
    var key = bytes("k");
    long first = kv.put(key, bytes("1")).get().getHeader().getRevision();
    var unchanged = new Cmp(key, Cmp.Op.EQUAL, CmpTarget.modRevision(first));
    var swap = kv.txn().If(unchanged).Then(Op.put(key, bytes("2"), PutOption.DEFAULT));
    step("keys", swap.commit().get().isSucceeded());

    var seen = new CompletableFuture<ByteSequence>();
    var since = WatchOption.builder().withRevision(first + 1).build();
    client.getWatchClient()
        .watch(key, since, answer -> seen.complete(answer.getEvents().get(0).getKeyValue().getValue()));
    step("watch", seen.get().equals(bytes("2")));
  }

  static void coordinate(Client client) throws Exception {
    var leases = client.getLeaseClient();
    long one = leases.grant(60).get().getID();
    long other = leases.grant(60).get().getID();
    step("lease", leases.keepAliveOnce(one).get().getTTL() == 60);

    var locks = client.getLockClient();
    var held = locks.lock(bytes("lock"), one).get().getKey();
    var waiting = locks.lock(bytes("lock"), other);
    Thread.sleep(200);
    boolean waited = !waiting.isDone();
    locks.unlock(held).get();
    step("lock", waited && !waiting.get().getKey().equals(held));

    var elections = client.getElectionClient();
    var leader = elections.campaign(bytes("vote"), one, bytes("a")).get().getLeader();
    elections.proclaim(leader, bytes("b")).get();
    step("election", elections.leader(bytes("vote")).get().getKv().getValue().equals(bytes("b")));
    elections.resign(leader).get();
  }

  static void administer(Client client, String url) throws Exception {
    var auth = client.getAuthClient();
    var name = bytes("reader");
    auth.userAdd(name, bytes("secret")).get();
    auth.roleAdd(name).get();
    auth.roleGrantPermission(name, bytes("k"), bytes("l"), Permission.Type.READ).get();
    auth.userGrantRole(name, name).get();
    try (var reader = logIn(url, "reader")) {
      var kv = reader.getKVClient();
      var refusal = kv.put(bytes("k"), name).handle((answer, error) -> "" + error).get();
      step("rights", kv.get(bytes("k")).get().getCount() == 1 && refusal.contains("permission denied"));
    }

    var maintenance = client.getMaintenanceClient();
    long size = maintenance.snapshot(new ByteArrayOutputStream()).get();
    step("maintenance", size % 512 == 32 && maintenance.listAlarms().get().getAlarms().isEmpty());
  }

  public static void main(String[] arguments) throws Exception {
    try (var client = logIn(arguments[0], "root")) {
      useKeys(client);
      coordinate(client);
      administer(client, arguments[0]);
    }
    System.exit(0); // the threads of the library would keep it running
  }
}
