//! Several real nodes: they form, replicate, move, and survive what is done to them. One binary, since linking takes longer than most tests.

mod accounts;
mod browser;
mod clocks;
mod cron;
mod effects;
mod failures;
mod feeds;
mod flipped_bits;
mod forming;
mod full_disk;
mod growing;
mod leaving;
mod links;
mod observe;
mod operate;
mod recover;
mod rolling;
mod scaling;
mod search;
mod secret;
mod shop;
mod transfers;
mod versions;
