//! The steps that the cluster takes by itself.

use super::state::{GROUP, Mutant, Replica, State};
use cluster::consensus::{Change, Conf};
use cluster::meta::absence::Absence;
use cluster::meta::controller::PlacementController;
use cluster::meta::planning;
use cluster::meta::reconciler::{self, MembershipAction};
use cluster::meta::request::Report;
use std::time::Duration;
use wire::ids::{Index, ReplicaId};

/// A step. A number is the position of a node.
#[derive(Clone, Copy, Debug)]
pub enum Step {
    /// The controller acts on present reports.
    Control,
    /// The controller acts on the delayed reports.
    ControlLate,
    /// The leader takes the reconciler's next action.
    Reconcile,
    Commit,
    /// The node gets the leader's rows and log.
    CatchUp(usize),
    Elect(usize),
    EndLag(usize),
}

impl State {
    pub fn steps(&self) -> impl Iterator<Item = Step> + use<> {
        let of_nodes = (0..self.nodes.len()).flat_map(|at| [Step::CatchUp(at), Step::Elect(at), Step::EndLag(at)]);
        [Step::Control, Step::ControlLate, Step::Reconcile, Step::Commit].into_iter().chain(of_nodes)
    }

    /// Takes the step, or returns `None` if it is not possible.
    pub fn step(&mut self, step: Step) -> Option<()> {
        match step {
            Step::Control => self.control(&self.reports())?,
            Step::ControlLate => {
                let reports = self.delayed.take()?;
                self.control(&reports);
            }
            Step::Reconcile => self.reconcile()?,
            Step::Commit => self.commit()?,
            Step::CatchUp(at) => self.catch_up(at)?,
            Step::Elect(at) => self.elect(at)?,
            Step::EndLag(at) => {
                std::mem::take(&mut self.nodes[at].lags).then_some(())?;
                self.spread_meta();
            }
        }
        self.check_quorum();
        Some(())
    }

    /// Deposes a leader that is down, or that has no running quorum.
    pub fn check_quorum(&mut self) {
        let is_running = |id| self.running(id).is_some();
        let keeps = |leader: &Replica| {
            is_running(leader.id) && leader.conf.votes(leader.id) && is_quorum(&leader.conf, is_running)
        };
        if !self.leading().is_some_and(keeps) {
            self.leader = None;
        }
    }

    fn control(&mut self, reports: &[Report]) -> Option<()> {
        let mut controller = PlacementController::default();
        for report in reports {
            controller.record_report(report.clone(), &self.meta, Duration::ZERO);
        }
        let mut observed = controller.observe(&self.meta, Duration::ZERO, Duration::MAX);
        let absence = if self.replaces_absent { Absence::Replaced } else { Absence::Down };
        let silent = self.nodes.iter().filter(|node| reports.iter().all(|report| report.node != node.id));
        observed.absent = silent.map(|node| (node.id, absence)).collect();
        let mutant = self.mutant;
        self.update_meta(|meta| {
            let differences = meta.differences.clone();
            meta.differences.retain(|_, _| mutant != Some(Mutant::ForgetWrongRows));
            observed.apply(meta)?;
            meta.differences = differences;
            if mutant == Some(Mutant::RetireAllAtOnce) {
                planning::departing(meta).into_iter().for_each(|replica| meta.topology.retire(replica));
            }
            Ok(())
        })
    }

    fn reconcile(&mut self) -> Option<()> {
        let at = self.leader?;
        let conf = self.leading().filter(|leader| leader.pending.is_none())?.conf.clone();
        if !conf.voters_outgoing.is_empty() {
            return self.append(Some(Conf { voters_outgoing: Vec::new(), ..conf }));
        }
        let topology = &self.nodes[at].meta.topology;
        let placed: Vec<_> = topology.of(GROUP).copied().collect();
        match reconciler::next(&self.view(at)?, &placed, topology.replication, None)? {
            MembershipAction::Change(change) => self.append(Some(changed(conf, change))),
            MembershipAction::HandOver(to) => {
                let target = self.nodes.iter().position(|node| node.replica.as_ref().is_some_and(|it| it.id == to))?;
                // The successor learns of the last commit before it campaigns.
                let leader = self.leading()?.clone();
                self.nodes[target].replica = Some(Replica { id: to, ..leader });
                self.lead(target)
            }
        }
    }

