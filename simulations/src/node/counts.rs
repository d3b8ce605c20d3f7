//! Counts what happens in a run of the node world.

use std::ops::AddAssign;

/// How often each kind of event happened in a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct Counts {
    pub lives: u64,
    pub crashes: u64,
    pub failed_opens: u64,
    pub fatals: u64,
    pub terms: u64,
    pub purges: u64,
    pub proposals_lost: u64,
    pub shards_dropped: u64,
    pub calls: u64,
    pub ran: u64,
    pub refused: u64,
    pub not_run: u64,
    pub unknown: u64,
    pub retries: u64,
    /// Replies that were repeated for the same request id.
    pub repeated: u64,
    pub late_copies: u64,
    pub forged: u64,
    pub panics: u64,
    pub queries: u64,
    pub parcels: u64,
}

impl AddAssign for Counts {
    fn add_assign(&mut self, other: Counts) {
        let Counts {
            lives,
            crashes,
            failed_opens,
            fatals,
            terms,
            purges,
            proposals_lost,
            shards_dropped,
            calls,
            ran,
            refused,
            not_run,
            unknown,
            retries,
            repeated,
            late_copies,
            forged,
            panics,
            queries,
            parcels,
        } = other;
        self.lives += lives;
        self.crashes += crashes;
        self.failed_opens += failed_opens;
        self.fatals += fatals;
        self.terms += terms;
        self.purges += purges;
        self.proposals_lost += proposals_lost;
        self.shards_dropped += shards_dropped;
        self.calls += calls;
        self.ran += ran;
        self.refused += refused;
        self.not_run += not_run;
        self.unknown += unknown;
        self.retries += retries;
        self.repeated += repeated;
        self.late_copies += late_copies;
        self.forged += forged;
        self.panics += panics;
        self.queries += queries;
        self.parcels += parcels;
    }
}
