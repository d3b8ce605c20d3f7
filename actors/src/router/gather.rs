//! Gathers: a page of all groups, merged in their order.

use super::entity::Answered;
use super::groups::Question;
use super::message::Part;
use super::{Router, ServiceEntry};
use crate::call::Call;
use sdk::Error;
use sdk::runtime::{GatherScope, Run, merge};
use std::time::Instant;
use wire::error::reasons;
use wire::ids::GroupId;

impl Router {
    /// One page. Each group's part is linearizable by itself; together they are not a moment (P10).
    ///
    /// The cursor names the last key of the page: stable while rows come and go around it.
    pub(super) async fn gather(&self, seat: &ServiceEntry, call: Call) -> Result<Answered, Error> {
        let (_, Run::Gather { order, wanted, page, .. }) = seat.endpoint(call.endpoint.name)? else {
            return Err(no_gather());
        };
        let wanted = wanted(&call.body)?;
        wanted.behind()?;
        let found = self.ask_groups(Question::Lines(seat), &call).await?;
        let parts = found.parts.into_iter().map(|part| match part {
            Part::Lines(part) => part,
            _ => Default::default(),
        });
        let (lines, cursor) = merge(parts.collect(), &wanted, *order);
        Ok(Answered { reply: page(lines, cursor)?.into(), stale: found.stale })
    }

    /// One group's part of it.
    pub(super) async fn lines(
        &self,
        seat: &ServiceEntry,
        group: GroupId,
        call: &Call,
        until: Instant,
    ) -> Result<(Part, bool), Error> {
        let (_, Run::Gather { part, wanted, .. }) = seat.endpoint(call.endpoint.name)? else { return Err(no_gather()) };
        let wanted = wanted(&call.body)?;
        let after = wanted.behind()?;
        let topology = &self.inner.founded.topology;
        let owns = |entity: &str| topology.group_of(&call.account, call.endpoint.service, entity) == group;
        let (part, stale) = self
            .read(group, call, until, |rows, now| {
                let scope = GatherScope {
                    account: call.account.clone(),
                    service: call.endpoint.service,
                    rows,
                    now,
                    after: after.clone(),
                    limit: wanted.of_each(),
                    rows_max: wanted.rows_max(),
                    owns: &owns,
                };
                part(&scope, &call.body)
            })
            .await?;
        Ok((Part::Lines(part), stale))
    }
}

fn no_gather() -> Error {
    reasons::NO_SUCH_ENDPOINT.refuse("it is no gather")
}
