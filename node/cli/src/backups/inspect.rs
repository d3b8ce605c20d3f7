//! `commons backup list` and `commons backup verify`, which need no cluster.

use super::summary;
use backup::Error;
use backup::archive::{Catalog, Range};
use backup::manifest::Manifest;
use backup::read::{self, Unlocked};
use backup::store::Store;
use indicatif::HumanBytes;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_command::table::{plain, table};
use node_restore::location::{progress_bar, secrets};
use node_restore::time;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::PathBuf;

pub(super) async fn list(store: &dyn Store, format: Format) -> Result<(), Failure> {
    let (mut backups, mut manifests) = (Vec::new(), Vec::new());
    for name in read::all(store).await? {
        let state = match read::manifest(store, &name).await {
            Ok(manifest) => {
                backups.push((manifest.taken_ns, summary(&manifest)));
                manifests.push(manifest);
                continue;
            }
            Err(Error::Incomplete(_)) => "incomplete",
            Err(Error::Damaged { .. }) => "damaged",
            Err(Error::Newer(_)) => "newer format",
            // The backup was pruned after it was listed.
            Err(Error::Unknown { .. }) => continue,
            Err(error) => return Err(error.into()),
        };
        backups.push((i64::MAX, json!({ "name": name, "state": state })));
    }
    backups.sort_by_key(|(taken_ns, _)| *taken_ns);
    let backups: Vec<Value> = backups.into_iter().map(|(_, backup)| backup).collect();
    let row = |backup: &Value| {
        let size = |field: &str| backup[field].as_u64().map_or("-".into(), |bytes| HumanBytes(bytes).to_string());
        let [name, state, taken, secret, cluster] =
            ["name", "state", "taken", "secret", "cluster"].map(|field| plain(&backup[field]));
        vec![name, state, taken, size("bytes"), size("new_bytes"), secret, cluster.chars().take(8).collect()]
    };
    let ranges = Catalog::list(store, "").await?.ranges(&manifests);
    let ranges: Vec<Value> = ranges.iter().filter(|range| range.points.len() > 1).map(range).collect();
    output::show(format, &json!({ "backups": backups, "ranges": ranges }), |_| match backups.is_empty() {
        true => format!("{store} holds no backups"),
        false => {
            table(&["name", "state", "taken", "size", "new", "secret", "cluster"], backups.iter().map(row))
                + &lineages(&manifests)
                + &range_table(&ranges)
        }
    })
}

/// Says where each cluster came from, if the store has backups of a restored, recovered or cloned one.
fn lineages(manifests: &[Manifest]) -> String {
    let line = |of: &Manifest| Some(format!("\ncluster {:.8}: {}", of.cluster, of.lineage(manifests)?));
    manifests.iter().filter_map(line).collect::<BTreeSet<_>>().into_iter().collect()
}

fn range(range: &Range) -> Value {
    json!({
        "from": time::point(range.start_ns()), "to": time::point(range.end_ns()), "points": range.points.len(),
        "secret": range.secret, "cluster": range.cluster,
    })
}

fn range_table(ranges: &[Value]) -> String {
    let columns = ["from", "to", "points", "secret", "cluster"];
    let row = |range: &Value| {
        let [from, to, points, secret, cluster] = columns.map(|field| plain(&range[field]));
        vec![from, to, points, secret, cluster.chars().take(8).collect()]
    };
    match ranges.is_empty() {
        true => String::new(),
        false => {
            format!("\n\n`commons restore --at` accepts these times:\n{}", table(&columns, ranges.iter().map(row)))
        }
    }
}

pub(super) async fn verify(
    store: &dyn Store,
    name: Option<String>,
    secret_file: Option<PathBuf>,
    format: Format,
) -> Result<(), Failure> {
    let secrets = secret_file.as_deref().map(secrets).transpose()?;
    // A backup that is given by name is verified without the archived log, just as it is restored without it.
    let catalog = if name.is_none() { Some(Catalog::list(store, "").await?) } else { None };
    let names = match name {
        Some(name) => BTreeSet::from([name]),
        None => read::complete(store).await?,
    };
    if names.is_empty() {
        return Err(Error::Empty(store.to_string()).into());
    }
    let (mut verified, mut intact) = (BTreeSet::new(), Vec::new());
    for name in &names {
        let checked = async {
            let manifest = read::manifest(store, name).await?;
            let unlocked = secrets.as_ref().map(|secrets| Unlocked::new(manifest.clone(), secrets)).transpose()?;
            read::verify(store, &manifest, &mut verified, &progress_bar("verifying")).await?;
            let Some(catalog) = &catalog else { return Ok(()) };
            catalog.check_holes(store, &manifest, i64::MAX).await?;
            match catalog.route(&[manifest], i64::MAX) {
                Some(route) => route.verify(store, unlocked.as_ref(), &mut verified).await,
                None => Ok(()),
            }
        };
        match checked.await {
            Ok(()) => intact.push(name),
            Err(error) if names.len() == 1 || matches!(error, Error::Store(_)) => return Err(error.into()),
            Err(error) => output::remark(&format!("commons: {}", output::one_line(&error.to_string()))),
        }
    }
    if !intact.is_empty() {
        let lines = |_: &Value| intact.iter().map(|name| format!("{name} is intact")).collect::<Vec<_>>().join("\n");
        output::show(format, &json!({ "intact": intact }), lines)?;
    }
    match names.len() - intact.len() {
        0 => Ok(()),
        failed => Err(Failure::Run(format!("{failed} of {} backups failed the check", names.len()))),
    }
}
