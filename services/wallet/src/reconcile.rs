//! A pure check, for audits and tests, that several wallets add up although they were read while money moved between
//! them.
//!
//! The wallets are not read at one instant: the payer may be read before a transfer and the payee after it, or the
//! other way round. Sums are therefore matched by transfer id (P10). Amounts that left but were not seen to arrive are
//! added, and amounts that arrived but were not seen to leave are subtracted. The result is the same for every reading.

use super::api::Transaction;
use std::collections::BTreeMap;
use std::fmt;

/// The totals of a set of wallets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sums {
    pub balances: i128,
    /// The sum of the transfer debits for which no credit or refund was seen.
    pub in_flight: i128,
    /// The sum of the transfer credits for which no debit was seen.
    pub ahead: i128,
}

/// An inconsistency which shows that money was lost, created or moved twice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The balance recorded in this transaction differs from the sum of the wallet's transactions up to it.
    Replay { wallet: String, transaction: String },
    /// The transfer has two transactions of the same kind, or both a credit and a refund.
    Twice { transfer: String },
    /// The two sides of the transfer disagree about the amount or the wallets.
    Unequal { transfer: String },
    /// The transfer was refunded but never debited.
    NeverLeft { transfer: String },
}

#[derive(Default)]
struct Sides<'a> {
    debit: Option<Side<'a>>,
    credit: Option<Side<'a>>,
    refund: Option<Side<'a>>,
    /// An audit took the credit back, because the debit was lost.
    reversal: Option<Side<'a>>,
}

/// One wallet's record of a transfer: the payer, the payee and the amount.
type Side<'a> = (&'a str, &'a str, i128);

impl Sums {
    /// Returns the total amount of money. It is the same whenever the wallets are read, unless money was credited or
    /// debited from outside.
    pub fn total(&self) -> i128 {
        self.balances + self.in_flight - self.ahead
    }

    pub fn at_rest(&self) -> bool {
        self.in_flight == 0 && self.ahead == 0
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Replay { wallet, transaction } => {
                write!(f, "wallet {wallet}: its transactions up to {transaction} do not add up to its recorded balance")
            }
            Fault::Twice { transfer } => write!(f, "transfer {transfer} happened twice"),
            Fault::Unequal { transfer } => write!(f, "the debit and the credit of transfer {transfer} differ"),
            Fault::NeverLeft { transfer } => write!(f, "transfer {transfer} was refunded but never debited"),
        }
    }
}

impl std::error::Error for Fault {}

/// Reconciles wallets, given by id, each with all of its transactions, including hidden ones, as `Transactions` returns
/// them. The history is append-only, so pages that were read at different times show the wallet as of the last page.
///
/// Deleting a wallet also deletes its side of its transfers, so those count as `in_flight` or `ahead` forever.
pub fn reconcile<'a>(wallets: impl IntoIterator<Item = (&'a str, &'a [Transaction])>) -> Result<Sums, Fault> {
    let mut sums = Sums::default();
    let mut transfers: BTreeMap<&str, Sides> = BTreeMap::new();
    for (wallet, transactions) in wallets {
        let mut balance = 0_i128;
        for transaction in transactions {
            balance += i128::from(transaction.amount);
            if balance != i128::from(transaction.balance) {
                return Err(Fault::Replay { wallet: wallet.into(), transaction: transaction.id.clone() });
            }
            if let Some(id) = transaction.metadata.get("transfer_id") {
                transfers.entry(id).or_default().add(id, wallet, transaction)?;
            }
        }
        sums.balances += balance;
    }
    for (id, sides) in transfers {
        sides.close(id, &mut sums)?;
    }
    Ok(sums)
}

impl<'a> Sides<'a> {
    fn add(&mut self, id: &str, wallet: &'a str, transaction: &'a Transaction) -> Result<(), Fault> {
        let end = |name: &str| transaction.metadata.get(name).map(String::as_str);
        let amount = i128::from(transaction.amount).abs();
        let (side, ends) = match (end("to_id"), end("from_id"), transaction.amount < 0) {
            (Some(to), None, true) => (&mut self.debit, (wallet, to, amount)),
            (Some(to), None, false) => (&mut self.refund, (wallet, to, amount)),
            (None, Some(from), false) => (&mut self.credit, (from, wallet, amount)),
            (None, Some(from), true) => (&mut self.reversal, (from, wallet, amount)),
            _ => return Err(Fault::Unequal { transfer: id.into() }),
        };
        match side.replace(ends) {
            Some(_) => Err(Fault::Twice { transfer: id.into() }),
            None => Ok(()),
        }
    }

    fn close(self, id: &str, sums: &mut Sums) -> Result<(), Fault> {
        let transfer = || id.to_string();
        let credit = match self.reversal {
            None => self.credit,
            reversal if reversal == self.credit => None,
            Some(_) => return Err(Fault::Unequal { transfer: transfer() }),
        };
        let arrived = match (credit, self.refund) {
            (Some(_), Some(_)) => return Err(Fault::Twice { transfer: transfer() }),
            (credit, refund) => credit.or(refund),
        };
        match (self.debit, arrived) {
            (Some(left), Some(arrived)) if left != arrived => Err(Fault::Unequal { transfer: transfer() }),
            (None, Some(_)) if self.refund.is_some() => Err(Fault::NeverLeft { transfer: transfer() }),
            (Some((.., amount)), None) => {
                sums.in_flight += amount;
                Ok(())
            }
            (None, Some((.., amount))) => {
                sums.ahead += amount;
                Ok(())
            }
            _ => Ok(()),
        }
    }
}
