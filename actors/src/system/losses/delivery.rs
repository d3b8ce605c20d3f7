//! Waits until messages have arrived, by comparing both ends of each channel.

use super::store::{Store, Task};
use crate::shard::{Channels, SAGA};
use crate::system::System;
use futures::future::{try_join, try_join_all};
use sdk::Error;
use std::time::Duration;
use wire::ids::GroupId;

const WAIT_MAX: Duration = Duration::from_secs(2);
const FIRST_PAUSE: Duration = Duration::from_millis(2);
const DRAIN_PAUSE: Duration = Duration::from_millis(500);

impl System {
    /// Implements [`sdk::Cx::wait_for_messages`].
    pub(crate) async fn wait_for_messages(&self, service: &str) {
        // If a group is unavailable or far behind, the caller continues without its messages.
        let _ = tokio::time::timeout(WAIT_MAX, wait(self, Channels::prefixes_within(service))).await;
    }
}

/// Waits until the messages that the shards of `service` now hold for each other have left their outboxes. This also
/// ends if a receiver has lost messages.
pub(super) async fn drain(store: &Store<'_>, service: &str) -> Result<(), Error> {
    let before = store.channels().await?;
    while !store.channels().await?.has_delivered(&before, service) {
        // tidy: sleep because there is no notification when messages in other groups have been delivered
        tokio::time::sleep(DRAIN_PAUSE).await;
    }
    Ok(())
}

/// Waits until all messages that have been sent so far have arrived.
pub(crate) async fn wait_for_all(system: &System) -> Result<(), Error> {
    wait(system, Channels::prefixes()).await
}

/// Whether every message has arrived and every saga has ended. That is exact only while no rows change.
pub(crate) async fn is_quiet(system: &System) -> Result<bool, Error> {
    let (channel_rows, saga_rows) = (Channels::prefixes(), [vec![SAGA]]);
    let (channels, sagas) = try_join(read_channels(system, &channel_rows), read_rows(system, &saga_rows)).await?;
    Ok(sagas.is_empty() && channels.has_received(&channels))
}

async fn wait(system: &System, prefixes: Vec<Vec<u8>>) -> Result<(), Error> {
    let sent = read_channels(system, &prefixes).await?;
    let (mut has_arrived, mut pause) = (sent.has_received(&sent), FIRST_PAUSE);
    while !has_arrived {
        // tidy: sleep because no event reports that a group on another node has received a message
        tokio::time::sleep(pause).await;
        (has_arrived, pause) = (read_channels(system, &prefixes).await?.has_received(&sent), pause * 3 / 2);
    }
    Ok(())
}

async fn read_channels(system: &System, prefixes: &[Vec<u8>]) -> Result<Channels, Error> {
    let mut channels = Channels::default();
    for (group, key, value) in read_rows(system, prefixes).await? {
        channels.add(group, &key, &value)?;
    }
    Ok(channels)
}

/// Reads the rows with these prefixes in all serving groups at once.
async fn read_rows(system: &System, prefixes: &[Vec<u8>]) -> Result<Vec<(GroupId, Vec<u8>, Vec<u8>)>, Error> {
    let read_group = |group| async move {
        let mut rows = vec![];
        let keep = |key: &[u8], value: &[u8]| {
            rows.push((group, key.to_vec(), value.to_vec()));
            Ok(())
        };
        Store::new(system).read(group, &Task::Scan(prefixes.to_vec()), keep).await?;
        Ok::<_, Error>(rows)
    };
    Ok(try_join_all(system.cluster.data_groups().map(read_group)).await?.concat())
}
