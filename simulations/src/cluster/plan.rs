//! The plan of a cluster run: the whole configuration that a seed expands to. It is printed when the run fails.

use super::mutants::Mutant;
use crate::consensus::Rng;
use wire::ids::GroupId;

/// The first seed whose plan may include disk corruption, I/O errors and old copies. Tests depend on the plans of lower seeds, so
/// those get such faults only in [`Plan::storm`].
const BAD_DISKS_FROM: u64 = 1_000_000;

/// The configuration of one run. The name of each time field ends in its unit, and a `_pm` field is a probability per
/// mille. An `every` interval of 0 means never.
#[derive(Clone, Debug)]
pub struct Plan {
    pub seed: u64,
    /// The number of nodes, including the founder.
    pub nodes: usize,
    /// The number of groups, not counting the meta group.
    pub groups: u16,
    /// The sizes of the layouts among those groups, if the cluster can regroup.
    pub layouts: Vec<u16>,
    /// The interval at which an operator asks for the next regrouping.
    pub spread_every_ms: u64,
    /// The duration of the phase with faults. The cluster must recover after it.
    pub faulty_ms: u64,
    /// The interval at which nodes join.
    pub join_every_ms: u64,
    pub clients: usize,
    pub think_us: (u64, u64),
    pub value_bytes_max: u64,
    pub delay_us: (u64, u64),
    pub drop_pm: u64,
    pub duplicate_pm: u64,
    pub late_pm: u64,
    pub late_us_max: u64,
    pub turn_us: (u64, u64),
    pub sync_us: (u64, u64),
    pub slow_sync_pm: u64,
    pub slow_sync_us_max: u64,
    pub apply_us: (u64, u64),
    pub flush_every_ms: u64,
    pub chunk_us: (u64, u64),
    pub chunk_bytes: usize,
    /// The probability that a snapshot transfer breaks at each chunk.
    pub break_chunk_pm: u64,
    pub snapshot_max_ms: u64,
    pub window_bytes_max: usize,
    pub segment_bytes: u32,
    pub crash_every_ms: u64,
    pub down_ms_max: u64,
    /// The interval between power failures, which crash all machines at once.
    pub power_every_ms: u64,
    pub pause_every_ms: u64,
    pub pause_ms_max: u64,
    pub cut_every_ms: u64,
    pub cut_ms_max: u64,
    /// The period in which routers cannot reach each other, while Raft messages still arrive. Scripted tests use it.
    pub calls_cut_ms: std::ops::Range<u64>,
    /// The interval between moves of a replica to another node.
    pub move_every_ms: u64,
    /// The interval between changes of the replication factor.
    pub resize_every_ms: u64,
    pub wipe_every_ms: u64,
    /// The interval at which a node is drained or returned to service.
    pub drain_every_ms: u64,
    /// The interval between permanent removals of a node.
    pub remove_every_ms: u64,
    /// The interval at which a node restarts with another placement weight.
    pub weigh_every_ms: u64,
    /// The interval at which a disk becomes full for a while.
    pub full_every_ms: u64,
    pub full_ms_max: u64,
    /// The interval at which a disk becomes slow for a while.
    pub slow_every_ms: u64,
    /// The interval between graceful shutdowns.
    pub stop_every_ms: u64,
    /// The interval at which a clock is set wrong or corrected.
    pub clock_every_ms: u64,
    /// The largest offset of a healthy clock from the true time.
    pub clock_ms_max: u64,
    pub drift_ppm_max: u64,
    /// The interval between disk faults: a flipped bit, a misdirected read or a failed fsync.
    pub disk_every_ms: u64,
    /// The interval at which a disk is copied, or a node starts from such a copy.
    pub copy_every_ms: u64,
    pub mutant: Option<Mutant>,
}

