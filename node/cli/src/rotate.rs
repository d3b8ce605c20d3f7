//! `commons secret rotate` asks a running cluster to change its secret, and reports the progress.

use bytes::Bytes;
use cluster::member::kind;
use cluster::meta::request::{MetaRequest, MetaResponse};
use cluster::meta::{Meta, NodeRow};
use cluster::transport::{self, Me};
use cluster::trust::file::{self, Secrets};
use cluster::trust::rotation::{Begin, Phase, Rotation};
use cluster::trust::{KeyId, Keyring, Secret};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_server::bootstrap::{address, formats};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use wire::ids::NodeId;

const ANSWER_WITHIN: Duration = Duration::from_secs(5);
/// The most attempts to reach the meta group's leader. Each redirect and each wait for an election uses one attempt.
const HOPS: usize = 40;
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// An unchanged progress message is repeated after this long.
const SAY_EVERY: Duration = Duration::from_secs(10);

pub async fn run(secrets: Secrets, target: &ConnectArgs, window: Duration, data: &Path) -> Result<(), Failure> {
    let (new, has_source) = (new_secret(&secrets)?, secrets.vault.is_some());
    let keyring = secrets.keyring().map_err(|why| Failure::Run(why.to_string()))?;
    let before = Keyring::new(keyring.current()).map_err(|why| Failure::Run(why.to_string()))?;
    let (mut cluster, meta) = Cluster::reach(keyring, target, data).await?;
    let has_backups = meta.backups.last.is_some();
    // The copy is made first, because the nodes delete the old secret when the rotation ends.
    let copy = (has_backups && !has_source).then(|| OldSecret::save(before.current(), data)).transpose()?;
    let begin = Begin::new(&cluster.keyring, &new, window);
    let answer = cluster.try_ask(&MetaRequest::Rotate(begin)).await;
    match (copy, &answer) {
        (Some(copy), Ok(Err(_))) => copy.discard(),
        (Some(copy), _) => copy.announce(),
        (None, _) => {}
    }
    let begun = answer?.map_err(Failure::Run)?;
    if has_backups && has_source {
        output::remark(&format!(
            "warning: existing backups can be restored only with the old secret {}. Keep a copy for as long as you \
             keep them. Then run commons backup confirm --secret-file FILE with the new secret, and make a new backup",
            before.current().key_id()
        ));
    }
    let number = begun.rotation.as_ref().map_or(0, |rotation| rotation.number);
    // Accept both the old and the new secret, because a node may use either one by the time it is polled.
    let both = cluster.keyring.clone().with_accepted(vec![new]);
    cluster.keyring = both.map_err(|why| Failure::Run(why.to_string()))?;
    let (mut look, mut said) = (tokio::time::interval(LOOK_EVERY), None::<(String, Instant)>);
    loop {
        look.tick().await;
        let meta = match cluster.ask(&MetaRequest::Get { newer_than: 0 }).await {
            Ok(meta) => meta,
            // Only a failure of the first poll is fatal. Later, the polled node may just be switching to its new
            // certificate.
            Err(failure) if said.is_none() => return Err(failure),
            Err(_) => continue,
        };
        let Some(rotation) = meta.rotation.as_ref().filter(|rotation| rotation.number >= number) else { continue };
        match state(rotation, &meta) {
            Ok(done) => {
                if rotation.window_s == 0 {
                    futures::future::join_all(meta.nodes.iter().map(|row| until_refused(row, &before))).await;
                }
                output::line(&done);
                return Ok(());
            }
            Err(waits) if said.as_ref().is_none_or(|(last, at)| *last != waits || at.elapsed() >= SAY_EVERY) => {
                output::remark(&waits);
                said = Some((waits, Instant::now()));
            }
            Err(_) => {}
        }
    }
}

/// Returns a random secret, or for a node with a secret source the secret on its first line.
fn new_secret(secrets: &Secrets) -> Result<Secret, Failure> {
    let Some(vault) = &secrets.vault else { return Ok(Secret::random()) };
    vault.next_secret(&secrets.current).cloned().ok_or_else(|| {
        Failure::Run(format!(
            "the first line of the secret source is {}, which this cluster uses or has used. Put the output of \
             `commons secret new` on the first line of every node's source, and keep the current secret {} below it",
            vault.source.first().key_id(),
            secrets.current.key_id()
        ))
    })
}

/// Waits until the node refuses the old secret, which happens shortly after the meta group has retired that secret.
async fn until_refused(row: &NodeRow, old: &Keyring) {
    let (node, started, mut look) = (row.node, Instant::now(), tokio::time::interval(LOOK_EVERY));
    let mut is_reported = false;
    loop {
        look.tick().await;
        let knock = transport::knock(&row.listen, old, Me::asking(None, formats::known()));
        match tokio::time::timeout(ANSWER_WITHIN, knock).await {
            Ok(Ok(Some(rejection))) if rejection.label() == "trust" => return,
            Ok(Ok(_)) if is_reported || started.elapsed() < SAY_EVERY => {}
            Ok(Ok(_)) => {
                is_reported = true;
                output::remark(&format!(
                    "waiting for {node} to refuse the old secret; its log may say why it does not"
                ));
            }
            Ok(Err(_)) | Err(_) => {
                return output::remark(&format!(
                    "{node} cannot be reached at {}, so it may still accept the old secret; see its log when it runs",
                    row.listen
                ));
            }
        }
    }
}

/// A copy of the old secret in the data directory, which the existing backups need.
struct OldSecret {
    id: KeyId,
    /// This command's own file. A refused command must not remove the copy of another whose rotation has begun.
    draft: PathBuf,
}

