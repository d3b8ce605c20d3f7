//! Timers and jobs in a sandbox.

use super::{Inner, Sandbox};
use crate::runtime::{Due, Envelope, Order, Rows, Run, Timer, keys, timer_removal};
use crate::{Result, Tx};
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::Arc;
use wire::error::reasons;

/// The state of a sandbox's jobs, and the node failure that a test has scheduled for them.
#[derive(Default)]
pub(super) struct Jobs {
    pub(super) launches: VecDeque<(Arc<str>, Envelope)>,
    /// The number of calls after which the next attempt's node dies.
    dies_after: Option<u32>,
    /// Calls that the running attempt may still make.
    left: Option<u32>,
}

impl Sandbox {
    /// Simulates the loss of the node that runs the next attempt of a job, after that attempt has made `calls` calls.
    /// Each update of the job's own row counts as a call. Later calls of the attempt fail.
    pub fn lose_node_after(&self, calls: u32) {
        self.lock().jobs.dies_after = Some(calls);
    }

    /// Fires due timers and runs launched jobs, until there is nothing more to do.
    pub(super) fn catch_up(&self) -> Result<()> {
        loop {
            let launched = {
                let mut inner = self.lock();
                inner.fire_all()?;
                inner.jobs.launch()
            };
            let Some((account, letter)) = launched else { return Ok(()) };
            let (sandbox, (endpoint, run)) = (Sandbox { account, ..self.clone() }, self.find(letter.endpoint.name)?);
            let Run::Handler(run) = run else { panic!("{} is not a handler", endpoint.id()) };
            let body = Envelope::request(&endpoint, &letter.body)?;
            // If the attempt fails without reporting, its lease expires and another attempt follows.
            let _ = super::finish(run(sandbox.cx(), body.into()));
            self.lock().jobs.left = None;
        }
    }

    /// Counts a call of the running attempt. Returns false if its simulated node has died.
    pub(super) fn may_call(&self) -> bool {
        match &mut self.lock().jobs.left {
            Some(0) => false,
            Some(left) => {
                *left -= 1;
                true
            }
            None => true,
        }
    }
}

impl Jobs {
    fn launch(&mut self) -> Option<(Arc<str>, Envelope)> {
        let launched = self.launches.pop_front()?;
        self.left = self.dies_after.take();
        Some(launched)
    }
}

impl Inner {
    fn fire_all(&mut self) -> Result<()> {
        while let Some(index) = self.next_timer()? {
            let service = self.service.name();
            let row = keys::parse_timer(service, &index).map(|(_, row)| self.rows.get(row)).transpose()?.flatten();
            match Timer::find(service, &index, row, self.now.0)? {
                Some(due) => self.fire(&due)?,
                None => self.rows.apply(vec![crate::runtime::Op::Delete { key: index }]),
            }
        }
        Ok(())
    }

    fn next_timer(&self) -> Result<Option<Bytes>> {
        let (from, to) = keys::timers_until(self.service.name(), self.now.0);
        Ok(self.rows.scan(&from, &to, Order::Ascending, 1)?.pop().map(|(key, _)| key))
    }

    fn fire(&mut self, due: &Due) -> Result<()> {
        let known = self.service.run(&due.timer.endpoint).cloned();
        let Some((endpoint, Run::Command(run))) = known else {
            panic!("{} is not a command of this service", due.timer.endpoint)
        };
        let body = Envelope::request(&endpoint, &due.timer.body.0)?;
        endpoint.check(&body)?;
        let (account, seed): (Arc<str>, _) = (due.account.as_str().into(), self.seed());
        let scope = self.scope(&account, &account, &due.entity);
        match self.command(scope, &*run, &body, seed, |tx: &mut Tx| tx.fire(due)) {
            Ok((_, outgoing)) => self.settle(&account, &endpoint, &due.entity, outgoing),
            Err(error) => {
                assert!(error.is_refusal() || error.code < 500, "the timer's {} failed: {error}", endpoint.id());
                self.rows.apply(timer_removal(self.service.name(), due).to_vec());
                Ok(())
            }
        }
    }
}

/// Returns the error for a call from a node that has died.
pub(super) fn dead() -> crate::Error {
    reasons::STOPPING.refuse("the node is gone")
}
