//! A pure check, for audits and tests, that several wallets add up although they were read while money moved between
//! them.
//!
//! The wallets are not read at one instant: the payer may be read before a transfer and the payee after it, or the
//! other way round. Sums are therefore matched by transfer id (P10). Amounts that left but were not seen to arrive are
//! added, and amounts that arrived but were not seen to leave are subtracted. The result is the same for every reading.

use super::api::Transaction;
use std::collections::BTreeMap;
use std::fmt;

/// What wallets hold together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sums {
    pub balances: i128,
    /// Debits of transfers without their credit or refund.
    pub in_flight: i128,
    /// Credits of transfers without their debit.
    pub ahead: i128,
}

/// Money was lost, made or moved twice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A wallet's transactions do not add up to the balance that this one of them says.
    Replay { wallet: String, transaction: String },
    /// There are two of one kind, or a credit and a refund.
    Twice { transfer: String },
    /// Its two sides say different amounts or wallets.
    Unequal { transfer: String },
    /// It came back and never left.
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

/// Payer, payee, amount.
type Side<'a> = (&'a str, &'a str, i128);

impl Sums {
    /// The same at every reading, but for what came from outside or went there.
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

/// Wallets by id, each with its transactions from the first one on, hidden ones too, as `Transactions` pages them:
/// those are appended to only, so pages of several moments are the wallet as it was at the last.
///
/// A deleted wallet takes its side of its transfers along: they are seen as in flight or ahead for ever.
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
