//! Credits a wallet and reads it. Run a node (`commons dev`), then: `cargo run -p client --example wallet`.

use client::{Client, Error};
use services::wallet;

#[tokio::main]
async fn main() -> Result<(), Error> {
    let node = std::env::var("COMMONS_NODE").unwrap_or_else(|_| "127.0.0.1:7070".into());
    let client = Client::connect(node).await?;

    // The credit is applied once even if the client retries, because every attempt carries the same request id.
    let tip = wallet::CreditRequest { amount: 5, reference: "tip".into(), ..Default::default() };
    let credited = client.call(tip).await?;
    println!("balance {}", credited.balance);

    let read = client.call(wallet::BalanceRequest::default()).await?;
    assert!(read.balance >= 5, "the balance should include the credit, unless another client spent it");

    // A refusal is matched by its reason, never by its text.
    let rent = wallet::DebitRequest { amount: i64::MAX, reference: "rent".into(), ..Default::default() };
    match client.call(rent).await {
        Err(error) if error.is(&wallet::INSUFFICIENT_CREDIT) => println!("not enough for the rent: {error}"),
        other => println!("unexpected result: {other:?}"),
    }
    Ok(())
}
