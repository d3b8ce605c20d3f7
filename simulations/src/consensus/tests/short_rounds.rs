//! Checks that the world runs short read rounds (Raft §5), both from its start and after an upgrade.

use super::scenario::{GROUP, quiet, run_scenario};
use crate::consensus::checkers::Violation;
use crate::consensus::{Kind, World};

impl World {
    /// Returns the fewest messages that one of several reads at `node` takes. The others may overlap a heartbeat.
    fn messages_per_read(&mut self, node: usize) -> Result<u64, Violation> {
        let mut fewest = u64::MAX;
        for _ in 0..8 {
            let before = self.messages;
            let read = self.read(node, GROUP);
            self.run_for_ms(20)?;
            if self.is_waiting(read) {
                return Err(format!("a read at n{node} was not answered"));
            }
            fewest = fewest.min(self.messages - before);
        }
        Ok(fewest)
    }
}

/// `consensus_format` gives seed 0 the newest format throughout, seed 28 from the eighth second on, and seed 4 never.
#[test]
fn a_read_takes_two_messages_once_format_7_is_active() {
    let (full, short) = ([4, 6], [2, 2]);
    for (seed, expected) in [(0, [short, short]), (28, [full, short]), (4, [full, full])] {
        let result = run_scenario(quiet(seed, Kind::Three), |world| {
            world.lead(0)?;
            for expected in expected {
                world.run_for_ms(500)?;
                let at_leader_and_follower = [world.messages_per_read(0)?, world.messages_per_read(1)?];
                assert_eq!(at_leader_and_follower, expected);
                world.run_for_ms(12_000)?;
            }
            Ok(())
        });
        assert_eq!(result, Ok(()), "seed {seed}");
    }
}
