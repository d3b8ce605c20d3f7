//! Selects a backup or a restore point, and restores it into a data directory.

use super::location::{Source, history_of, progress_bar, secrets};
use super::time;
use actors::env::{Env, SystemEnv};
use backup::archive::{self, Catalog, Wanted};
use backup::manifest::Manifest;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_server::recovery::regroup::Regroup;
use node_server::recovery::restore::{self, Changes, RestoreError, Restored};
use serde_json::json;
use std::path::{Path, PathBuf};
use std::time::Duration;
use wire::Rfc3339;

/// How long a cluster may take to tell its time. A restore must also work when the cluster is lost.
const TIME_WITHIN: Duration = Duration::from_secs(5);

/// What to restore, and from where.
#[derive(Clone, clap::Args)]
pub struct Origin {
    #[command(flatten)]
    source: Source,
    /// Restore exactly this backup; with --at, use it as the starting point [default: the newest restore point]
    pub name: Option<String>,
    /// Restore the last point at or before this time, such as "2026-03-01 14:05" or "10m ago"; without a zone it is UTC
    #[arg(long, value_name = "TIME", value_parser = Moment::parse)]
    at: Option<Moment>,
    /// The cluster to restore, if the location has backups of several; the start of its id is enough
    #[arg(long, value_name = "ID", conflicts_with = "name")]
    cluster: Option<String>,
    /// The file with the secret that the cluster had when the backup was made
    #[arg(long, value_name = "FILE", required_unless_present = "secret_source")]
    secret_file: Option<PathBuf>,
    /// Like --secret-file, but the restored copy stores the secret and the operator token only encrypted
    #[arg(long, value_name = "FILE", conflicts_with = "secret_file", value_parser = super::location::secret_source)]
    secret_source: Option<cluster::trust::source::Source>,
}

/// A time, and the text that it was given as.
#[derive(Clone)]
struct Moment {
    text: String,
    ns: i64,
}

impl Moment {
    fn parse(text: &str) -> Result<Moment, String> {
        Ok(Moment { text: text.into(), ns: time::parse(text, SystemEnv.wall_ns())? })
    }
}

impl Origin {
    /// Returns a text that stays the same when the command is repeated, even if its time is relative.
    pub fn as_typed(&self) -> String {
        json!([self.source.from, self.name, self.cluster, self.at.as_ref().map(|at| &at.text)]).to_string()
    }

    /// Returns the origin with a relative time counted back from `now`, instead of from this machine's clock.
    pub fn relative_to(&self, now: Rfc3339) -> Result<Origin, Failure> {
        let mut origin = self.clone();
        if let Some(at) = &mut origin.at {
            at.ns = time::parse(&at.text, now.0).map_err(Failure::Usage)?;
        }
        Ok(origin)
    }

    /// Like [`Origin::relative_to`], with the time of the cluster that made the backups. If that does not answer, this
    /// machine's clock counts, unless it is behind the last restore point.
    pub async fn relative_to_cluster(&self, target: &ConnectArgs) -> Result<Origin, Failure> {
        let is_absolute = |at: &Moment| time::parse(&at.text, 0) == Ok(at.ns);
        if self.at.as_ref().is_none_or(is_absolute) {
            return Ok(self.clone());
        }
        let wall_ns = SystemEnv.wall_ns();
        let last = archive::choose(&*self.source.open()?, &Wanted { at_ns: None, ..self.wanted() }, wall_ns).await?;
        let ask = async {
            let client = target.connect().await.ok()?;
            let mut status = client.call_json("_", "Status", &json!({})).await.ok()?;
            let time = serde_json::from_value::<Rfc3339>(status["time"].take()).ok()?;
            let made_by = last.manifest.cluster.as_str();
            (status["cluster_id"] == made_by || history_of(&client, &status).await == made_by).then_some(time)
        };
        let told = tokio::time::timeout(TIME_WITHIN, ask).await.ok().flatten();
        self.relative_to(told.unwrap_or(Rfc3339(wall_ns.max(last.point_ns))))
    }

    fn wanted(&self) -> Wanted {
        Wanted { name: self.name.clone(), cluster: self.cluster.clone().unwrap_or_default(), at_ns: self.at_ns() }
    }

    /// Returns the origin with its time fixed to a point that it has selected before.
    pub fn fixed_to(&self, point: Rfc3339) -> Origin {
        let is_fixed = self.name.is_some() && self.at.is_none();
        Origin { at: (!is_fixed).then(|| Moment { text: point.to_string(), ns: point.0 }), ..self.clone() }
    }

    /// Returns whether `--at` names this point, to the precision with which points are printed.
    pub fn is_at(&self, point: Rfc3339) -> bool {
        self.at_ns().is_some_and(|ns| time::point(ns) == time::point(point.0))
    }

    fn at_ns(&self) -> Option<i64> {
        self.at.as_ref().map(|at| at.ns)
    }

    /// Creates the data directory `data`, and prints any warnings about the chosen point.
    pub async fn restore_into(&self, data: &Path) -> Result<Restored, Failure> {
        self.restore_with(data, Changes::default()).await
    }

    /// Fails if a file of the log archive is missing between the backup `base` and the requested restore point.
    pub async fn check_archive(&self, base: &Manifest) -> Result<(), Failure> {
        if self.name.is_some() && self.at.is_none() {
            return Ok(());
        }
        let store = self.source.open()?;
        let catalog = Catalog::list(&*store, &base.cluster).await?;
        Ok(catalog.check_holes(&*store, base, self.at_ns().unwrap_or(i64::MAX)).await?)
    }

    pub async fn restore_regrouped(&self, data: &Path, groups: Option<u16>) -> Result<Restored, Failure> {
        let regroup = groups.map(|groups| Regroup { groups, services: node_command::linked::services() });
        self.restore_with(data, Changes { regroup, ..Changes::default() }).await
    }

    pub async fn restore_with(&self, data: &Path, changes: Changes<'_>) -> Result<Restored, Failure> {
        let store = self.source.open()?;
        let secrets = match (&self.secret_source, &self.secret_file) {
            (Some(source), _) => {
                source.check_place(data).map_err(|why| Failure::Usage(why.to_string()))?;
                source.secrets().to_vec()
            }
            (None, file) => secrets(file.as_ref().expect("clap requires one of the two flags"))?,
        };
        let changes = Changes { source: self.secret_source.as_ref(), ..changes };
        let wanted = self.wanted();
        let restored = restore::restore(&*store, &secrets, &wanted, data, changes, &progress_bar("restoring")).await;
        let restored = restored.map_err(|error| match error {
            RestoreError::Backup(backup::Error::Damaged { .. }) => {
                Failure::Run(format!("{error}. Name another backup; `commons backup verify` shows which are intact"))
            }
            error => Failure::Run(error.to_string()),
        })?;
        restored.warnings.iter().for_each(|warning| output::remark(&format!("warning: {warning}")));
        Ok(restored)
    }
}
