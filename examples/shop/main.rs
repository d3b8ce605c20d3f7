//! A shop that stores nothing itself: customers are `user`s, money is in `wallet`s, orders are `event`s, receipts are
//! `file`s, and `cron` triggers the daily report. Each accepted order is paid once, even if a node or the shop dies.
//!
//! ```text
//! commons dev &
//! shop serve 127.0.0.1:9000 &
//! shop signup ada@example.com 'a long password'
//! shop buy $(shop login ada@example.com 'a long password') order-1 tea
//! commons call file List --project shop
//! ```
//!
//! Set `COMMONS_NODE` and `COMMONS_TOKEN` to use a cluster other than that of `commons dev`.

use anyhow::{Context, Result, bail, ensure};
use client::{Client, Error};
use serde::{Deserialize, Serialize};
use services::{cron, event, file, user, wallet};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// The price of each item, in cents.
const PRICES: [(&str, i64); 3] = [("tea", 30), ("mug", 800), ("samovar", 25_000)];
const WELCOME_GIFT: i64 = 1_000;
/// The name of the shop's wallet, file project, topic, consumer group and schedule.
const SHOP: &str = "shop";

#[derive(Serialize, Deserialize)]
struct Order {
    /// The customer chooses the id. Ordering again with the same id counts as the same order.
    id: String,
    customer: String,
    item: String,
    price: i64,
}

#[tokio::main]
async fn main() -> Result<()> {
    let client = Client::builder().deadline(Duration::from_secs(30)).connect().await?;
    let args: Vec<String> = std::env::args().skip(1).collect();
    match args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["signup", email, password] => sign_up(&client, email, password).await,
        ["login", email, password] => log_in(&client, email, password).await,
        ["buy", session, order, item] => buy(&client, session, order, item).await,
        ["serve", address] => serve(&client, address).await,
        _ => bail!("shop signup EMAIL PASSWORD | login EMAIL PASSWORD | buy SESSION ORDER ITEM | serve ADDRESS"),
    }
}

/// Creates the wallet before the user, so that a crash cannot leave a customer without a wallet.
async fn sign_up(client: &Client, email: &str, password: &str) -> Result<()> {
    let id = client.call(wallet::CreateRequest::default()).await?.account.id;
    let gift = wallet::CreditRequest { amount: WELCOME_GIFT, reference: "welcome".into(), ..Default::default() };
    client.call(wallet::CreditRequest { id: id.clone(), ..gift }).await?;
    let (username, email, password) = (id.clone(), email.into(), password.into());
    let made =
        client.call(user::CreateRequest { id: id.clone(), username, email, password, ..Default::default() }).await;
    if made.as_ref().is_err_and(is_refusal) {
        client.call(wallet::DeleteRequest { id }).await?;
    }
    println!("{}", made?.account.id);
    Ok(())
}

async fn log_in(client: &Client, email: &str, password: &str) -> Result<()> {
    let login = user::LoginRequest { email: email.into(), password: password.into(), ..Default::default() };
    println!("{}", client.call(login).await?.session.id);
    Ok(())
}

/// Places an order with a single write, which publishes an event. The event's consumer charges it and saves the
/// receipt.
async fn buy(client: &Client, session: &str, id: &str, item: &str) -> Result<()> {
    let is_plain = id.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    ensure!(is_plain && (1..=40).contains(&id.len()), "an order id must be 1 to 40 letters, digits or dashes");
    let (_, price) = PRICES.into_iter().find(|(name, _)| *name == item).context("we do not sell that")?;
    let customer = client.call(user::ReadSessionRequest { session_id: session.into() }).await?.account.id;
    let order = Order { id: id.into(), customer, item: item.into(), price };
    let message = serde_json::from_value(serde_json::to_value(order)?)?;
    client.call(event::PublishRequest { topic: SHOP.into(), message, ..Default::default() }).await?;
    Ok(())
}