impl Plan {
    /// Expands a seed into its plan.
    pub fn of(seed: u64) -> Plan {
        let mut rng = Rng::new(seed ^ 0xC1A5);
        let calm = rng.chance(50);
        let crash_every_ms = every(&mut rng, calm, 700, 700, 5000);
        let power_every_ms = every(&mut rng, calm, 300, 3000, 12_000);
        let pause_every_ms = every(&mut rng, calm, 400, 2000, 8000);
        let cut_every_ms = every(&mut rng, calm, 700, 500, 4000);
        let move_every_ms = every(&mut rng, calm, 600, 1000, 5000);
        let resize_every_ms = every(&mut rng, calm, 300, 3000, 9000);
        let wipe_every_ms = every(&mut rng, calm, 400, 3000, 8000);
        let rough = rng.chance(600) && !calm;
        Plan {
            seed,
            nodes: *rng.pick(&[1, 2, 3, 3, 3, 4, 4, 5]).unwrap_or(&3),
            groups: rng.between(1, 2) as u16,
            layouts: vec![],
            spread_every_ms: 0,
            faulty_ms: rng.between(10_000, 20_000),
            join_every_ms: rng.between(100, 2500),
            clients: rng.between(1, 3) as usize,
            think_us: (2_000, rng.between(20_000, 120_000)),
            value_bytes_max: *rng.pick(&[8, 100, 600]).unwrap_or(&100),
            delay_us: (100, rng.between(300, 8_000)),
            drop_pm: if rough { rng.between(0, 60) } else { 0 },
            duplicate_pm: if rough { rng.between(0, 40) } else { 0 },
            late_pm: if rough { rng.between(0, 50) } else { 0 },
            late_us_max: rng.between(5_000, 400_000),
            turn_us: (5, rng.between(50, 1500)),
            sync_us: (100, rng.between(500, 6_000)),
            slow_sync_pm: if rough { rng.between(0, 20) } else { 0 },
            slow_sync_us_max: 900_000,
            apply_us: (5, rng.between(100, 4_000)),
            flush_every_ms: rng.between(100, 1200),
            chunk_us: (100, rng.between(500, 60_000)),
            chunk_bytes: rng.between(40, 2_000) as usize,
            break_chunk_pm: if rough { rng.between(0, 80) } else { 0 },
            snapshot_max_ms: rng.between(1_500, 3_000),
            window_bytes_max: rng.between(1_000, 20_000) as usize,
            segment_bytes: 64 << 10,
            crash_every_ms,
            down_ms_max: rng.between(1, 3_000),
            power_every_ms,
            pause_every_ms,
            pause_ms_max: *rng.pick(&[1_000, 3_000, 40_000]).unwrap_or(&1_000),
            cut_every_ms,
            cut_ms_max: rng.between(500, 6_000),
            calls_cut_ms: 0..0,
            move_every_ms,
            resize_every_ms,
            wipe_every_ms,
            // These values are drawn last, so that adding them did not change a seed's earlier values.
            drain_every_ms: every(&mut rng, calm, 700, 1500, 6000),
            remove_every_ms: every(&mut rng, calm, 800, 1500, 5000),
            weigh_every_ms: every(&mut rng, calm, 300, 3000, 9000),
            full_every_ms: every(&mut rng, calm, 400, 3000, 9000),
            full_ms_max: rng.between(1000, 5000),
            slow_every_ms: every(&mut rng, calm, 300, 5000, 9000),
            stop_every_ms: every(&mut rng, calm, 500, 2000, 8000),
            clock_every_ms: every(&mut rng, calm, 350, 3000, 9000),
            clock_ms_max: rng.between(0, 100),
            drift_ppm_max: rng.between(0, 300),
            disk_every_ms: every(&mut rng, calm || seed < BAD_DISKS_FROM, 500, 1000, 3000),
            copy_every_ms: every(&mut rng, calm || seed < BAD_DISKS_FROM, 400, 500, 2000),
            mutant: None,
        }
    }

    /// Returns a plan of thirty seconds on three or more nodes, with every kind of fault. Faults that the seed leaves
    /// out occur at their lowest rate.
    pub fn storm(seed: u64) -> Plan {
        let plan = Plan::of(seed);
        let nonzero_or = |drawn: u64, otherwise: u64| if drawn == 0 { otherwise } else { drawn };
        Plan {
            nodes: plan.nodes.max(3),
            faulty_ms: 30_000,
            drop_pm: nonzero_or(plan.drop_pm, 1),
            duplicate_pm: nonzero_or(plan.duplicate_pm, 1),
            late_pm: nonzero_or(plan.late_pm, 1),
            slow_sync_pm: nonzero_or(plan.slow_sync_pm, 1),
            break_chunk_pm: nonzero_or(plan.break_chunk_pm, 1),
            crash_every_ms: nonzero_or(plan.crash_every_ms, 5_000),
            power_every_ms: nonzero_or(plan.power_every_ms, 12_000),
            pause_every_ms: nonzero_or(plan.pause_every_ms, 8_000),
            cut_every_ms: nonzero_or(plan.cut_every_ms, 4_000),
            move_every_ms: nonzero_or(plan.move_every_ms, 5_000),
            resize_every_ms: nonzero_or(plan.resize_every_ms, 9_000),
            wipe_every_ms: nonzero_or(plan.wipe_every_ms, 8_000),
            drain_every_ms: nonzero_or(plan.drain_every_ms, 6_000),
            remove_every_ms: nonzero_or(plan.remove_every_ms, 8_000),
            weigh_every_ms: nonzero_or(plan.weigh_every_ms, 9_000),
            full_every_ms: nonzero_or(plan.full_every_ms, 9_000),
            slow_every_ms: nonzero_or(plan.slow_every_ms, 9_000),
            stop_every_ms: nonzero_or(plan.stop_every_ms, 8_000),
            clock_every_ms: nonzero_or(plan.clock_every_ms, 9_000),
            disk_every_ms: nonzero_or(plan.disk_every_ms, 3_000),
            ..plan
        }
    }

