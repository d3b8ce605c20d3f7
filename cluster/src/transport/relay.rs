//! Connections through other nodes, for a peer whose link is broken or unreliable (P40).
//!
//! The dialler opens a connection of the class `Relay` and names the next node. The relay dials that node, answers
//! `Go`, and from then on copies bytes in both directions. The dialler then makes its usual handshake with the next
//! node, which cannot tell the connection from a direct one. That node may be a further relay.

use super::connection_guard::ConnectionGuard;
use super::dial::{self, DIAL_WITHIN};
use super::frame::{Frame, Kind};
use super::hello::{ConnectError, ConnectionClass};
use super::link::Link;
use super::locked;
use super::peer::Peer;
use super::shared::NetworkState;
use super::socket::{Socket, rehome};
use super::tcp_stats::TcpId;
use crate::routes::{self, Recovery, Search};
use bytes::Bytes;
use tokio::io::copy_bidirectional;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, timeout};
use wire::ids::NodeId;

/// Waits until a Raft connection to the peer has been opened through relays, and returns it with those relays.
pub async fn connect(shared: &NetworkState, peer: &Peer) -> ((Link, ConnectionGuard), Vec<NodeId>) {
    let (mut ticker, mut search) = (interval(routes::TICK), Search::default());
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticker.tick().await;
        let Some(relays) = search.tick(&shared.graph(), shared.me.node, peer.node) else { continue };
        // A rejection shows that the link works, and a relay must not be a way around it.
        let address = (shared.address_of)(peer.node);
        if shared.rejections.last().iter().any(|record| Some(&record.address) == address.as_ref()) {
            continue;
        }
        let opening = async {
            // The peer may only have been too busy to accept connections. Once it answers, a fresh direct dial
            // therefore gets a head start.
            dial::open(shared, peer, ConnectionClass::Relay, &relays).await?;
            peer.dialled_in.notify_one();
            ticker.reset();
            ticker.tick().await;
            dial::open(shared, peer, ConnectionClass::Raft, &relays).await
        };
        match opening.await {
            Ok(opened) => return (opened, relays),
            Err(why) => tracing::debug!(node = %peer.node, ?relays, %why, "cannot connect through other nodes"),
        }
    }
}

/// Waits until the link to the peer is unreliable and reliable links lead around it, and returns the relays on them.
pub async fn find_detour(shared: &NetworkState, peer: &Peer) -> Vec<NodeId> {
    let (mut ticker, mut search) = (interval(routes::TICK), Search::default());
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticker.tick().await;
        let unreliable = shared.unreliable();
        if !unreliable.contains(&(shared.me.node, peer.node)) {
            search = Search::default();
        } else if let Some(relays) = search.tick(&(&shared.graph() - &unreliable), shared.me.node, peer.node)
            && dial::open(shared, peer, ConnectionClass::Relay, &relays).await.is_ok()
        {
            return relays;
        }
    }
}

/// Probes the direct link to the peer, and returns when it works steadily. `is_broken` is false for a link that was
/// only unreliable.
pub async fn until_repaired(shared: &NetworkState, peer: &Peer, mut is_broken: bool) {
    let (mut ticker, mut recovery) = (interval(routes::PROBE_EVERY), Recovery::default());
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticker.tick().await;
        // A connection of this class replaces no other, and does nothing until it is asked to.
        let probe = dial::open(shared, peer, ConnectionClass::Relay, &[]).await;
        let lost = probe.map(|(mut link, _)| TcpId::of(link.stream()).and_then(TcpId::stats).map_or(0, |it| it.lost));
        if !matches!(lost, Ok(0)) {
            locked(&peer.quality).prolong();
        }
        is_broken = !recovery.probed(lost.is_ok()) && (is_broken || lost.is_err());
        if !is_broken && !shared.unreliable().contains(&(shared.me.node, peer.node)) {
            return;
        }
        if let Err(why) = lost {
            shared.update_link(peer.node, |link| link.fault = Some(why.to_string()));
        }
    }
}

/// Relays one connection until it ends, and returns why it ended.
pub async fn serve(shared: &NetworkState, mut link: Link, mut guard: ConnectionGuard) -> String {
    let (mut onward, is_raft) = match timeout(DIAL_WITHIN, dial_onward(shared, &mut link)).await {
        Ok(Ok(onward)) => onward,
        Ok(Err(why)) => return why.to_string(),
        Err(_) => return "the next node was not reached in time".into(),
    };
    let copy = async move {
        if is_raft {
            rehome(link.stream())?;
            rehome(&mut *onward)?;
        }
        copy_bidirectional(link.stream(), &mut onward).await
    };
    // Dropping the set aborts the task.
    let mut task = JoinSet::new();
    task.spawn_on(copy, if is_raft { &shared.peers_runtime } else { &shared.runtime });
    tokio::select! {
        biased;
        why = guard.ended() => why.into(),
        _ = task.join_next() => "one of its ends closed the relayed connection".into(),
    }
}

/// Dials the peer that the other side names. Also returns whether the connection will carry consensus frames.
async fn dial_onward(shared: &NetworkState, link: &mut Link) -> Result<(Box<dyn Socket>, bool), ConnectError> {
    let request = link.receive().await?;
    let next = shared.known(NodeId(request.id)).filter(|_| request.kind == Kind::Relay);
    let next = next.ok_or_else(|| ConnectError::Failed("the request names no known node".into()))?;
    // The fault that the dialler has met may affect this node's link too.
    next.request_large_keep_alive();
    let onward = (shared.dial)(dial::address(shared, next.node)?).await?;
    link.put(&Frame::new(Kind::Go, 0, Bytes::new()));
    link.flush().await?;
    Ok((onward, request.what == ConnectionClass::Raft as u8))
}
