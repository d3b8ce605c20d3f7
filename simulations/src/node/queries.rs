//! Runs queries as the router does: immediately on a sole voter, and otherwise after a read round (P3, P4).

use super::calls::Reply;
use super::world::World;
use actors::driver::{Committed, group_time};
use sdk::View;
use sdk::runtime::{Run, Scope};
use tokio::sync::oneshot;
use wire::error::reasons;
use wire::ids::GroupId;

impl World {
    pub(super) fn query(&mut self, number: u64, group: GroupId, to: oneshot::Sender<Reply>) -> Result<(), String> {
        self.counts.queries += 1;
        let handle = self.process_mut().groups[&group].clone();
        if self.rng.chance(500)
            && let Some(term) = handle.sole()
        {
            let reply = self.query_for_attempt(number, group)?;
            if handle.sole() == Some(term) {
                // The send fails if the caller has stopped waiting.
                let _ = to.send(reply);
                return Ok(());
            }
        }
        self.reads_made += 1;
        let (read, finished_reads) = (self.reads_made, self.process_mut().reads.clone());
        self.reads.insert(read, number);
        if let Some(attempt) = self.attempts.get_mut(&number) {
            attempt.to = Some(to);
        }
        handle.read(Box::new(move |answer| finished_reads.put((read, answer.is_ok()))));
        Ok(())
    }

    /// Answers the queries whose read rounds have ended.
    pub(super) fn answer_finished_reads(&mut self) -> Result<(), String> {
        let Some(life) = &self.life else { return Ok(()) };
        for (read, succeeded) in life.reads.take_all() {
            let Some(number) = self.reads.remove(&read) else { continue };
            let Some(attempt) = self.attempts.get_mut(&number) else { continue };
            let (Some(to), call) = (attempt.to.take(), attempt.call) else { continue };
            let call = &self.calls[call];
            let group = self.group_of(call.endpoint.space(&call.account), call.endpoint.service, &call.entity);
            let reply = if succeeded {
                self.query_for_attempt(number, group)?
            } else {
                Err(reasons::NO_LEADER.refuse("no leader"))
            };
            let _ = to.send(reply);
        }
        Ok(())
    }

    fn query_for_attempt(&mut self, number: u64, group: GroupId) -> Result<Reply, String> {
        let Some(call) = self.attempts.get(&number).map(|attempt| attempt.call) else {
            return Ok(Ok(bytes::Bytes::new()));
        };
        let now = self.group_time(group, self.calls[call].endpoint.service)?;
        let Some(attempt) = self.attempts.get_mut(&number) else { return Ok(Ok(bytes::Bytes::new())) };
        attempt.read_at = Some(now.0);
        let call = &self.calls[call];
        self.run_query(
            group,
            &call.endpoint.clone(),
            &call.account.clone(),
            &call.entity.clone(),
            &call.body.clone(),
            now,
        )
    }

    /// Returns the time that a query in this group would see as the current time.
    pub(super) fn group_time(&mut self, group: GroupId, service: &str) -> Result<sdk::Time, String> {
        let now = self.moment().time;
        let store = self.process_mut().stores[&group].clone();
        let now = store.view(|rows| Ok(group_time(rows, service, now)));
        now.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
    }

    /// Runs a query on the current rows.
    pub(super) fn run_query(
        &mut self,
        group: GroupId,
        endpoint: &wire::Endpoint,
        account: &std::sync::Arc<str>,
        entity: &std::sync::Arc<str>,
        body: &[u8],
        now: sdk::Time,
    ) -> Result<Reply, String> {
        let service = super::process::service(endpoint.service);
        let Some((_, Run::Query(run))) = service.run(endpoint.name) else {
            return Err(format!("{} is not a query", endpoint.id()));
        };
        let scope = Scope {
            account: Scope::space(endpoint, account),
            caller: account.clone(),
            service: endpoint.service,
            entity: entity.clone(),
            now,
            public_url: "".into(),
            key: [3; 32],
            tables: service.tables().into(),
        };
        let store = self.process_mut().stores[&group].clone();
        let reply = store
            .view(|rows| Ok(run(&View::new(scope, &Committed(rows)).with_format(wire::Formats::KNOWN.newest), body)));
        reply.map(|reply| reply.map(Into::into)).map_err(|error| format!("rows cannot be read: {error}"))
    }
}
