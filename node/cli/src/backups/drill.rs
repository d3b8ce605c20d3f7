//! `commons backup drill`, which proves that the backups can be restored, and measures how long that takes.

use bytes::Bytes;
use client::Client;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_command::spinner::Spinner;
use node_restore::origin::Origin;
use node_restore::scratch::{Scratch, until_signal};
use node_restore::time::point;
use node_server::accounts::restores::api::{self, RecordDrillRequest, RestoresRequest};
use node_server::accounts::{self, LOCAL};
use node_server::recovery::restore::Restored;
use node_server::recovery::survey;
use sdk::runtime::keys::{self, RowKey};
use sdk::runtime::portable::AccountData;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::Rfc3339;

/// The time limit for reading the last drill's record. It is short because `commons doctor` must answer even if the
/// cluster cannot read that record.
const LAST_WITHIN: Duration = Duration::from_secs(2);

#[derive(clap::Args)]
pub struct Drill {
    #[command(flatten)]
    origin: Origin,
    /// Where to put the temporary restored copy; it needs room for the whole cluster [default: $TMPDIR or /tmp]
    #[arg(long, value_name = "DIR")]
    scratch: Option<PathBuf>,
}

/// The results of a successful drill.
struct Passed {
    restored: Restored,
    rows: u64,
    /// The time that restoring, reading the rows and starting the node took.
    took: [Duration; 3],
}

pub async fn drill(target: &ConnectArgs, asked: &Drill, format: Format) -> Result<(), Failure> {
    let (passed, unrecorded) = until_signal(async {
        let passed = run(target, asked).await.map_err(|failure| match failure {
            Failure::Run(why) => Failure::Run(format!("the drill failed: {why}")),
            failure => failure,
        })?;
        let unrecorded = record(target, &passed).await.err();
        Ok((passed, unrecorded))
    })
    .await?;
    let Passed { restored, rows, took } = passed;
    let ([restore, read, start], total) = (took.map(|time| time.as_secs_f64()), took.iter().sum::<Duration>());
    let (name, point, total) = (&restored.manifest.name, point(restored.point_ns), total.as_secs_f64());
    let seconds = json!({ "total": total, "restore": restore, "read": read, "start": start });
    let told =
        json!({ "backup": name, "point": point, "rows": rows, "seconds": seconds, "recorded": unrecorded.is_none() });
    output::show(format, &told, |_| {
        format!(
            "the drill passed in {total:.1} s\n\
             restored the state at {point} from backup {name} in {restore:.1} s\n\
             read all {rows} rows in {read:.1} s\n\
             started a node in {start:.1} s"
        )
    })?;
    if let Some(why) = unrecorded {
        output::remark(&format!(
            "warning: could not record the result for `commons doctor`: {}",
            output::one_line(&why)
        ));
    }
    Ok(())
}

async fn run(target: &ConnectArgs, asked: &Drill) -> Result<Passed, Failure> {
    let origin = asked.origin.relative_to_cluster(target).await?;
    let (mut scratch, began) = (Scratch::create(asked.scratch.as_deref())?, Instant::now());
    let restored = origin.restore_into(&scratch.data()).await?;
    origin.check_archive(&restored.manifest).await?;
    let (restored_at, checker, mut rows) = (Instant::now(), Checker::new(), 0);
    let spinner = Spinner::start("reading all rows");
    let check = |key: &[u8], value| checker.check(key, value).inspect(|()| rows += 1);
    survey::rows(&scratch.data(), check).await.map_err(Failure::Run)?;
    drop(spinner);
    let read_at = Instant::now();
    let client = scratch.start().await?;
    let listed = client.call(accounts::api::ListRequest::default()).await;
    listed.map_err(|why| Failure::Run(format!("the restored node cannot list its accounts: {why}")))?;
    Ok(Passed { restored, rows, took: [restored_at - began, read_at - restored_at, read_at.elapsed()] })
}

/// Records the drill in the cluster that made the backup, or returns why that is not possible.
async fn record(target: &ConnectArgs, passed: &Passed) -> Result<(), String> {
    let client = target.connect().await.map_err(|failure| match failure {
        Failure::Call(error) => error.to_string(),
        Failure::Usage(why) | Failure::Run(why) => why,
    })?;
    let status = client.call_json("_", "Status", &json!({})).await.map_err(|why| why.to_string())?;
    let (made_by, reached) = (&passed.restored.manifest.cluster, super::history_of(&client, &status).await);
    if reached != *made_by {
        return Err(format!("the backup is of cluster {made_by}, but this node is in {reached}"));
    }
    let took_ms = passed.took.iter().sum::<Duration>().as_millis() as u64;
    let request = RecordDrillRequest::default().point(Rfc3339(passed.restored.point_ns)).took_ms(took_ms);
    client.call(request).await.map(drop).map_err(|why| why.to_string())
}

/// Returns a sentence about the last drill, and the drill's record. Returns `None` if the call to the cluster fails.
pub async fn last_drill(client: &Client) -> Option<(String, Option<api::Drill>)> {
    let drill = client.with_deadline(LAST_WITHIN).call(RestoresRequest::default()).await.ok()?.drill;
    let sentence = match &drill {
        Some(api::Drill { passed, took_ms, .. }) => {
            format!("the last restore drill passed at {}, and took {:.1} s", point(passed.0), *took_ms as f64 / 1e3)
        }
        None => "no restore drill has passed yet; `commons backup drill` runs one".into(),
    };
    Some((sentence, drill))
}

/// Decodes rows with the types that this binary's services declare.
struct Checker(BTreeMap<String, (Arc<sdk::Service>, AccountData)>);

impl Checker {
    fn new() -> Checker {
        let entry = |service: Arc<sdk::Service>| {
            (service.name().to_string(), (service.clone(), AccountData::new(service, LOCAL, &[0; 32])))
        };
        Checker(
            node_command::linked::services()
                .iter()
                .cloned()
                .chain([accounts::service()])
                .map(Arc::new)
                .map(entry)
                .collect(),
        )
    }

    /// The runtime's own rows have no declared type. Reading them has verified their checksums.
    fn check(&self, key: &[u8], value: Bytes) -> Result<(), String> {
        let (Some(at), Some(name)) = (keys::parse(key), keys::service_of(key)) else { return Ok(()) };
        let declares = |service: &sdk::Service| service.tables().iter().any(|table| table.name == at.table);
        let Some((_, data)) = self.0.get(&name).filter(|(service, _)| declares(service)) else { return Ok(()) };
        // Rows are decoded with the export code, which skips shared rows that other accounts own. So rewrite every
        // row's key as if one account owned all rows.
        let key = RowKey::entity(LOCAL, &name, &at.table, &at.entity).row(&at.row);
        let decoded =
            data.export(key.as_bytes(), value, i64::MIN).and_then(|row| row.map(|row| data.prepare(&row)).transpose());
        decoded
            .map(drop)
            .map_err(|error| format!("a row of account {:?} in {name} cannot be read: {}", at.account, error.detail))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sdk::runtime::value::Value;

    #[test]
    fn a_row_that_does_not_decode_fails_the_drill() {
        crate::testing::link_services();
        let (checker, key) = (Checker::new(), RowKey::entity("shop", "db", "names", "tables").row(b"orders"));
        let check = |payload: &[u8]| checker.check(key.as_bytes(), Value::encode(1, 0, payload));
        assert_eq!(check(&wire::endpoint::encode(&"0123456789abcdef".to_string()).unwrap()), Ok(()));
        let why = check(&[200]).unwrap_err();
        assert!(why.contains("\"shop\" in db") && why.contains("names"), "{why}");
    }
}
