//! Sets the grants, the secrets and the interface of an installation.

use super::store;
use crate::api::calls::Writer;
use crate::api::package::{self, Install};
use crate::api::secret;
use crate::error::Result;
use crate::fetch::{self, stored};
use crate::model::notes::Declared;
use crate::model::snapshot::HostSecrets;
use crate::model::spec::as_set;
use crate::model::step::{Entry, Step};
use std::collections::BTreeSet;

fn grant(api: &Writer, entry: &mut Entry, grants: Vec<String>, secrets: Option<BTreeSet<String>>) -> Result<()> {
    if entry.old().installation().grants.typed() != Some(&grants) || secrets.is_some() {
        let request = Install::new(&entry.name[0], &entry.spec.installation().interface, Some(grants));
        api.write(package::PREPARE, request.secrets(secrets))?;
        entry.live = fetch::entries::installation(api, &entry.name[0])?;
    }
    Ok(())
}

/// Creates the installation if necessary, and gives it the grants and secrets of both its old and its new code.
pub fn open(api: &Writer, entry: &mut Entry, declared: &Declared) -> Result<()> {
    // With its note, `--prune` finds the installation even if this push is killed.
    if entry.live.is_none() {
        store::note(api, &entry.note)?;
    }
    let both = as_set([entry.old(), &entry.spec].into_iter().flat_map(|spec| spec.installation().grants.iter()));
    let HostSecrets { given, wanted, copied } = stored::host_secrets(api, &entry.name[0], &declared.secrets)?;
    grant(api, entry, both, (!wanted.is_subset(&given)).then(|| &given | &wanted))?;
    let inside = api.inside(&entry.name[0]);
    for (key, original) in &copied {
        if let Some(value) = stored::secret(api, original)? {
            store::secret(&inside, key, &value)?;
        }
    }
    Ok(())
}

/// Switches to the new interface, and ends the grants that only the old code had.
pub fn activate(api: &Writer, entry: &mut Entry) -> Result<()> {
    let new = entry.spec.installation().clone();
    if entry.old().installation().interface != new.interface || entry.live.iter().any(|live| live.problem.is_some()) {
        api.write(package::ACTIVATE, Install::new(&entry.name[0], &new.interface, None))?;
    }
    grant(api, entry, new.grants.cloned(), None)
}

/// Creates a project's own endpoints, or switches their interface.
pub fn set_api(api: &Writer, entry: &Entry) -> Result<()> {
    let (name, interface) = (&entry.name[0], entry.spec.api());
    if entry.live.is_none() {
        store::note(api, &entry.note)?;
        api.write(package::PREPARE, Install::of_project(name, interface))?;
    }
    api.write(package::ACTIVATE, Install::new(name, interface, None)).map(drop)
}

/// Takes away the secrets that only the old code had, and deletes the copies that references have replaced.
pub fn withdraw_unused_secrets(api: &Writer, step: &mut Step) -> Result<()> {
    let HostSecrets { given, wanted, copied } = stored::host_secrets(api, &step.entry.name[0], &step.declared.secrets)?;
    if given != wanted {
        let grants = step.entry.spec.installation().grants.cloned();
        grant(api, &mut step.entry, grants, Some(wanted))?;
    }
    let inside = api.inside(&step.entry.name[0]);
    stored::unused_copies(&inside, &copied)?
        .iter()
        .try_for_each(|key| inside.write_if_found(secret::DELETE, key.as_str().into()))
}
