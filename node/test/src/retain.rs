//! Extends the request ids of failed work, with the same commands as a node.

use super::executor::lock;
use super::shards::{GROUPS, KEY};
use super::world::World;
use actors::call::Call;
use actors::router::rules::Extension;
use sdk::Result;
use sdk::retain::RetainRequest;
use std::collections::BTreeSet;
use wire::endpoint::{decode, encode};
use wire::ids::GroupId;

impl World {
    pub async fn retain(&self, call: &Call) -> Result<Vec<u8>> {
        let request: RetainRequest = decode(&call.body)?;
        let RetainRequest { prefixes, entities, .. } = request.clone();
        let mut pending = self.find_records(&call.account, &prefixes)?;
        let found: BTreeSet<_> = pending.iter().filter_map(|(_, record)| record.prefix(&prefixes)).collect();
        for (service, entity) in entities {
            let group = wire::slot::owner(GROUPS, &call.account, &service, &entity);
            pending.push((group, Extension::of_entity(&call.account, (service, entity))));
        }
        let mut searched = BTreeSet::new();
        while let Some((group, extension)) = pending.pop() {
            let service = &self.program.services[extension.service.as_str()];
            let (command, run) = extension.command(service, call, &request, &KEY)?;
            let reply = self.command_at(command, extension.entity.into(), (service.name(), group), run).await?;
            let mut further: Vec<String> = decode(&reply)?;
            further.retain(|prefix| searched.insert(prefix.clone()));
            pending.extend(self.find_records(&call.account, &further)?);
        }
        encode(&Vec::from_iter(found))
    }

    fn find_records(&self, account: &str, prefixes: &[String]) -> Result<Vec<(GroupId, Extension)>> {
        let mut all = vec![];
        for group in (1..=u64::from(GROUPS)).map(GroupId) {
            let mut from = Some(wire::Bytes::default());
            while let Some(at) = from {
                let (found, next) = Extension::find(lock(&self.shards).rows(group), account, prefixes, &at.0)?;
                all.extend(found.into_iter().map(|record| (group, record)));
                from = next;
            }
        }
        Ok(all)
    }
}
