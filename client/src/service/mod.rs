//! Calls and serves the endpoints that a package or a project declares, with types.
//!
//! ```no_run
//! use client::service::{Call, Endpoint, Failure};
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Serialize, Deserialize)]
//! struct Quote {
//!     item: String,
//! }
//!
//! #[derive(Serialize, Deserialize)]
//! struct Price {
//!     cents: i64,
//! }
//!
//! impl Endpoint for Quote {
//!     const NAME: &str = "Quote";
//!     type Reply = Price;
//! }
//!
//! async fn quote(request: Quote, _: Call) -> Result<Price, Failure> {
//!     match request.item.as_str() {
//!         "tea" => Ok(Price { cents: 350 }),
//!         _ => Err(Failure::refusal("unknown_item", "we do not sell that")),
//!     }
//! }
//!
//! # async fn example(client: client::Client) -> Result<(), client::Error> {
//! let prices = client.service("shop-prices");
//! tokio::spawn(prices.serve().handle(quote).into_future());
//! println!("{}", prices.call(Quote { item: "tea".into() }).await?.cents);
//! # Ok(()) }
//! ```

mod caller;
mod handler;
mod server;

pub use caller::{CallError, Endpoint, Service};
pub use handler::{Call, Failure, User};
pub use server::Server;
