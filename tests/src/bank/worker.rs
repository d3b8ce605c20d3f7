//! The bank account actor in Rust, and the message types for both the Rust and the JavaScript actor. `account.js` has
//! the same class in JavaScript.

use client::actor::{Actor, Class, Context, Failure, Handle, Message, Methods, RowRange};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};

/// This amount, multiplied by the state's version, is added to the stored balance. Code that misreads the version
/// therefore gets a wrong total.
const OFFSET: i64 = 1_000_000;

/// The number of the deployment to which this process belongs.
pub static CODE: AtomicUsize = AtomicUsize::new(0);

#[derive(Serialize, Deserialize)]
pub struct Account<const VERSION: u32 = 1> {
    stored: i64,
    transfers: u64,
    sent: BTreeMap<String, u64>,
    received: BTreeMap<String, u64>,
    disorder: u64,
}

#[derive(Serialize, Deserialize)]
pub struct Fund(pub i64);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Transfer {
    pub to: String,
    pub amount: i64,
    pub fail: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Receipt {
    pub number: u64,
    pub balance: i64,
    pub code: usize,
}

#[derive(Serialize, Deserialize)]
struct Deposit {
    amount: i64,
    number: u64,
}

#[derive(Serialize, Deserialize)]
pub struct Audit;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Statement {
    pub balance: i64,
    pub transfers: u64,
    /// The sum of the account's rows.
    pub paid: i64,
    /// The number of deposits that arrived out of order.
    pub disorder: u64,
}

impl<const VERSION: u32> Default for Account<VERSION> {
    fn default() -> Self {
        let (sent, received) = Default::default();
        Account { stored: OFFSET * i64::from(VERSION), transfers: 0, sent, received, disorder: 0 }
    }
}

impl<const VERSION: u32> Account<VERSION> {
    fn balance(&self) -> i64 {
        self.stored - OFFSET * i64::from(VERSION)
    }
}

impl<const VERSION: u32> Class for Account<VERSION> {
    const NAME: &'static str = "Account";
}

impl<const VERSION: u32> Actor for Account<VERSION> {
    const STATE_VERSION: u32 = VERSION;

    fn methods() -> Methods<Self> {
        Methods::new().with::<Fund>().with::<Transfer>().with::<Deposit>().with::<Audit>()
    }

    fn upgrade(mut state: Value, from: u32) -> Result<Value, Failure> {
        state["stored"] = (state["stored"].as_i64().ok_or("no balance")? + OFFSET * i64::from(VERSION - from)).into();
        Ok(state)
    }
}

impl<const VERSION: u32> Message<Account<VERSION>> for Fund {
    const METHOD: &'static str = "fund";
    type Reply = ();
}

impl<const VERSION: u32> Handle<Fund> for Account<VERSION> {
    async fn handle(&mut self, Fund(amount): Fund, _: &mut Context<Self>) -> Result<(), Failure> {
        self.stored += amount;
        Ok(())
    }
}

impl<const VERSION: u32> Message<Account<VERSION>> for Transfer {
    const METHOD: &'static str = "transfer";
    type Reply = Receipt;
}

impl<const VERSION: u32> Handle<Transfer> for Account<VERSION> {
    async fn handle(
        &mut self,
        Transfer { to, amount, fail }: Transfer,
        cx: &mut Context<Self>,
    ) -> Result<Receipt, Failure> {
        self.stored -= amount;
        self.transfers += 1;
        let number = self.sent.entry(to.clone()).or_default();
        *number += 1;
        cx.send::<Self>(&to, Deposit { amount, number: *number });
        cx.rows().put(self.transfers.to_string(), amount)?;
        cx.emit("paid", self.transfers);
        // The failures come last, to test that a failed call discards all the changes above.
        if fail {
            return Err(format!("failed at transfer {}", self.transfers).into());
        }
        if self.balance() < 0 {
            return Err(Failure::refusal("insufficient", format!("{} is missing", -self.balance())));
        }
        Ok(Receipt { number: self.transfers, balance: self.balance(), code: CODE.load(Ordering::Relaxed) })
    }
}

impl<const VERSION: u32> Message<Account<VERSION>> for Deposit {
    const METHOD: &'static str = "deposit";
    type Reply = ();
}

impl<const VERSION: u32> Handle<Deposit> for Account<VERSION> {
    async fn handle(&mut self, Deposit { amount, number }: Deposit, cx: &mut Context<Self>) -> Result<(), Failure> {
        let received = self.received.entry(cx.sender().ok_or("no sender")?.1.into()).or_default();
        *received += 1;
        self.disorder += u64::from(number != *received);
        self.stored += amount;
        Ok(())
    }
}

impl<const VERSION: u32> Message<Account<VERSION>> for Audit {
    const METHOD: &'static str = "audit";
    type Reply = Statement;
}

impl<const VERSION: u32> Handle<Audit> for Account<VERSION> {
    async fn handle(&mut self, _: Audit, cx: &mut Context<Self>) -> Result<Statement, Failure> {
        let rows = cx.rows().list::<i64>(RowRange::default().limit(usize::MAX)).await?;
        let paid = rows.iter().map(|(_, amount)| amount).sum();
        Ok(Statement { balance: self.balance(), transfers: self.transfers, paid, disorder: self.disorder })
    }
}
