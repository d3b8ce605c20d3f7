//! Waits until the messages between the shards of one service have arrived, by comparing both ends of each channel.

use super::store::{Store, Task};
use crate::shard::Channels;
use crate::system::System;
use futures::future::try_join_all;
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
        let _ = tokio::time::timeout(WAIT_MAX, wait(self, service)).await;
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

async fn wait(system: &System, service: &str) -> Result<(), Error> {
    let sent = read_channels(system, service).await?;
    let (mut has_arrived, mut pause) = (sent.has_received(&sent), FIRST_PAUSE);
    while !has_arrived {
        // tidy: sleep because no event reports that a group on another node has received a message
        tokio::time::sleep(pause).await;
        (has_arrived, pause) = (read_channels(system, service).await?.has_received(&sent), pause * 3 / 2);
    }
    Ok(())
}

async fn read_channels(system: &System, service: &str) -> Result<Channels, Error> {
    let groups: Vec<GroupId> = system.cluster.data_groups().collect();
    let found = try_join_all(groups.clone().into_iter().map(|group| read_rows(system, group, service))).await?;
    let mut channels = Channels::default();
    for (group, rows) in groups.into_iter().zip(found) {
        rows.iter().try_for_each(|(key, value)| channels.add(group, key, value))?;
    }
    Ok(channels)
}

async fn read_rows(system: &System, group: GroupId, service: &str) -> Result<Vec<(Vec<u8>, Vec<u8>)>, Error> {
    let mut rows = vec![];
    let keep = |key: &[u8], value: &[u8]| {
        rows.push((key.to_vec(), value.to_vec()));
        Ok(())
    };
    Store::new(system).read(group, &Task::Scan(Channels::prefixes_within(service)), keep).await?;
    Ok(rows)
}
