//! The cluster's side of [claims](crate::history): it issues them, recognises its own, and forks.
//!
//! The state is a row of the meta group. It is no part of `Meta`, because it changes with every restore point, and only
//! the group's leader reads it.

use super::coordinator::retry;
use super::{Agent, Mutant, OWN_CALL_TIMEOUT, PeerRequest};
use crate::api::{BackupClaim, BackupHistory, CheckClaimsRequest};
use crate::archive::layout::MS;
use crate::history::{self, Claim};
use crate::store::Store;
use bytes::Bytes;
use cluster::entry::{Entry, Fence};
use cluster::group::{Group, Settled};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use storage::state::{Op, View};
use tokio::sync::oneshot;
use tokio::time::Instant;
use wire::error::reasons;
use wire::ids::GroupId;
use wire::{Error, Format, codec};

/// The row's key, among those of meta's other rows.
const KEY: &[u8] = b"\x01backup_history";
const VERSION: u8 = 1;
/// The writer name in the log entries that change the row.
const WRITER: &str = "backup_history";
/// The number of entries that one change of the row adds to the meta group's log.
pub(super) const ENTRIES_PER_CHANGE: u64 = 2;
/// How many of the processes that have issued claims are remembered.
const ISSUERS_MAX: usize = 128;
/// How many claims are remembered one by one.
const RECENT_MAX: usize = 16;
/// The time limit for the meta group's leader.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// A request to the meta group's leader. Variants are encoded by position.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum HistoryRequest {
    /// Issues a claim.
    Claim,
    /// Forks if `history` is the current one and one of its claims is unknown.
    Check { history: String, claims: Vec<String> },
    /// Forks if this is the current history.
    Leave(String),
}

/// The cluster's history, and the claims that it has issued.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Ledger {
    /// The cluster that wrote the row. A restored or recovered cluster inherits the row, and ignores it.
    cluster: String,
    history: String,
    /// The former history, and when the cluster left it.
    fork: Option<(String, i64)>,
    /// The time of each process's last claim. A process lives on in only one copy of the disks, so the other copies do
    /// not know its later claims.
    issuers: BTreeMap<u64, i64>,
    /// The times of the last claims. They tell apart the copies of a machine that was cloned with its memory.
    recent: VecDeque<i64>,
    /// The time of the last claim whose issuer is no longer remembered.
    forgotten_ns: i64,
}

impl Ledger {
    fn issue(&mut self, issuer: u64, now_ns: i64) -> Claim {
        let ns = now_ns.max(self.recent.back().map_or(1, |last| last.saturating_add(1)));
        self.recent.push_back(ns);
        if self.recent.len() > RECENT_MAX {
            self.recent.pop_front();
        }
        self.issuers.insert(issuer, ns);
        if self.issuers.len() > ISSUERS_MAX {
            self.forgotten_ns = self.issuers.values().copied().min().unwrap_or_default();
            self.issuers.retain(|_, last_ns| *last_ns > self.forgotten_ns);
        }
        Claim { ns, issuer }
    }

    fn has_issued(&self, claim: Claim) -> bool {
        let Some(last_ns) = self.issuers.get(&claim.issuer) else { return claim.ns <= self.forgotten_ns };
        let is_old = self.recent.front().is_some_and(|oldest| claim.ns < *oldest);
        claim.ns <= *last_ns && (is_old || self.recent.contains(&claim.ns))
    }

    fn history(&self) -> BackupHistory {
        let (forked_from, forked_ns) = self.fork.clone().unwrap_or_default();
        BackupHistory { id: self.history.clone(), forked_from, forked_ns }
    }
}

impl Agent {
    /// Returns the cluster's history, or `None` while it makes no claims because older nodes would not know them.
    pub async fn history(&self, deadline: Instant) -> Result<Option<BackupHistory>, Error> {
        // Gate: histories of backups.
        if self.meta().active < Format::V7 {
            return Ok(None);
        }
        self.check_claims(CheckClaimsRequest::default(), deadline).await.map(Some)
    }