    fn elect(&mut self, at: usize) -> Option<()> {
        let candidate = self.nodes[at].replica.as_ref().filter(|_| self.nodes[at].is_up && self.leader.is_none())?;
        let supports = |id| self.running(id).is_some_and(|voter| voter.last <= candidate.last);
        (candidate.conf.votes(candidate.id) && is_quorum(&candidate.conf, supports)).then_some(())?;
        self.lead(at)
    }

    fn lead(&mut self, at: usize) -> Option<()> {
        self.leader = Some(at);
        self.term.0 += 1;
        self.append(self.leading()?.pending.clone())
    }

    /// Appends an entry to the leader's log, and to those of the running members that were level with it.
    fn append(&mut self, pending: Option<Conf>) -> Option<()> {
        let leader = self.leading()?.clone();
        let last = (self.term, Index(leader.last.1.0 + 1));
        for replica in self.nodes.iter_mut().filter(|node| node.is_up).filter_map(|node| node.replica.as_mut()) {
            if replica.last == leader.last && leader.conf.contains(replica.id) {
                *replica = Replica { id: replica.id, last, conf: leader.conf.clone(), pending: pending.clone() };
            }
        }
        Some(())
    }

    fn commit(&mut self) -> Option<()> {
        let leader = self.leading()?.clone();
        let conf = leader.pending?;
        is_quorum(&leader.conf, |id| self.running(id).is_some_and(|voter| voter.last == leader.last)).then_some(())?;
        for node in self.nodes.iter_mut().filter(|node| node.is_up) {
            let learns =
                |replica: &&mut Replica| replica.last == leader.last && (!node.lags || replica.id == leader.id);
            if let Some(replica) = node.replica.as_mut().filter(learns) {
                (replica.conf, replica.pending) = (conf.clone(), None);
            }
        }
        Some(())
    }

    fn catch_up(&mut self, at: usize) -> Option<()> {
        let (leader, node) = (self.leading()?.clone(), &mut self.nodes[at]);
        let replica = node.replica.as_mut().filter(|replica| node.is_up && leader.conf.contains(replica.id))?;
        let current = Replica { id: replica.id, ..leader };
        let is_behind = replica.last != current.last || (*replica != current && !node.lags);
        is_behind.then(|| *replica = current)
    }
}

fn changed(mut conf: Conf, change: Change) -> Conf {
    let (into, out) = match change {
        Change::AddLearner(learner) => {
            conf.learners.push(learner);
            (None, None)
        }
        Change::Promote(into) => (Some(into), None),
        Change::Remove(out) => (None, Some(out)),
        Change::Swap { into, out } => {
            conf.voters_outgoing = conf.voters.clone();
            (Some(into), Some(out))
        }
        Change::Demote(_) => unreachable!("the reconciler demotes no voter"),
    };
    conf.learners.retain(|learner| ![into, out].contains(&Some(*learner)));
    conf.voters.retain(|voter| Some(*voter) != out);
    conf.voters.extend(into);
    conf.voters.sort_unstable();
    conf
}

fn is_quorum(conf: &Conf, is_in: impl Fn(ReplicaId) -> bool) -> bool {
    let is_majority = |voters: &[ReplicaId]| voters.iter().filter(|voter| is_in(**voter)).count() * 2 > voters.len();
    is_majority(&conf.voters) && (conf.voters_outgoing.is_empty() || is_majority(&conf.voters_outgoing))
}
