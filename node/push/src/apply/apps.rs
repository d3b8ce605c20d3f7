//! Deploys an app with the publishable token of its pages, and sets its domains.

use super::{deploy, store};
use crate::api::calls::Writer;
use crate::api::code::{self, AppDomain, ByVersion, CopyPath, FileUpload};
use crate::api::endpoint::Both;
use crate::api::tokens::{self, NewToken};
use crate::document::to_json;
use crate::error::Result;
use crate::fetch::deployed;
use crate::model::archive;
use crate::model::kind::Kind;
use crate::model::notes::{ArchiveCopy, Memo, digest};
use crate::model::spec::Code;
use crate::model::step::Entry;
use sdk::blob::PIECE_BYTES;
use serde::Serialize;

/// The content of `commons.json`, apart from the release.
#[derive(Serialize)]
struct ClientConfig<'a> {
    nodes: &'a Option<Vec<String>>,
    token: &'a str,
}

pub fn set(api: &Writer, entry: &mut Entry) -> Result<()> {
    deployed::settle(api, entry.kind, &entry.name, &mut entry.live)?;
    if let Some(version) = entry.version {
        // The copy of the files belongs to another version, so a pull must not read it.
        if let Some(copy) = entry.note.memo.copy.typed_mut() {
            *copy = ArchiveCopy::default();
        }
        return api.write(code::APP.rollback, Both(entry.id(), ByVersion { version })).map(drop);
    }
    let mut request = deploy::request(entry);
    let has_client = request.publishable.unset().is_given();
    request.nodes.unset();
    if api.is_rehearsal() && entry.upload.is_none() {
        // A rehearsal cannot download a repository.
        request.repo.unset();
        request.branch.unset();
        request.path.unset();
        request.source.set("export default () => new Response()".into());
    }
    let archive = match entry.upload.clone() {
        Some(plain) if has_client && !api.is_rehearsal() => Some(with_client(api, entry, &request, &plain)?),
        other => other,
    };
    let app = deploy::run(api, entry.kind, &entry.name[0], &request, archive.as_deref())?;
    entry.url.clone_from(&app.url);
    if api.is_rehearsal() || entry.is_temporary {
        return Ok(());
    }
    entry.note.memo.copy.unset();
    match entry.upload.as_ref().map(|plain| keep_copy(api, &entry.name[0], plain)) {
        Some(Ok(copy)) => entry.note.memo.copy.set(copy),
        Some(Err(why)) => {
            entry.warnings.push(format!("cannot save a copy of its files for `commons pull`: {}", why.detail()))
        }
        None => {}
    }
    if has_client && app.url == app.backend {
        entry.warnings.push("its pages run no scripts until the cluster has the setting app.domain".into());
    }
    Ok(())
}

/// Returns the archive with the client of the app's pages, whose token is created if necessary.
fn with_client(api: &Writer, entry: &mut Entry, request: &Code, plain: &[u8]) -> Result<Vec<u8>> {
    let (name, app) = (&entry.name[0], entry.spec.code());
    if entry.note.memo.token.is_absent() {
        let description = format!("the pages of the app {name}");
        let made = api.write(tokens::CREATE_PUBLISHABLE, NewToken { scopes: app.publishable.cloned(), description })?;
        entry.note.memo = Memo {
            token: made.secret.into(),
            token_id: made.token.id.into(),
            scopes: app.publishable.clone(),
            ..Memo::default()
        };
        // If the deployment fails, the next push uses this token rather than making another.
        entry.note.inputs.clear();
        store::note(api, &entry.note)?;
    }
    let nodes = match (app.nodes.typed(), &entry.live) {
        (Some(nodes), _) => Some(nodes.clone()),
        (None, Some(live)) => live.deployment.public_nodes(),
        // The cluster's public URL can be read only from an existing app, so a new app is deployed first.
        (None, None) => deploy::run(api, Kind::App, name, request, Some(plain))?.public_nodes(),
    };
    let options = Code { release: app.release.clone(), ..Code::default() };
    let config = to_json(&Both(ClientConfig { nodes: &nodes, token: &entry.note.memo.token }, &options));
    if let Some(nodes) = nodes {
        entry.note.memo.nodes.set(nodes);
    }
    archive::with_client(plain, &config, &to_json(&options))
}

/// Stores a copy of an app's archive for `commons pull`.
fn keep_copy(api: &Writer, app: &str, archive: &[u8]) -> Result<ArchiveCopy> {
    api.write_if_found(code::DELETE_COPY, CopyPath::new(app, ""))?;
    for (number, piece) in archive.chunks(PIECE_BYTES).enumerate() {
        let upload = FileUpload { content: wire::Bytes(piece.into()), last: true };
        api.write(code::UPLOAD_COPY, Both(CopyPath::new(app, number), upload))?;
    }
    let pieces = archive.len().div_ceil(PIECE_BYTES).into();
    Ok(ArchiveCopy { pieces, digest: digest(archive).into(), ..ArchiveCopy::default() })
}

pub fn remove(api: &Writer, entry: &Entry) -> Result<()> {
    if let Some(id) = entry.note.memo.token_id.typed() {
        api.write_if_found(tokens::REVOKE, id.into())?;
    }
    if entry.note.memo.copy.is_given() {
        api.write_if_found(code::DELETE_COPY, CopyPath::new(&entry.name[0], ""))?;
    }
    api.write(code::APP.delete, entry.id()).map(drop)
}

pub fn set_domains(api: &Writer, entry: &mut Entry) -> Result<()> {
    if api.is_rehearsal() || api.is_simulation() {
        return Ok(());
    }
    let (old, new) = (entry.old().domains().domains.cloned(), &entry.spec.domains().domains);
    let request = |domain: &String| AppDomain { name: entry.name[0].clone(), domain: domain.clone() };
    for domain in old.iter().filter(|domain| !new.contains(domain)) {
        api.write(code::REMOVE_DOMAIN, request(domain))?;
    }
    for domain in new.iter().filter(|domain| !old.contains(domain)) {
        // A domain belongs to one app at a time. Remove it from its old app now, because the push may update that app
        // only later.
        if let Some(app) = entry.released.get(domain) {
            api.write(code::REMOVE_DOMAIN, AppDomain { name: app.clone(), domain: domain.clone() })?;
        }
        match api.write(code::ADD_DOMAIN, request(domain)) {
            // The error says which DNS record is missing. The next push tries again.
            Err(error) if error.has_reason("domain_not_verified") => entry.warnings.push(error.detail()),
            other => other.map(drop)?,
        }
    }
    Ok(())
}
