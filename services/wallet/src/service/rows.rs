//! The rows that are stored for a wallet.

use crate::api::audit::Remedy;
use crate::api::{Account, DEFAULT_ID, HOLDS_MAX, Hold, INVALID_ACCOUNT, InFlight, Transaction};
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;

/// The wallet itself.
pub static WALLET: Row<Wallet> = Row::new("wallet").version(2);
/// The visible transactions, by number. This table and [`HIDDEN`] share one sequence without gaps, which gives the
/// commit order. They are separate so that a page of visible transactions reads no hidden ones.
pub static SHOWN: Table<u64, Entry> = Table::new("shown");
/// The hidden transactions, which are kept only for audits.
pub static HIDDEN: Table<u64, Entry> = Table::new("hidden");
/// Open holds by id.
pub static HOLDS: Table<String, Held> = Table::new("holds").expiring();
/// Transfers from this wallet that are not known to have arrived, by id.
pub static SENT: Table<String, Sent> = Table::new("sent");
/// Stored replies, by operation and the caller's idempotency key.
pub static KEYS: Table<(String, String), KeyRecord> = Table::new("keys").version(2).expiring_with_grace();
/// When a wallet with this id was last deleted. It is written for wallets that may have had transfers.
pub static DELETED: Row<Time> = Row::new("deleted").expiring();
/// What audits have done about transfers, by transfer id.
pub static REPAIRS: Table<String, Repaired> = Table::new("repairs");
/// The transfers that their other wallet has reported. If that wallet loses its report, while the operator's correction
/// survives in this one, this row survives too.
pub static REPORTED: Table<String, ()> = Table::new("reported");
/// Exists if a wallet with this id was deleted while it may have had transactions dated in the future. Times then do
/// not show whether a transfer came before that deletion.
pub static MISDATED: Row<()> = Row::new("misdated");

/// How long the deletion of a wallet is recorded.
pub const DELETION_KEPT: Duration = Duration::from_secs(7 * 86_400);

/// A wallet's settings, balance and counters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wallet {
    pub name: String,
    pub description: String,
    pub currency: String,
    /// How far the balance may go below zero. The sum of the balance, this limit and the amount in flight fits in an
    /// int64, so neither the available amount nor a refund can overflow.
    pub overdraft_limit: i64,
    /// The sum of all entries. It is never negative by more than the overdraft limit.
    pub balance: i64,
    /// The sum of all credits.
    pub credited: u128,
    /// Number of the next entry.
    pub entries: u64,
    /// The latest expiry of any hold. After it, the table of holds need not be read.
    pub holds_until: Time,
    /// The total amount and the number of the outgoing transfers that are not known to have arrived.
    pub in_flight: i64,
    pub transfers: u32,
}

/// The `default` wallet, which exists even if it has no row.
impl Default for Wallet {
    fn default() -> Wallet {
        Wallet::new("Default account".into(), String::new(), String::new(), 0)
    }
}

impl Wallet {
    pub fn new(name: String, description: String, currency: String, overdraft_limit: i64) -> Wallet {
        let holds_until = wire::Rfc3339(0);
        let (balance, credited, entries, in_flight, transfers) = (0, 0, 0, 0, 0);
        Wallet {
            name,
            description,
            currency,
            overdraft_limit,
            balance,
            credited,
            entries,
            holds_until,
            in_flight,
            transfers,
        }
    }

    pub fn account(self, id: &str) -> Account {
        let Wallet { name, description, currency, overdraft_limit, balance, .. } = self;
        Account { id: id.to_string(), name, description, balance, currency, overdraft_limit }
    }

    /// Returns the amount that can be spent while `held` is reserved by holds.
    pub fn available(&self, held: i64) -> i64 {
        // In this order no step overflows an int64, because the held amount was once available.
        self.balance + self.overdraft_limit - held
    }

    /// Whether the balance can grow by `amount` without overflowing.
    pub fn has_room_for(&self, amount: i64) -> bool {
        let most = i64::MAX - self.overdraft_limit - self.in_flight;
        self.balance.checked_add(amount).is_some_and(|balance| balance <= most)
    }
}

/// A transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub id: String,
    pub created: Time,
    /// Positive for a credit and negative for a debit.
    pub amount: i64,
    pub reference: String,
    pub metadata: BTreeMap<String, String>,
    /// The wallet's running totals, including this entry. A statement is the difference between the totals of two
    /// entries.
    pub balance: i64,
    pub credited: u128,
}

impl Entry {
    pub fn transaction(self, visible: bool) -> Transaction {
        let Entry { id, created, amount, reference, metadata, balance, .. } = self;
        Transaction { id, created, amount, reference, metadata, balance, visible }
    }
}

/// An open hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Held {
    pub amount: i64,
    pub reference: String,
    pub visible: bool,
    pub metadata: BTreeMap<String, String>,
    pub created: Time,
    pub expires: Time,
}

impl Held {
    pub fn hold(&self, id: String) -> Hold {
        let Held { amount, reference, created, expires, .. } = self.clone();
        Hold { id, amount, reference, created, expires }
    }
}

/// A transfer that left and is not known to have arrived.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sent {
    pub to_id: String,
    pub amount: i64,
    pub reference: String,
    pub visible: bool,
    pub created: Time,
    /// Its idempotency key, if it has one.
    pub key: String,
}

impl Sent {
    pub fn in_flight(self, transfer_id: String) -> InFlight {
        let Sent { to_id, amount, reference, created, .. } = self;
        InFlight { transfer_id, to_id, amount, reference, created }
    }
}

/// The remedies that audits have applied to a transfer in one wallet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Repaired {
    pub count: u64,
    pub last: Remedy,
}

/// The request and the result that are stored under an idempotency key. The result is `None` while a transfer is in
/// flight.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyRecord {
    pub asked: Fingerprint,
    pub answer: Option<Answer>,
}

/// The part of a request that must be the same when its idempotency key is used again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint {
    pub amount: i64,
    /// The request's reference or, for a capture, the id of its hold.
    pub reference: String,
    pub ttl: i64,
    pub metadata: BTreeMap<String, String>,
    /// For a transfer, the id of the receiving wallet.
    pub to_id: String,
}

/// The result of a call that moves or holds money: the new balance, or a hold and the amount that is still available.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    pub amount: i64,
    pub hold: Option<Hold>,
}

/// Returns the wallet that this call addresses, if it exists. The `default` wallet always exists.
pub fn find(rows: &impl Read) -> Result<Option<Wallet>> {
    let stored = rows.get(&WALLET)?;
    Ok(stored.or_else(|| (rows.key() == DEFAULT_ID).then(Wallet::default)))
}

/// The open holds of a wallet.
pub fn open_holds(rows: &impl Read, wallet: &Wallet) -> Result<Vec<(String, Held)>> {
    if wallet.holds_until <= rows.now() {
        return Ok(vec![]);
    }
    rows.scan(&HOLDS).take(HOLDS_MAX)
}

/// Returns the total amount of a wallet's open holds.
pub fn held(rows: &impl Read, wallet: &Wallet) -> Result<i64> {
    Ok(open_holds(rows, wallet)?.iter().map(|(_, held)| held.amount).sum())
}

pub fn unknown() -> Error {
    INVALID_ACCOUNT.because("invalid account")
}
