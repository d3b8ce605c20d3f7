//! The catalogue: one folder a service, and its name twice in here.
//!
//! A folder has four files: `mod.rs` (the whole service on one screen), `api.rs` (what the world sees), `commands.rs` (rows and
//! the rules on them) and `tests.rs`. `helloworld` is the one to copy when there is no state, `wallet` when there is.
//!
//! Absent on purpose: locks, clocks, files, sockets, account names, and any word about where a row lies.

// `endpoints!` takes a step for each word of its table, and those of `db` and `user` are long.
#![recursion_limit = "512"]

use sdk::{Endpoint, Service};

pub mod analytics;
pub mod avatar;
#[cfg(test)]
mod by_json;
pub mod cache;
mod changes;
pub mod chat;
pub mod comments;
pub mod contact;
pub mod cron;
mod day;
pub mod db;
mod embedded;
pub mod emoji;
pub mod event;
pub mod file;
pub mod helloworld;
mod hidden;
pub mod holidays;
pub mod id;
pub mod image;
mod inner;
pub mod joke;
mod lifetime;
pub mod lists;
pub mod location;
mod media;
pub mod mq;
pub mod notes;
mod numbered;
pub mod otp;
pub mod password;
mod picture;
mod prose;
pub mod qr;
mod records;
pub mod search;
pub mod secret;
pub mod sentiment;
mod sort_key;
pub mod space;
pub mod spam;
pub mod stream;
mod syntax;
pub mod time;
pub mod url;
pub mod user;
mod versions;
pub mod wallet;
pub mod wordle;

/// One word a service, in the order of the alphabet.
macro_rules! catalogue {
    ($($service:ident)*) => {
        /// Every service of the catalogue, by name.
        pub fn all() -> Vec<Service> {
            vec![$($service::service()),*]
        }

        /// Each with the table of its `api.rs`: what the tests of the house rules loop over.
        pub fn tables() -> Vec<(Service, Vec<Endpoint>)> {
            vec![$(($service::service(), $service::endpoints())),*]
        }
    };
}

catalogue! {
    analytics
    avatar
    cache
    chat
    comments
    contact
    cron
    db
    emoji
    event
    file
    helloworld
    holidays
    id
    image
    joke
    lists
    location
    mq
    notes
    otp
    password
    qr
    search
    secret
    sentiment
    space
    spam
    stream
    time
    url
    user
    wallet
    wordle
}
