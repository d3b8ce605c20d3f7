//! Sends the rows of an export to a cluster.

use super::folder::{self, Exported, Manifest, at};
use super::{Lock, installations};
use actors::system::account_data::{ImportRequest, ImportTimersRequest, Portable, ROWS_MAX};
use node_command::failure::Failure;
use sdk::runtime::TIMERS;
use std::path::Path;

/// A request is sent once its rows have this many bytes. Even with the largest possible row added, it stays within the
/// body limit.
const CALL_BYTES: usize = 512 << 10;

/// One pass over the whole export. The timers that it writes wait for `commons resume --account`.
pub struct Pass<'a> {
    pub lock: &'a Lock,
    pub dir: &'a Path,
    pub manifest: &'a Manifest,
    /// Returns whether to import a row of a service.
    pub keeps: &'a dyn Fn(&str, &Portable) -> bool,
    pub dry_run: bool,
}

/// The result of a pass.
pub struct Imported {
    /// The names that belong to other accounts, each after its service.
    pub taken: Vec<(String, String)>,
    pub timers: u64,
}

impl Pass<'_> {
    pub async fn all(&self) -> Result<Imported, Failure> {
        for of in &self.manifest.services {
            self.lock.call(ImportRequest { key: of.key.clone(), ..self.request(of) }).await?;
        }
        let (taken, _) = self.rows(|table| table != TIMERS, false).await?;
        let (_, timers) = self.rows(|table| table == TIMERS, !self.dry_run).await?;
        Ok(Imported { taken, timers })
    }

    /// Imports the rows of the `wanted` tables. Returns the names that belong to other accounts, and the number of
    /// rows.
    async fn rows(&self, wanted: fn(&str) -> bool, paused: bool) -> Result<(Vec<(String, String)>, u64), Failure> {
        let (mut taken, mut count) = (vec![], 0);
        for of in &self.manifest.services {
            let dir = folder::of_service(self.dir, &of.installation, &of.service)?;
            let rows = folder::read(&dir, of, wanted).map_err(at(&dir))?.map(|row| row.map_err(at(&dir)));
            let rows = rows.filter(|row| !matches!(row, Ok(row) if !(self.keeps)(&of.service, row)));
            let names = send(self.lock, &self.request(of), rows.inspect(|_| count += 1), paused).await?;
            taken.extend(names.into_iter().map(|name| (of.service.clone(), name)));
        }
        Ok((taken, count))
    }

    fn request(&self, of: &Exported) -> ImportRequest {
        let (account, service) = (installations::account(&self.lock.account, &of.installation), of.service.clone());
        ImportRequest { account, service, dry_run: self.dry_run, ..Default::default() }
    }
}

/// Imports `rows` in as many copies of the request `template` as they need, and returns the names that belong to other
/// accounts. With `paused`, timers do not fire until they are resumed.
pub async fn send(
    lock: &Lock,
    template: &ImportRequest,
    rows: impl Iterator<Item = Result<Portable, Failure>>,
    paused: bool,
) -> Result<Vec<String>, Failure> {
    let mut taken = vec![];
    for rows in batches(rows) {
        let request = ImportRequest { rows: rows?, ..template.clone() };
        let imported = if paused {
            let ImportRequest { account, service, rows, .. } = request;
            lock.call(ImportTimersRequest::default().account(account).service(service).rows(rows)).await?
        } else {
            lock.call(request).await?
        };
        taken.extend(imported.taken);
    }
    Ok(taken)
}

/// Divides rows into batches that each fit into one request.
pub fn batches(
    mut rows: impl Iterator<Item = Result<Portable, Failure>>,
) -> impl Iterator<Item = Result<Vec<Portable>, Failure>> {
    let mut next = move || -> Result<Option<Vec<Portable>>, Failure> {
        let (mut batch, mut bytes) = (vec![], 0);
        while bytes < CALL_BYTES
            && batch.len() < ROWS_MAX
            && let Some(row) = rows.next().transpose()?
        {
            bytes += row.table.len() + row.entity.len() + row.key.0.len() + row.content.0.len();
            batch.push(row);
        }
        Ok((!batch.is_empty()).then_some(batch))
    };
    std::iter::from_fn(move || next().transpose())
}
