//! The Rust client for Commons. It makes typed calls, retries them safely and reads streams.
//!
//! This example needs a running node, which `commons dev` starts:
//!
//! ```no_run
//! use client::{Client, Error};
//! use services::wallet;
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Error> {
//!     let client = Client::connect("127.0.0.1:7070").await?;
//!
//!     let tip = wallet::CreditRequest { amount: 5, reference: "tip".into(), ..Default::default() };
//!     println!("the balance is {}", client.call(tip).await?.balance);
//!
//!     // Match an error by its reason, not by its text.
//!     let rent = wallet::DebitRequest { amount: 900, reference: "rent".into(), ..Default::default() };
//!     match client.call(rent).await {
//!         Ok(paid) => println!("the balance is {}", paid.balance),
//!         Err(error) if error.is(&wallet::INSUFFICIENT_CREDIT) => println!("not enough credit"),
//!         Err(error) => return Err(error),
//!     }
//!     Ok(())
//! }
//! ```
//!
//! # Retries
//!
//! A call that can change state gets a request id before its first attempt and keeps it for every retry. A retry after
//! a lost connection therefore returns the reply of the first attempt instead of running the call again (P5). If the
//! retries fail too, [`Error::outcome`] says whether the call did not run or its outcome is unknown. To retry from your
//! own code or from another process, choose the id with [`Client::with_request_id`].
//! A call to `ai` that may have run is not retried, because that service stores no replies and would charge again.
//!
//! The client never retries a call under a new id. It also defines no request types: those come with each service.

pub mod actor;
mod budget;
mod builder;
mod call;
mod direct;
mod error;
mod link;
mod pool;
mod routing;
pub mod service;
mod session;
mod stream;
mod tls;
mod transaction;
#[doc(hidden)]
pub mod tunnel;
mod warnings;
mod worker;
pub mod workflow;

pub use builder::Builder;
pub use call::{Client, Reply};
pub use error::Error;
pub use stream::Items;
pub use transaction::Transaction;
pub use wire::frame::Trace;
pub use wire::{Outcome, Reason, Request};
pub use worker::{Job, Worker};
