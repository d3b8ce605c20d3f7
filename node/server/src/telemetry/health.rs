//! Measures this node's part of the cluster's health, and collects the reports of the other nodes.
//!
//! Durations are counted in rounds, so that a node that was paused blames nobody for that time.

use super::{ANSWER_WITHIN, Question, json};
use crate::backups::Backups;
use crate::health::catching_up::{Followers, is_caught_up, may_have_missed_writes};
use crate::health::disks::{self, DiskReport};
use crate::health::progress::{Progress, pending};
use crate::health::{OldestMessage, Report, Stalled, Work, name_servers};
use crate::status::{NodeStatus, Status};
use actors::router::{Router, Survey};
use cluster::member::kind;
use futures::future::join_all;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::time::{Interval, MissedTickBehavior, interval};
use wire::ids::{GroupId, NodeId, ReplicaId};

const ROUND_SECONDS: u64 = 2;
/// Catching up is measured and exchanged more often, because a rolling restart waits for it.
const QUICK_ROUND: Duration = Duration::from_millis(500);
/// The outboxes are read less often, because that takes a seek for each service in each group.
const OUTBOX_ROUND_SECONDS: u64 = 5;
/// A message is stuck once it has stayed the oldest for this many rounds. That is longer than a failover takes.
const STUCK_ROUNDS: u32 = 3;
const SURVEY_ROUND_SECONDS: u64 = 5;
/// After each step, a survey rests this many times as long as the step took, and so uses about 2 % of a core.
const SURVEY_REST: u32 = 49;

pub(super) struct HealthMonitor {
    pub status: Arc<NodeStatus>,
    pub router: Router,
    pub backups: Arc<Backups>,
    pub measured: watch::Sender<Report>,
}

fn rounds(seconds: u64) -> Interval {
    rounds_of(Duration::from_secs(seconds))
}

fn rounds_of(length: Duration) -> Interval {
    let mut rounds = interval(length);
    rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
    rounds
}

impl HealthMonitor {
    /// Each measurement has its own loop, because the fault that one of them finds may block another.
    pub async fn run(self: Arc<Self>) {
        futures::join!(
            self.watch_own_voters(),
            self.watch_followers(),
            self.watch_readiness(),
            self.watch_replicas(),
            self.watch_messages(),
            self.watch_work(),
            self.watch_name_servers(),
            disks::follow(self.status.node, &self.status.member, self.status.reports.subscribe()),
            self.exchange()
        );
    }

    /// Returns this node's report.
    pub fn report(&self) -> Report {
        let (node, unready) = (self.status.node, self.status.ready().err());
        let (lost_writes, has_archive_gap) = (self.backups.lost_writes(), self.backups.has_archive_gap());
        let disk = DiskReport::of(&self.status.member);
        let mut report = Report { node, unready, disk, lost_writes, has_archive_gap, ..self.measured.borrow().clone() };
        report.behind.extend(self.status.catching_up.borrow().iter().flatten().map(|group| (*group, node)));
        report
    }

    async fn watch_readiness(&self) {
        let mut rounds = rounds(ROUND_SECONDS);
        loop {
            rounds.tick().await;
            let is_fine = self.status.member.is_stopping() || self.status.ready().is_ok();
            self.measured.send_modify(|report| {
                report.unready_seconds = if is_fine { 0 } else { report.unready_seconds + ROUND_SECONDS };
            });
        }
    }

    async fn exchange(&self) {
        let mut rounds = rounds(ROUND_SECONDS);
        loop {
            rounds.tick().await;
            let meta = self.status.member.meta().borrow().clone();
            let others = meta.nodes.iter().filter(|row| row.node != self.status.node);
            let asked: Vec<_> = others.map(|row| self.ask(row.node)).collect();
            let answers = join_all(asked).await;
            self.status.reports.send_replace(answers.into_iter().flatten().chain([self.report()]).collect());
            if self.status.health().is_catching_up() {
                rounds.reset_after(QUICK_ROUND);
            }
        }
    }

    async fn ask(&self, node: NodeId) -> Option<Report> {
        let asked =
            self.status.network.call(node, kind::OBSERVE, json(&Question::Health), Instant::now() + ANSWER_WITHIN);
        serde_json::from_slice(&asked.await.ok()?).ok()
    }

    /// Runs until each voter with which this node started has caught up once, or has left the node.
    async fn watch_own_voters(&self) {
        let mut voters = self.status.member.group_views().await;
        voters.retain(may_have_missed_writes);
        let groups: Vec<GroupId> = voters.iter().map(|view| view.group).collect();
        self.status.catching_up.send_replace(Some(groups));
        let watched: Vec<_> = voters.iter().map(|view| self.watch_own_voter(view.group, view.replica)).collect();
        join_all(watched).await;
    }