    /// Returns a plan in which the cluster regroups once or twice. A regrouping waits while replicas move or a node is
    /// down, so those faults are rarer than in [`Plan::of`].
    pub fn regrouping(seed: u64) -> Plan {
        let (plan, mut rng) = (Plan::of(seed), Rng::new(seed ^ 0x6E0));
        let layouts = rng.pick(&[vec![1, 2], vec![1, 3], vec![2, 4], vec![1, 2, 4]]).cloned().unwrap_or_default();
        let rarer = rng.between(1, 6);
        Plan {
            spread_every_ms: rng.between(1_000, 4_000),
            down_ms_max: plan.down_ms_max / rarer,
            move_every_ms: plan.move_every_ms * rarer,
            resize_every_ms: plan.resize_every_ms * rarer,
            drain_every_ms: plan.drain_every_ms * rarer,
            remove_every_ms: plan.remove_every_ms * rarer,
            weigh_every_ms: plan.weigh_every_ms * rarer,
            ..plan.with_layouts(layouts)
        }
    }

    pub fn with_layouts(self, layouts: Vec<u16>) -> Plan {
        Plan { groups: layouts.iter().sum(), layouts, ..self }
    }

    /// Returns the groups to which the basic clients write. A regrouping would not know where their rows belong.
    pub(super) fn client_groups(&self) -> impl Iterator<Item = GroupId> + use<> {
        (0..=if self.layouts.is_empty() { u64::from(self.groups) } else { 0 }).map(GroupId)
    }

    /// Returns the same plan with log segments and snapshot chunks that are large enough for a whole piece of a blob.
    pub fn roomy(self) -> Plan {
        Plan { segment_bytes: 8 << 20, window_bytes_max: 1 << 20, chunk_bytes: 256 << 10, ..self }
    }

    /// Returns a plan without random faults, for scripted tests.
    pub fn calm(seed: u64, nodes: usize) -> Plan {
        Plan {
            nodes,
            groups: 1,
            faulty_ms: 0,
            join_every_ms: 300,
            clients: 2,
            think_us: (2_000, 20_000),
            value_bytes_max: 100,
            delay_us: (100, 800),
            drop_pm: 0,
            duplicate_pm: 0,
            late_pm: 0,
            turn_us: (5, 50),
            sync_us: (100, 500),
            slow_sync_pm: 0,
            apply_us: (5, 100),
            flush_every_ms: 200,
            chunk_us: (100, 500),
            chunk_bytes: 200,
            break_chunk_pm: 0,
            crash_every_ms: 0,
            power_every_ms: 0,
            pause_every_ms: 0,
            cut_every_ms: 0,
            move_every_ms: 0,
            resize_every_ms: 0,
            wipe_every_ms: 0,
            drain_every_ms: 0,
            remove_every_ms: 0,
            weigh_every_ms: 0,
            full_every_ms: 0,
            slow_every_ms: 0,
            stop_every_ms: 0,
            clock_every_ms: 0,
            disk_every_ms: 0,
            copy_every_ms: 0,
            ..Plan::of(seed)
        }
    }

    /// Returns the same plan with one rule removed.
    pub fn with_mutant(self, mutant: Mutant) -> Plan {
        Plan { mutant: Some(mutant), ..self }
    }

    pub fn has(&self, mutant: Mutant) -> bool {
        self.mutant == Some(mutant)
    }
}

/// Picks a fault's interval in milliseconds, or 0 to disable the fault. The fault is enabled with a probability of `pm`
/// per mille, and never if the plan is `calm`.
fn every(rng: &mut Rng, calm: bool, pm: u64, low: u64, high: u64) -> u64 {
    let (happens, ms) = (rng.chance(pm), rng.between(low, high));
    if happens && !calm { ms } else { 0 }
}