    /// Like [`history::join`], for the cluster's current history.
    pub async fn join(&self, store: &dyn Store) -> Result<Option<BackupHistory>, crate::Error> {
        match self.history(Instant::now() + OWN_CALL_TIMEOUT).await? {
            Some(current) => history::join(self, store, current).await.map(Some),
            None => Ok(None),
        }
    }

    /// Returns the history of a cluster that has never forked.
    pub fn first_history(&self) -> BackupHistory {
        BackupHistory::default().id(self.parts.cluster.to_string())
    }

    pub(super) async fn issue_claim(&self, deadline: Instant) -> Result<BackupClaim, Error> {
        self.ask_meta_leader(HistoryRequest::Claim, deadline).await
    }

    pub(super) async fn check_claims(
        &self,
        CheckClaimsRequest { history, claims }: CheckClaimsRequest,
        deadline: Instant,
    ) -> Result<BackupHistory, Error> {
        self.ask_meta_leader(HistoryRequest::Check { history, claims }, deadline).await
    }

    /// Forks, unless the cluster has left `history` already.
    pub(super) async fn leave_history(&self, history: &str) -> Result<BackupHistory, Error> {
        self.ask_meta_leader(HistoryRequest::Leave(history.into()), Instant::now() + OWN_CALL_TIMEOUT).await
    }

    async fn ask_meta_leader<T: serde::de::DeserializeOwned>(
        &self,
        request: HistoryRequest,
        deadline: Instant,
    ) -> Result<T, Error> {
        let attempt = || async {
            let leader = match self.led().contains(&GroupId::META) {
                true => self.parts.me,
                false => self.leaders(&[GroupId::META]).await?.into_keys().next().unwrap_or(self.parts.me),
            };
            self.ask(leader, PeerRequest::History(request.clone()), deadline.min(Instant::now() + ANSWER_TIMEOUT)).await
        };
        retry(deadline, attempt).await
    }

    /// Answers a request on the meta group's leader, and returns the encoded reply.
    pub(super) async fn serve_history(&self, request: HistoryRequest) -> Result<Vec<u8>, Error> {
        self.fork_if_cloned().await?;
        let history = match request {
            HistoryRequest::Claim => {
                let mut issuer = self.issuer.lock().await;
                let issuer = *issuer.get_or_insert_with(|| self.parts.host.random());
                let claim = self.change_ledger(|ledger| ledger.issue(issuer, self.parts.host.now_ns())).await?;
                return wire::endpoint::encode(&BackupClaim { name: claim.to_string() });
            }
            HistoryRequest::Check { history, claims } => {
                let (gate, _) = self.replica(GroupId::META)?;
                cluster::meta::caught_up(&**gate).await.map_err(|why| reasons::NO_LEADER.refuse(why.to_string()))?;
                let ledger = self.read_ledger()?;
                let is_known = claims.iter().filter_map(|name| Claim::parse(name)).all(|it| ledger.has_issued(it));
                match is_known || ledger.history != history || self.has(Mutant::IgnoreClaims) {
                    true => ledger.history(),
                    false => self.fork(&history).await?,
                }
            }
            HistoryRequest::Leave(history) => self.fork(&history).await?,
        };
        wire::endpoint::encode(&history)
    }

    /// Leaves the original's history, without waiting for a sign that the original still exists.
    async fn fork_if_cloned(&self) -> Result<(), Error> {
        let Some(cloned_ns) = self.parts.host.cloned_ns().await else { return Ok(()) };
        let (gate, _) = self.replica(GroupId::META)?;
        cluster::meta::caught_up(&**gate).await.map_err(|why| reasons::NO_LEADER.refuse(why.to_string()))?;
        let history = self.read_ledger()?.history();
        if history.forked_ns < cloned_ns {
            self.fork(&history.id).await?;
        }
        Ok(())
    }

    async fn fork(&self, from: &str) -> Result<BackupHistory, Error> {
        let (host, _changing) = (&self.parts.host, self.issuer.lock().await);
        let fork = |ledger: &mut Ledger| {
            if ledger.history == from {
                // A machine that was cloned with its memory may repeat the random numbers of the original.
                let now_ns = host.now_ns().max(0);
                ledger.history = format!("{:016x}{:016x}", host.random() ^ now_ns.swap_bytes() as u64, host.random());
                ledger.fork = Some((from.into(), now_ns - now_ns % MS + MS));
                let id = &ledger.history;
                tracing::warn!(
                    from,
                    id,
                    "another copy of this cluster may write backups too, so this one's get a new id"
                );
            }
            ledger.history()
        };
        self.change_ledger(fork).await
    }

