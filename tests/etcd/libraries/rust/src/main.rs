//! The steps of tests/etcd/test_libraries.py with the crate etcd-client.
use etcd_client::*;
use std::time::Duration;

async fn log_in(user: &str) -> Result<Client, Error> {
    let url = std::env::args().nth(1).expect("a URL");
    Client::connect([url], Some(ConnectOptions::new().with_user(user, "secret"))).await
}

async fn use_keys(client: &mut Client) -> Result<(), Error> {
    client.put("k", "1", None).await?;
    let (_watcher, mut changes) = client.watch("k", None).await?;
    let swap = Txn::new()
        .when([Compare::value("k", CompareOp::Equal, "1")])
        .and_then([TxnOp::put("k", "2", None)]);
    assert!(client.txn(swap).await?.succeeded());
    println!("keys");

    let changed = changes.message().await?.unwrap();
    assert_eq!(changed.events()[0].kv().unwrap().value(), b"2");
    println!("watch");
    Ok(())
}

async fn coordinate(client: &mut Client) -> Result<(), Error> {
    let lease = client.lease_grant(60, None).await?.id();
    let (mut keeper, mut renewals) = client.lease_keep_alive(lease).await?;
    keeper.keep_alive().await?;
    assert_eq!(renewals.message().await?.unwrap().ttl(), 60);
    println!("lease");

    let held = client.lock("lock", None).await?;
    let second = tokio::time::timeout(Duration::from_millis(200), client.lock("lock", None));
    assert!(second.await.is_err());
    client.unlock(held.key()).await?;
    println!("lock");

    let leader = client.campaign("vote", "a", lease).await?.take_leader();
    let mut observed = client.observe("vote").await?;
    let options = ProclaimOptions::new().with_leader(leader.unwrap());
    client.proclaim("b", Some(options)).await?;
    for value in [b"a", b"b"] {
        let seen = observed.message().await?.unwrap();
        assert_eq!(seen.kv().unwrap().value(), value);
    }
    println!("election");
    Ok(())
}

async fn administer(client: &mut Client) -> Result<(), Error> {
    client.user_add("reader", "secret", None).await?;
    client.role_add("reader").await?;
    let rights = Permission::read("k");
    client.role_grant_permission("reader", rights).await?;
    client.user_grant_role("reader", "reader").await?;
    let mut reader = log_in("reader").await?;
    assert_eq!(reader.get("k", None).await?.count(), 1);
    let refusal = reader.put("k", "3", None).await.unwrap_err();
    assert!(refusal.to_string().contains("permission denied"));
    println!("rights");

    let (mut pieces, mut size) = (client.snapshot().await?, 0);
    while let Some(piece) = pieces.message().await? {
        size += piece.blob().len();
    }
    assert_eq!(size % 512, 32);
    assert_ne!(client.hash_kv(0).await?.hash(), 0);
    println!("maintenance");
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let mut client = log_in("root").await?;
    use_keys(&mut client).await?;
    coordinate(&mut client).await?;
    administer(&mut client).await
}
