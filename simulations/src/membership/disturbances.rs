//! What operators and failures do to the cluster.

use super::state::{GROUP, State};
use cluster::meta::differences::{self, Difference};
use cluster::meta::{DesiredState, Meta, controller, desired_state, planning};
use std::rc::Rc;
use wire::ids::NodeId;

const NODES_MAX: usize = 5;

/// A disturbance. A number is the position of a node.
#[derive(Clone, Copy, Debug)]
pub enum Disturbance {
    Join,
    /// Drains the node, or returns it to service.
    ToggleDrain(usize),
    DrainAllBut(usize),
    /// Removes the node. If no other would take replicas, all others return to service.
    Remove(usize),
    /// The node dies, or starts again. Its last report may still arrive.
    ToggleRunning(usize),
    /// The nodes that are down, or go down, are replaced.
    ReplaceAbsent,
    LoseDisk(usize),
    /// A comparison finds that the node's rows differ from a majority's.
    FindWrongRows(usize),
    ReplaceWrongRows(usize),
    Lag(usize),
    DelayReports,
}

impl State {
    pub fn disturbances(&self) -> impl Iterator<Item = Disturbance> + use<> {
        use Disturbance::*;
        let kinds = [ToggleDrain, DrainAllBut, Remove, ToggleRunning, LoseDisk, FindWrongRows, ReplaceWrongRows, Lag];
        let of_nodes = (0..self.nodes.len()).flat_map(move |at| kinds.map(|kind| kind(at)));
        [Join, ReplaceAbsent, DelayReports].into_iter().chain(of_nodes)
    }

    /// Causes the disturbance, or returns `None` if it is refused or changes nothing.
    pub fn disturb(&mut self, disturbance: Disturbance) -> Option<()> {
        let id = |at: usize| NodeId(at as u64 + 1);
        match disturbance {
            Disturbance::Join => (self.nodes.len() < NODES_MAX).then(|| self.join())??,
            Disturbance::ToggleDrain(at) => self.set_duties(|meta| {
                let duty = Some(DesiredState::Drain).filter(|_| !meta.duties.contains_key(&id(at)));
                desired_state::set(meta, id(at), duty, true)
            })?,
            Disturbance::DrainAllBut(at) => self.set_duties(|meta| {
                let others: Vec<NodeId> = meta.nodes.iter().map(|row| row.node).filter(|it| *it != id(at)).collect();
                others.into_iter().try_for_each(|node| desired_state::set(meta, node, Some(DesiredState::Drain), true))
            })?,
            Disturbance::Remove(at) => self.set_duties(|meta| {
                if meta.nodes.iter().all(|row| row.node == id(at) || !meta.takes_replicas(row.node)) {
                    meta.duties.clear();
                }
                desired_state::set(meta, id(at), Some(DesiredState::Leave), true)
            })?,
            Disturbance::ToggleRunning(at) => {
                self.meta.node(id(at))?;
                self.delayed = Some(Rc::new(self.reports()));
                let node = &mut self.nodes[at];
                self.failures += u8::from(node.is_up);
                (node.is_up, node.lags) = (!node.is_up, false);
                self.spread_meta();
            }
            Disturbance::ReplaceAbsent => {
                (!self.replaces_absent && self.nodes.iter().any(|node| !node.is_up)).then_some(())?;
                self.replaces_absent = true;
            }
            Disturbance::LoseDisk(at) => {
                self.delayed = Some(Rc::new(self.reports()));
                let node = &mut self.nodes[at];
                node.replica.take().filter(|_| node.is_up)?;
                (node.floor, node.lags) = (self.meta.topology.next_replica, false);
                self.leader.take_if(|leader| *leader == at);
                self.failures += 1;
                self.condemned += 1;
                self.update_meta(|meta| controller::lost(meta, id(at)));
                self.spread_meta();
            }
            Disturbance::FindWrongRows(at) => {
                let replica = self.nodes[at].replica.as_ref()?.id;
                let voters = &self.leading()?.conf.voters;
                // Replicas are compared only while none of them departs.
                let is_compared = voters.len() >= 3 && planning::departing(&self.meta).is_empty();
                (is_compared && voters.contains(&replica)).then_some(())?;
                self.update_meta(|meta| {
                    differences::record(meta, GROUP, [(replica, Difference::Minority)].into());
                    Ok(())
                })?;
            }
            Disturbance::ReplaceWrongRows(at) => {
                self.update_meta(|meta| differences::replace(meta, GROUP, &[id(at)].into()))?;
                self.condemned += 1;
                self.was_small = true;
            }
            Disturbance::Lag(at) => {
                let node = &mut self.nodes[at];
                (node.is_up && !node.lags).then(|| node.lags = true)?;
            }
            Disturbance::DelayReports => self.delayed = Some(Rc::new(self.reports())),
        }
        self.was_small |= planning::target(&self.meta)[&GROUP].len() < 3;
        self.check_quorum();
        Some(())
    }

    fn set_duties(&mut self, change: impl FnOnce(&mut Meta) -> Result<(), String>) -> Option<()> {
        self.update_meta(|meta| change(meta).and_then(|()| controller::plan(meta)))
    }
}