    fn read_ledger(&self) -> Result<Ledger, Error> {
        let unreadable = |why: String| reasons::STORAGE.refuse(format!("cannot read the history of backups: {why}"));
        let (_, store) = self.replica(GroupId::META)?;
        let row = store.view(|rows| Ok(rows.get(KEY)?)).map_err(|why| unreadable(why.to_string()))?;
        let stored: Ledger = match row.as_deref() {
            None => Ledger::default(),
            Some([VERSION, value @ ..]) => codec::decode(value).map_err(|why| unreadable(why.to_string()))?,
            Some(_) => return Err(unreadable("it was written by a newer release".into())),
        };
        let cluster = self.parts.cluster.to_string();
        match stored.cluster == cluster {
            true => Ok(stored),
            false => Ok(Ledger { history: cluster.clone(), cluster, ..Ledger::default() }),
        }
    }

    /// Changes the row under a new fencing token (P1), so that no concurrent change is overwritten. The caller holds the
    /// lock of `issuer`, without which two changes on this node would make each other fail.
    async fn change_ledger<T>(&self, change: impl FnOnce(&mut Ledger) -> T) -> Result<T, Error> {
        let (gate, _) = self.replica(GroupId::META)?;
        let not_leading = || reasons::NO_LEADER.refuse(format!("{} does not lead the meta group", self.parts.me));
        let (term, epoch) = (gate.leading().ok_or_else(not_leading)?, self.parts.host.random());
        let write = |n: u64, ops: Vec<Op>| {
            let (done, settled) = oneshot::channel();
            let entry = Entry { fence: Fence { writer: WRITER.into(), epoch, n }, now_ns: 0, ops };
            gate.propose(term, entry, Box::new(move |how| _ = done.send(how)));
            async move { (settled.await == Ok(Settled::Applied)).then_some(()) }
        };
        write(0, Vec::new()).await.ok_or_else(not_leading)?;
        let mut ledger = self.read_ledger()?;
        let answer = change(&mut ledger);
        let mut value = vec![VERSION];
        codec::encode_into(&ledger, &mut value).map_err(|why| reasons::STORAGE.refuse(why.to_string()))?;
        write(1, vec![Op::Put { key: Bytes::from_static(KEY), value: value.into() }]).await.ok_or_else(not_leading)?;
        Ok(answer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn copy(ledger: &Ledger) -> Ledger {
        codec::decode(&codec::encode(ledger).unwrap()).unwrap()
    }

    #[test]
    fn a_copy_knows_only_the_claims_from_before_it_was_made_whatever_the_clocks_say() {
        // The copy has the original's issuer if it was made with the machine's memory.
        for (issuer, now_ns, claims) in [(2, 0, 1), (2, 150, 1), (2, 900, 100), (1, 900, 3)] {
            let mut original = Ledger::default();
            let shared = original.issue(1, 100);
            let mut clone = copy(&original);
            let later = original.issue(1, 200);
            let own: Vec<_> = (0..claims).map(|_| clone.issue(issuer, now_ns)).collect();
            assert!(clone.has_issued(shared) && !clone.has_issued(later));
            assert!(own.into_iter().all(|claim| clone.has_issued(claim) && !original.has_issued(claim)));
        }
    }

    #[test]
    fn the_ledger_is_bounded_and_still_accepts_its_oldest_claim() {
        let mut ledger = Ledger::default();
        let claims: Vec<_> = (0..1000).map(|issuer| ledger.issue(issuer, 5)).collect();
        assert!(claims.iter().all(|claim| ledger.has_issued(*claim)));
        assert!(!ledger.has_issued(Claim { issuer: 1000, ..claims[990] }));
        assert_eq!((ledger.issuers.len(), ledger.recent.len()), (ISSUERS_MAX, RECENT_MAX));
    }
}
