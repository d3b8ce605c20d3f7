//! What the services that run users' code share. Such code is called a *guest*.
//!
//! | module | contents |
//! |---|---|
//! | [`engine`] | the interface of the sandbox, which the crate `wasm` implements |
//! | [`gateway`] | the interface through which a guest calls services, which the server implements |
//! | [`http`] | requests and responses, and how the server passes a public request to a service |
//! | [`settings`] | a guest's environment, scopes and limits |
//! | [`run`] | one invocation, with the host calls `fetch` and `commons.call` |
//! | [`visit`] | how bodies stream between a visitor and a guest |
//! | [`replies`], [`effects`] | an invocation that may be retried, and one attempt of it with its journal |
//! | [`deployments`] | a guest's versions and uploads, and the switch between versions |
//! | [`code`], [`logs`], [`directory`] | stored code, stored log lines, and ids that are unique in the cluster |
//! | [`triggers`] | the timers and delays with which schedules and topics invoke a guest |
//! | [`site`] | the host names of apps, and the limits of their archives |
//! | [`testing`] | an engine and a gateway for `Sandbox` tests |

mod announcement;
mod attempts;
mod built_in;
pub mod code;
mod daily_budget;
pub mod deployments;
pub mod directory;
pub mod effects;
#[doc(hidden)]
pub mod endpoint;
pub mod engine;
mod fetches;
pub mod gateway;
mod host;
pub mod http;
mod journal;
#[doc(hidden)]
pub mod limit;
pub mod logs;
mod observed;
mod outbound;
mod outdated;
#[doc(hidden)]
pub mod rates;
#[doc(hidden)]
pub mod reader;
pub mod reasons;
mod released_text;
pub mod replies;
mod resources;
#[doc(hidden)]
pub mod retries;
#[cfg(test)]
mod retry_tests;
pub mod run;
mod running;
mod secrets;
pub mod settings;
#[cfg(test)]
mod simulation;
pub mod site;
mod spans;
#[cfg(test)]
mod stored_tests;
mod streams;
pub mod testing;
pub mod triggers;
pub mod visit;
mod visitors;
