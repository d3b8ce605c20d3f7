//! The faults of the node world, injected as often as the plan specifies.

use super::queues::ShardId;
use super::world::{Event, Fault, MS, World};
use actors::driver::Inbox;
use cluster::consensus::Input;
use cluster::runtime::LoopRequest;
use wire::ids::GroupId;

const FAULTS: [Fault; 6] =
    [Fault::Crash, Fault::StepDown, Fault::DropShard, Fault::WallJump, Fault::Disk, Fault::TurnAway];

/// The largest offset of the wall clock, in either direction. It is limited because a starting node trusts its clock
/// even if it is a day ahead, which would expire the request ids that are kept for a day. No protocol rule forbids that
/// yet.
const WALL_OFF_MAX_NS: i64 = 11 * 3_600 * 1_000_000_000;

impl World {
    pub(super) fn start_faults(&mut self) {
        FAULTS.into_iter().for_each(|fault| self.schedule_fault(fault));
    }

    fn schedule_fault(&mut self, fault: Fault) {
        let plan = &self.plan;
        let every_ms = match fault {
            Fault::Crash => plan.crash_every_ms,
            Fault::StepDown => plan.step_down_every_ms,
            Fault::DropShard => plan.drop_shard_every_ms,
            Fault::WallJump => plan.wall_jump_every_ms,
            Fault::Disk => plan.disk_error_every_ms,
            Fault::TurnAway => 1000_u64.checked_div(plan.refuse_pm).unwrap_or(0),
        };
        if every_ms > 0 {
            let delay = self.rng.between(every_ms * MS / 4, every_ms * MS * 7 / 4);
            self.at(delay, Event::Fault(fault));
        }
    }

    pub(super) fn inject_fault(&mut self, fault: Fault) -> Result<(), String> {
        if !self.faulty {
            return Ok(());
        }
        self.schedule_fault(fault);
        if self.life.is_none() {
            return Ok(());
        }
        match fault {
            Fault::Crash => self.crash(),
            Fault::StepDown => {
                let group = GroupId(self.rng.below(u64::from(self.plan.groups) + 1));
                self.trace.line(self.now, format_args!("{group} steps down"));
                self.process_mut().asks.put(LoopRequest::Input(Input::StepDown { group }));
            }
            Fault::DropShard => {
                let shards: Vec<ShardId> = self.process_mut().hosts.keys().copied().collect();
                if let Some(shard) = self.rng.pick(&shards).copied() {
                    self.drop_shard(shard);
                }
            }
            Fault::WallJump => {
                let spans = [100, 1_000, 60_000, 3_600_000, 20 * 3_600_000];
                let span = self.rng.pick(&spans).copied().unwrap_or(1000) * 1_000_000;
                let by = self.rng.between(0, span) as i64 * if self.rng.chance(500) { 1 } else { -1 };
                let off = (self.clocks.wall_off_ns + by).clamp(-WALL_OFF_MAX_NS, WALL_OFF_MAX_NS);
                self.clocks.wall_off_ns = off;
                self.trace.line(self.now, format_args!("the wall clock is {} ms off", off / 1_000_000));
            }
            Fault::Disk => {
                self.trace.line(self.now, format_args!("the disk will fail"));
                self.fail_disk();
            }
            Fault::TurnAway => {
                let some = self.rng.between(1, 3) as u32;
                *self.process_mut().turned_away.lock().expect("lock not poisoned") = some;
            }
        }
        Ok(())
    }

    /// Drops the shard's actor while its proposals are in flight. The next command starts a new one.
    pub(super) fn drop_shard(&mut self, shard: ShardId) {
        self.counts.shards_dropped += 1;
        self.trace.line(self.now, format_args!("{shard:?} is dropped"));
        self.process_mut().hosts.remove(&shard);
        if !Inbox::is_empty(&*self.process_mut().inbox(shard)) {
            self.at(1, Event::Wake(self.lives, shard));
        }
    }
}
