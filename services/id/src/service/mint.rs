//! The generation of new ids from the node's clock, counters and random numbers ([`NodeContext`]).
//!
//! The counters make ids unique within one node. The leased worker number, or enough random bits, makes them unique
//! across nodes. A type with a wider worker field also carries bits of the node's id.

use super::formats::{flake, ksuid, objectid, shortid, sqid, text, ulid, uuid, xid};
use super::kind::Kind;
use crate::api::CLOCK_OUT_OF_RANGE;
use sdk::prelude::*;
use std::time::Duration;

const TICK: Duration = Duration::from_nanos(100);
const MS: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);
/// The number of values of a 24-bit counter. The counter starts at a random value and may use each value once per
/// second.
const COUNTS: u64 = 1 << 24;

/// The options of a nanoid.
pub struct NanoidOptions<'a> {
    pub alphabet: &'a [u8],
    pub len: usize,
}

/// Generates a new id. It fails with 503 if the node's clock or the lease on its worker number is not usable.
pub fn mint(here: &NodeContext, kind: Kind, nanoid: &NanoidOptions) -> Result<String> {
    let failed = || format!("failed to mint {} id", kind.name());
    match make(here, kind, nanoid) {
        Ok(Some(id)) => Ok(id),
        Ok(None) => Err(CLOCK_OUT_OF_RANGE.because(failed())),
        Err(error) => Err(Error { detail: failed(), ..error }),
    }
}

/// Generates an id, or returns `None` if the format cannot represent the current time.
fn make(here: &NodeContext, kind: Kind, nanoid: &NanoidOptions) -> Result<Option<String>> {
    let below = |bound| here.below(bound);
    Ok(match kind {
        Kind::Uuid => Some(uuid::v4(here.random())),
        Kind::Nanoid => Some(text::drawn(nanoid.alphabet, nanoid.len, below)),
        Kind::Cuid2 => Some(text::cuid2(below)),
        Kind::Ksuid => ksuid::encode(unix_secs(here), u128::from_le_bytes(here.random())),
        Kind::Ulid => {
            let stamp = here.stamp("id.ulid", MS, u64::MAX)?;
            ulid::encode(stamp.at, stamp.random, stamp.n)
        }
        Kind::UuidV7 => {
            let stamp = here.stamp("id.uuidv7", MS, 1 << 12)?;
            uuid::v7(stamp.at, stamp.n, here.random())
        }
        Kind::UuidV1 => {
            let worker = here.worker()?;
            let stamp = here.stamp("id.uuidv1", TICK, 1)?;
            // The UUID's clock sequence guards against a clock that is set back, as after a restart. The worker number
            // serves as that sequence, because a node gets a new lease each time it starts.
            uuid::v1(stamp.at, worker, here.node())
        }
        Kind::Xid => {
            let worker = here.worker()?;
            let stamp = here.stamp("id.xid", SECOND, COUNTS)?;
            xid::encode(stamp.at, here.node(), worker, counter(stamp))
        }
        Kind::ObjectId => {
            let worker = here.worker()?;
            let stamp = here.stamp("id.objectid", SECOND, COUNTS)?;
            objectid::encode(stamp.at, here.node() << 10 | u64::from(worker), counter(stamp))
        }
        Kind::Shortid => {
            let worker = here.worker()?;
            let stamp = here.stamp("id.shortid", MS, shortid::PER_MS)?;
            shortid::encode(stamp.at, worker, stamp.n, u16::from_le_bytes(here.random()))
        }
        Kind::Snowflake => snowflake(here, "id.snowflake")?.map(|number| number.to_string()),
        Kind::Sqid => snowflake(here, "id.sqid")?.and_then(sqid::encode),
        Kind::Bigflake => {
            let stamp = here.stamp("id.bigflake", MS, flake::BIGFLAKES)?;
            flake::bigflake(stamp.at, here.node(), stamp.n).map(|number| number.to_string())
        }
    })
}

fn snowflake(here: &NodeContext, of: &'static str) -> Result<Option<u64>> {
    let worker = here.worker()?;
    let stamp = here.stamp(of, MS, flake::SNOWFLAKES)?;
    Ok(flake::snowflake(stamp.at, worker, stamp.n))
}

fn unix_secs(here: &NodeContext) -> u64 {
    (here.now().0.max(0) / 1_000_000_000) as u64
}

/// Returns a counter that starts at a random value in each second. The format keeps only its lowest 24 bits.
fn counter(stamp: sdk::Stamp) -> u64 {
    (stamp.random as u64 % COUNTS) + stamp.n
}
