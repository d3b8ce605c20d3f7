//! Steps that write: commands of the shards whose rows they are, in order with all their other commands.

use super::Step;
use super::walk::walk;
use crate::call::Call;
use crate::router::outcome::own_call;
use crate::router::{Router, ServiceEntry, no_leader};
use crate::shard::{RunCommand, account_rows};
use crate::system::account_data::ImportRequest;
use bytes::Bytes;
use sdk::Error;
use sdk::runtime::account_key::AccountKey;
use sdk::runtime::portable::{Holding, due_place};
use sdk::runtime::{Op, Rows, keys};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;
use wire::endpoint::{decode, encode};
use wire::ids::GroupId;
use wire::rpc::RequestId;

/// Keys that one service is to delete.
#[derive(Default)]
struct Doomed {
    own: Vec<Bytes>,
    /// These may be another account's by the time the command runs.
    shared: Vec<Bytes>,
}

impl Router {
    pub(super) async fn erase_in(
        &self,
        group: GroupId,
        call: &Call,
        from: &[u8],
        until: Instant,
    ) -> Result<Step, Error> {
        let ((step, doomed), _) = self.read(group, call, until, |rows, _| self.doomed(rows, call, from)).await?;
        for (service, Doomed { own, shared }) in doomed {
            // Rows of a service that this program lacks have no shard that could mind.
            let seats = &self.inner.services;
            let seat = seats.get(service.as_str()).or(seats.values().next()).ok_or_else(no_leader)?;
            let holding = self.holding(seat, call);
            let run: RunCommand = Arc::new(move |tx, _| {
                own.iter().for_each(|key| tx.stage(Op::Delete { key: key.clone() }));
                shared.iter().try_for_each(|key| holding.erase_shared(tx, key))?;
                Ok(vec![])
            });
            let mut command = in_shard(seat, call, "Erase")?;
            command.endpoint.frees = true;
            self.run_in(seat, group, command, "".into(), run).await?;
        }
        Ok(step)
    }

    /// Row by row, not as a range: only a row tells where else its key stands, and keys hold names.
    fn doomed(&self, rows: &dyn Rows, call: &Call, from: &[u8]) -> Result<(Step, BTreeMap<String, Doomed>), Error> {
        let mut prefixes = Vec::from(keys::stored_by(&call.account));
        prefixes.push(keys::once_of(&call.account));
        let mut holdings = BTreeMap::new();
        for (name, seat) in &self.inner.services {
            prefixes.extend(account_rows::of(&call.account, name));
            for table in Holding::shared(&seat.service) {
                prefixes.push(table.as_bytes().to_vec());
                holdings.insert(*name, self.holding(seat, call));
            }
        }
        let (mut step, mut doomed) = (Step::default(), BTreeMap::<String, Doomed>::new());
        step.next = walk(rows, prefixes, from, &mut |key, value| {
            let service = keys::service_of(&key).unwrap_or_default();
            let is_shared = keys::parse(&key).is_some_and(|at| at.account.is_empty());
            match holdings.get(service.as_str()).filter(|_| is_shared) {
                Some(holding) if !holding.owns(&key, value.clone())? => return Ok(0),
                Some(_) => doomed.entry(service.clone()).or_default().shared.push(key.clone()),
                None => {
                    let keys = due_place(&service, &key, &value).into_iter().chain([key.clone()]);
                    doomed.entry(service.clone()).or_default().own.extend(keys);
                }
            }
            step.count(service, 1, value.len() as u64);
            Ok(key.len())
        })?;
        Ok((step, doomed))
    }

    pub(super) async fn import_in(
        &self,
        group: GroupId,
        call: &Call,
        asked: &ImportRequest,
        id: &str,
    ) -> Result<Step, Error> {
        let seat = self.travelling(&asked.service)?;
        let (holding, dry_run) = (self.holding(seat, call), asked.dry_run);
        let key = (!asked.key.0.is_empty() && !dry_run).then(|| decode::<AccountKey>(&asked.key.0)).transpose()?;
        let placed = asked.rows.iter().map(|row| Ok((row.entity.clone(), holding.place(row)?)));
        let placed = placed.collect::<Result<Vec<_>, Error>>()?;
        let run: RunCommand = Arc::new(move |tx, _| {
            key.iter().try_for_each(|key| key.install(tx))?;
            let mut taken = vec![];
            for (entity, row) in &placed {
                if holding.is_taken(tx, row)? {
                    taken.push(entity.clone());
                } else if !dry_run {
                    row.write(tx);
                }
            }
            encode(&taken)
        });
        let request_id = if dry_run { RequestId::None } else { RequestId::Caller(id.into()) };
        let command = Call { request_id, body: call.body.clone(), ..in_shard(seat, call, "~Import")? };
        Ok(Step { taken: decode(&self.run_in(seat, group, command, "".into(), run).await?)?, ..Step::default() })
    }
}

/// A call of the runtime's own to the account's rows in a service.
pub(super) fn in_shard(seat: &ServiceEntry, call: &Call, name: &'static str) -> Result<Call, Error> {
    let mut own = own_call(call, seat.service.endpoints().next().ok_or_else(no_leader)?, name);
    own.endpoint.shared = false;
    Ok(own)
}
