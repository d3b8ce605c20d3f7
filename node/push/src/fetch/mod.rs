//! Reads the state of an account. Everything here takes a [`Reader`](crate::api::calls::Reader), so it cannot write.

pub mod conversions;
pub mod deployed;
pub mod entries;
pub mod snapshot;
pub mod stored;
pub mod tables;
pub mod work;