    async fn watch_own_voter(&self, group: GroupId, replica: ReplicaId) {
        let mut rounds = rounds_of(QUICK_ROUND / 5);
        while self.status.slots[&group].replica() == Some(replica) {
            rounds.tick().await;
            if is_caught_up(&self.status.handles[&group]).await {
                break;
            }
        }
        self.status.catching_up.send_modify(|groups| groups.iter_mut().for_each(|all| all.retain(|it| *it != group)));
    }

    async fn watch_followers(&self) {
        let (mut rounds, mut followers) = (rounds_of(QUICK_ROUND), Followers::default());
        loop {
            rounds.tick().await;
            let behind = followers.record(&self.status.member.group_views().await);
            let meta = self.status.member.meta().borrow().clone();
            let placed = |(group, replica)| Some((group, meta.topology.node_of(group, replica)?));
            self.measured.send_modify(|report| report.behind = behind.into_iter().filter_map(placed).collect());
        }
    }

    async fn watch_replicas(&self) {
        let (mut rounds, mut progress) = (rounds(ROUND_SECONDS), Progress::default());
        loop {
            rounds.tick().await;
            let views = self.status.member.group_views().await;
            let (meta, running) = (self.status.member.meta().borrow().clone(), self.status.health().network.running);
            // A node that is down is reported as such, and gets time to catch up when it returns.
            let node_of =
                |(group, replica)| meta.topology.node_of(group, replica).filter(|node| running.contains(node));
            let watched = views.iter().flat_map(pending).filter(|(replica, _)| node_of(*replica).is_some());
            let stalled = progress.record(watched, ROUND_SECONDS).into_iter();
            let stalled = stalled
                .filter_map(|(replica, seconds)| Some(Stalled { group: replica.0, node: node_of(replica)?, seconds }));
            self.measured.send_modify(|report| report.stalled = stalled.collect());
        }
    }

    async fn watch_messages(&self) {
        let (mut rounds, mut last_sent, mut unchanged) = (rounds(OUTBOX_ROUND_SECONDS), None, 0);
        rounds.reset();
        loop {
            rounds.tick().await;
            let router = self.router.clone();
            let Ok(Ok(oldest)) = tokio::task::spawn_blocking(move || router.oldest_message()).await else { continue };
            let sent = oldest.as_ref().map(|message| message.sent);
            unchanged =
                if std::mem::replace(&mut last_sent, sent) == sent { STUCK_ROUNDS.min(unchanged + 1) } else { 0 };
            let oldest = oldest.map(|message| OldestMessage {
                service: message.to.service,
                group: message.to.group,
                seconds: message.age.as_secs(),
                is_stuck: unchanged == STUCK_ROUNDS,
            });
            self.measured.send_modify(|report| report.oldest_message = oldest);
        }
    }

    async fn watch_work(&self) {
        let mut rounds = rounds(SURVEY_ROUND_SECONDS);
        loop {
            rounds.reset();
            rounds.tick().await;
            if let Some(work) = self.survey().await {
                self.measured.send_modify(|report| report.work = work);
            }
        }
    }

    async fn survey(&self) -> Option<Work> {
        let (mut survey, mut work) = (Survey::new(self.router.clone()), Work::default());
        loop {
            let began = Instant::now();
            survey = tokio::task::spawn_blocking(move || survey.step().map(|()| survey)).await.ok()?.ok()?;
            let rest = (began.elapsed() * SURVEY_REST).min(Duration::from_secs(SURVEY_ROUND_SECONDS));
            for (measure, tally, subject) in survey.take().await {
                work.record(measure, tally, &subject, survey.now());
            }
            if survey.is_done() {
                return Some(work);
            }
            // tidy: sleep because the survey must leave the processor and the disk to calls
            tokio::time::sleep(rest).await;
        }
    }

    async fn watch_name_servers(&self) {
        let mut rounds = rounds(ROUND_SECONDS);
        loop {
            rounds.tick().await;
            let silent = match self.failing_address() {
                Some(address) => name_servers::silent(&address).await,
                None => Vec::new(),
            };
            self.measured.send_modify(|report| report.silent_name_servers = silent);
        }
    }

    /// Returns a peer's address whose lookup fails or is slow on this node.
    fn failing_address(&self) -> Option<String> {
        let mut links = self.status.network.links().into_iter();
        let ((_, peer), _) = links.find(|((from, _), link)| *from == self.status.node && link.dns_fault.is_some())?;
        self.router.meta().node(peer).map(|row| row.listen.clone())
    }
}