async fn serve(client: &Client, address: &str) -> Result<()> {
    let listener = TcpListener::bind(address).await?;
    match client.call(wallet::CreateRequest { id: SHOP.into(), ..Default::default() }).await {
        Err(error) if !error.is(&wallet::ALREADY_EXISTS) => return Err(error.into()),
        _ => {}
    }
    // Recreate the schedule, because the shop's address may have changed.
    client.call(cron::DeleteRequest { id: SHOP.into() }).await?;
    let (name, description) = ("Daily report".into(), "Writes down what is in the till".into());
    let (interval, callback) = ("0 0 * * *".into(), format!("http://{}/", listener.local_addr()?));
    client.call(cron::ScheduleRequest { id: SHOP.into(), name, description, interval, callback }).await?;
    let reporter = client.clone();
    tokio::spawn(async move {
        while let Ok((caller, _)) = listener.accept().await {
            // If the report fails, the request gets no response, so cron retries it.
            tokio::spawn(report(reporter.clone(), caller));
        }
    });
    loop {
        if let Err(error) = work(client).await {
            eprintln!("shop: {error:#}; retrying");
        }
        // tidy: sleep because retrying at once does not help while the cluster is down
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// Charges each order. An order is redelivered until it is acknowledged.
async fn work(client: &Client) -> Result<()> {
    // With this early offset, a new consumer group also gets the orders placed before it existed. An existing group
    // continues where it stopped.
    let offset = serde_json::from_value("2000-01-01T00:00:00Z".into())?;
    let all = event::ConsumeRequest { offset, manual_ack: true, ack_wait: 5, ..Default::default() };
    let mut orders = client.stream(event::ConsumeRequest { topic: SHOP.into(), group: SHOP.into(), ..all }).await?;
    while let Some(event) = orders.next().await.transpose()? {
        charge(client, serde_json::from_value(event.message.0.into())?).await?;
        client.call(event::AckRequest { topic: SHOP.into(), group: SHOP.into(), ids: vec![event.id] }).await?;
    }
    Ok(())
}

/// Charges an order and saves its receipt. This is safe to repeat: the transfer has an idempotency key, and the receipt
/// is the same each time.
async fn charge(client: &Client, Order { id, customer, item, price }: Order) -> Result<()> {
    let receipt = format!("receipts/{customer}/{id}");
    let (to_id, reference) = (SHOP.into(), item.clone());
    let payment = wallet::TransferRequest {
        from_id: customer,
        to_id,
        amount: price,
        reference,
        visible: true,
        idempotency_key: id,
    };
    match client.call(payment).await {
        Ok(_) => save(client, &receipt, format!("{item}: paid {price}")).await,
        Err(error) if error.is(&wallet::INSUFFICIENT_CREDIT) => {
            save(client, &receipt, format!("{item}: declined")).await
        }
        // The order id was already used for a different purchase. Keep that order and its receipt.
        Err(error) if error.is(&wallet::KEY_REUSED) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// Handles cron's request by writing the report. Anyone may trigger the report, so the signature is not checked.
async fn report(client: Client, mut caller: TcpStream) -> Result<()> {
    let mut head = BufReader::new((&mut caller).take(8 << 10)).lines();
    while head.next_line().await?.is_some_and(|line| !line.is_empty()) {}
    let till = client.call(wallet::BalanceRequest { id: SHOP.into() }).await?.balance;
    save(&client, "report", format!("{till} in the till")).await?;
    Ok(caller.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await?)
}

async fn save(client: &Client, path: &str, content: String) -> Result<()> {
    let file = file::Record { project: SHOP.into(), path: path.into(), content, ..Default::default() };
    client.call(file::SaveRequest { file, ..Default::default() }).await?;
    Ok(())
}

/// Returns whether the call was refused, and so certainly had no effect.
fn is_refusal(error: &Error) -> bool {
    error.answer().is_some_and(|answer| answer.is_refusal())
}