impl OldSecret {
    fn save(old: Secret, data: &Path) -> Result<OldSecret, Failure> {
        let id = old.key_id();
        let draft = data.join(format!("secret-{id}-{}", std::process::id()));
        file::save(&draft, &Secrets::new(old, Vec::new())).map_err(|why| Failure::Run(why.to_string()))?;
        Ok(OldSecret { id, draft })
    }

    fn announce(self) {
        let path = self.draft.with_file_name(format!("secret-{}", self.id));
        let path = if std::fs::rename(&self.draft, &path).is_ok() { path } else { self.draft };
        output::remark(&format!(
            "warning: existing backups can be restored only with the old secret {}, which is now saved in {}. Keep a copy \
             elsewhere for as long as you keep them. Store the new secret too (commons secret show), confirm that with \
             commons backup confirm --secret-file FILE, and make a new backup",
            self.id,
            path.display()
        ));
    }

    fn discard(self) {
        // A file that stays holds only the secret that is in the directory anyway.
        let _ = std::fs::remove_file(self.draft);
    }
}

/// Returns the final message as `Ok`, or a progress message as `Err`.
fn state(rotation: &Rotation, meta: &Meta) -> Result<String, String> {
    let nodes: BTreeSet<NodeId> = meta.nodes.iter().map(|row| row.node).collect();
    let waits: Vec<String> = rotation.waits_for(&nodes).iter().map(|node| node.to_string()).collect();
    let (waits, Rotation { from, to, .. }) = (waits.join(", "), rotation);
    match rotation.phase {
        Phase::Accept if waits.is_empty() => Err(format!("all nodes accept the new secret {to}")),
        Phase::Accept => Err(format!(
            "waiting for {waits} to accept the new secret {to}. Start any node that is down; the cluster waits 10 \
             minutes for it. The rotation continues if you end this command"
        )),
        Phase::Use if !waits.is_empty() && rotation.window_s > 0 => Err(format!(
            "waiting for {waits} to use the new secret {to}. The old one stays valid for {} h, so you can end this \
             command",
            rotation.window_s / 3600
        )),
        Phase::Use if rotation.window_s == 0 => Err(format!("waiting for the cluster to retire the old secret {from}")),
        Phase::Closed if rotation.window_s == 0 => Ok(format!(
            "the cluster's secret is {to} now, and {from} is no longer valid. Clients need the new CA certificate: \
             commons secret ca"
        )),
        Phase::Use | Phase::Closed => Ok(format!(
            "the cluster's secret is {to} now; {from} and its CA certificate stay valid for {} h after the change. \
             Give clients the new certificate: commons secret ca",
            rotation.window_s / 3600
        )),
    }
}

/// The address of a node, and the keys to authenticate to it with.
struct Cluster {
    address: String,
    keyring: Keyring,
}

impl Cluster {
    /// Returns the cluster and its metadata. If no node is named, it first tries the one that runs on `data`, whose
    /// recorded address may be stale or valid only inside a container.
    async fn reach(keyring: Keyring, target: &ConnectArgs, data: &Path) -> Result<(Cluster, Meta), Failure> {
        let get = MetaRequest::Get { newer_than: 0 };
        if let Some(local) = address::read(data).filter(|_| !target.is_known()) {
            let mut cluster = Cluster { address: local.to_string(), keyring: keyring.clone() };
            if let Ok(meta) = cluster.ask(&get).await {
                return Ok((cluster, meta));
            }
        }
        let mut cluster = Cluster { address: target.address()?, keyring };
        let meta = cluster.ask(&get).await?;
        Ok((cluster, meta))
    }

    /// Sends a request to the meta group, follows redirects to its leader, and returns the cluster metadata.
    async fn ask(&mut self, ask: &MetaRequest) -> Result<Meta, Failure> {
        self.try_ask(ask).await?.map_err(Failure::Run)
    }

    /// Like [`Cluster::ask`], but returns a refusal as the inner error. After an outer one, the outcome is unknown.
    async fn try_ask(&mut self, ask: &MetaRequest) -> Result<Result<Meta, String>, Failure> {
        let body = wire::codec::encode(ask).map(Bytes::from).map_err(|why| Failure::Run(why.to_string()))?;
        let (mut address, mut last) = (self.address.clone(), "the meta group has no steady leader".to_string());
        for hop in 0..HOPS {
            let nobody = Me::asking(None, formats::known());
            let deadline = Instant::now() + ANSWER_WITHIN;
            let answer = transport::ask(&address, &self.keyring, nobody, kind::META, body.clone(), deadline).await;
            let answer = answer.map_err(|why| Failure::Run(format!("{address}: {why}; choose another with --node")))?;
            let answer: MetaResponse = wire::codec::decode(&answer)
                .map_err(|why| Failure::Run(format!("{address} sent an invalid reply: {why}")))?;
            match answer {
                MetaResponse::Meta(Some(meta)) => return Ok(Ok(meta)),
                MetaResponse::Elsewhere(Some((_, hint))) => {
                    address = hint;
                    // Only the first redirect is followed at once, because two nodes name each other during a handover.
                    if hop == 0 {
                        continue;
                    }
                }
                MetaResponse::Refused(why) => return Ok(Err(why)),
                // A leader that is handing over takes no writes. Beginning the same rotation again changes nothing.
                MetaResponse::NotYet(why) => last = why,
                _ => {}
            }
            // tidy: sleep because a node does not announce the end of an election.
            tokio::time::sleep(LOOK_EVERY).await;
        }
        Err(Failure::Run(format!("{last}; try again")))
    }
}
