//! `commons test` runs a project's tests in this process, under a virtual clock and faults that a seed chooses.
//!
//! The services, their shards, the request checks and the script engine are the same as on a node. Consensus and the
//! network are replaced by random delays. A fault may do only what a real cluster can do, so that a correct
//! application never fails.
//!
//! | module | what it holds |
//! |---|---|
//! | [`runner`] | the loaded project, and the loop over seeds |
//! | [`session`] | the test as a guest, and the requests of `harness.js` |
//! | [`client`], [`routes`], [`gateway`] | the calls of users, with their retries; their visits to links; the calls of guests |
//! | [`world`], [`router`], [`shards`], [`installations`] | the simulated cluster |
//! | [`guests`], [`outside`], [`model`] | scripts under the virtual clock; outbound requests; the stand-in for `ai` |
//! | [`findings`], [`redeploy`] | failed runs, dead letters and changed values; deploys during a test |
//! | [`executor`], [`chance`], [`timeline`] | tasks and the clock; what a seed decides; what happened |

mod chance;
mod client;
mod executor;
mod findings;
mod gateway;
mod guests;
mod installations;
mod model;
mod outside;
mod redeploy;
mod retain;
mod router;
mod routes;
pub mod runner;
pub mod session;
mod shards;
mod sql;
mod survey;
mod timeline;
mod work;
mod world;
