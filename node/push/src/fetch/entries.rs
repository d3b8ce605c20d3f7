//! Lists and reads the entries of each kind.

use super::{deployed, stored, tables};
use crate::api::calls::Reader;
use crate::api::db;
use crate::api::endpoint::{Both, ByName, Limit, Nothing};
use crate::api::event::{self, ListTopics};
use crate::api::package::{self, StoredInstallation};
use crate::api::settings::{self, SignInOptions};
use crate::document::{Document, Object};
use crate::error::Result;
use crate::model::diff;
use crate::model::kind::{Kind, Name};
use crate::model::live::{Live, Version};
use crate::model::notes::Note;
use crate::model::spec::{FileRules, Installation, SearchIndex, SignIn, as_number, as_set};
use std::collections::BTreeMap;

/// The entries of one kind that the account has.
pub type Lives = BTreeMap<Name, Live>;

/// Returns the names of the account's entries.
pub fn list(api: &Reader, kind: Kind) -> Result<Vec<Name>> {
    let names = match kind {
        Kind::Files | Kind::Images | Kind::SignIn | Kind::Spam => return Ok(vec![vec![]]),
        Kind::Group => return group_names(api),
        Kind::Database => api.list(db::LIST_DATABASES, Nothing {})?,
        Kind::Search => api.list(settings::INDEXES, Nothing {})?.into_iter().map(|index| index.name).collect(),
        Kind::Mail => return Ok(mails(api)?.into_keys().collect()),
        Kind::Provider => return Ok(providers(api)?.into_keys().collect()),
        Kind::Schedule => return Ok(schedules(api)?.into_keys().collect()),
        // This needs no scope `package` in an account without installations.
        Kind::Installation | Kind::Api => stored::notes::<Note>(api)?
            .into_iter()
            .filter(|note| note.kind == kind.id())
            .flat_map(|note| note.name)
            .collect(),
        Kind::Function | Kind::Actor | Kind::Workflow | Kind::App => deployed::names(api, kind)?,
        Kind::Domains => deployed::names(api, Kind::App)?,
    };
    Ok(names.into_iter().map(|name| vec![name]).collect())
}

/// Returns the state of each named entry that exists.
pub fn several(api: &Reader, kind: Kind, names: &[Name]) -> Result<Lives> {
    let among = |all: Lives| all.into_iter().filter(|(name, _)| names.contains(name)).collect();
    match kind {
        Kind::Database => each(names, |name| tables::database(api, &name[0])),
        Kind::Search => each(names, |name| search_index(api, &name[0])),
        Kind::Files | Kind::Images => each(names, |_| file_rules(api, kind).map(Some)),
        Kind::Group => each(names, |name| group(api, &name[0], &name[1])),
        Kind::Mail => mails(api).map(among),
        Kind::SignIn => each(names, |_| sign_in(api)),
        Kind::Provider => providers(api).map(among),
        Kind::Spam => each(names, |_| Ok(Some(live(api, kind, api.read(settings::READ_SPAM, Nothing {})?)))),
        Kind::Installation => each(names, |name| Ok(installation(api, &name[0])?.filter(|live| !live.is_removed))),
        Kind::Function | Kind::Actor | Kind::Workflow | Kind::App => {
            each(names, |name| deployed::read(api, kind, &name[0]))
        }
        Kind::Api => each(names, |name| own_endpoints(api, &name[0])),
        Kind::Domains => each(names, |name| deployed::domains(api, &name[0])),
        Kind::Schedule => schedules(api).map(among),
    }
}

pub fn one(api: &Reader, kind: Kind, name: &Name) -> Result<Option<Live>> {
    Ok(several(api, kind, std::slice::from_ref(name))?.remove(name))
}

/// Reads entries one at a time.
fn each(names: &[Name], read: impl Fn(&Name) -> Result<Option<Live>>) -> Result<Lives> {
    names.iter().filter_map(|name| read(name).map(|live| Some((name.clone(), live?))).transpose()).collect()
}

fn live(api: &Reader, kind: Kind, reply: Object) -> Live {
    Live::of(api.tools.spec_in(kind, reply))
}

fn search_index(api: &Reader, name: &str) -> Result<Option<Live>> {
    let Some(index) = api.find(settings::DESCRIBE_INDEX, name.into())? else { return Ok(None) };
    let read = api.read(settings::READ_INDEX_RULES, name.into())?.read;
    Ok(Some(Live::of(SearchIndex { language: index.language, read, ..SearchIndex::default() })))
}

fn file_rules(api: &Reader, kind: Kind) -> Result<Live> {
    let rules = api.read(settings::read_file_rules(kind), Nothing {})?.rules.into_iter();
    Ok(Live::of(FileRules::from_iter(rules.map(|Both(name, rule)| (name.prefix, rule.normalised())))))
}

fn group_names(api: &Reader) -> Result<Vec<Name>> {
    let mut names = vec![];
    for ByName { name: topic } in api.list(event::TOPICS, ListTopics { include_empty: true })? {
        let groups = api.find(event::GROUPS, topic.clone().into())?.unwrap_or_default().groups;
        names.extend(groups.into_iter().map(|Both(group, _)| vec![topic.clone(), group.name]));
    }
    Ok(names)
}

fn group(api: &Reader, topic: &str, name: &str) -> Result<Option<Live>> {
    let groups = api.find(event::GROUPS, topic.into())?.unwrap_or_default().groups;
    let Some(Both(group, reply)) = groups.into_iter().find(|Both(group, _)| group.name == name) else {
        return Ok(None);
    };
    let counts =
        [(group.lag, "unfinished events"), (group.dead_letters, "dead letters"), (group.consumers, "consumers")];
    let in_use = counts.iter().find(|(count, _)| count.0 > 0);
    let in_use = in_use.map(|(_, what)| format!("it has {what}. event.DeleteGroup removes it"));
    Ok(Some(Live { in_use, ..live(api, Kind::Group, reply) }))
}

fn mails(api: &Reader) -> Result<Lives> {
    let all = api.list(settings::MAILS, Nothing {})?.into_iter();
    Ok(all.map(|Both(mail, reply)| (vec![mail.kind], live(api, Kind::Mail, reply))).collect())
}

fn sign_in(api: &Reader) -> Result<Option<Live>> {
    let Some(SignInOptions { mut options }) = api.find(settings::GET_SIGN_IN, Nothing {})? else { return Ok(None) };
    options.session_seconds = as_number(&options.session_seconds);
    options.max_session_seconds = as_number(&options.max_session_seconds);
    // Saved releases and the digests in stored notes have the other options only if they are set.
    let set = diff::without_zeros(&options);
    let mut keys = options.to_object();
    keys.retain(|key, value| match key.as_str() {
        "guests" | "magic_link_urls" | "linking" | "self_deletion" | "deletion_topic" | "session_seconds"
        | "sliding_sessions" => true,
        key if SignIn::OVERRIDES.contains(&key) => !value.is_null(),
        _ => set.contains_key(key),
    });
    Ok(Some(live(api, Kind::SignIn, keys)))
}

fn providers(api: &Reader) -> Result<Lives> {
    let mut all = Lives::new();
    for Both(provider, reply) in api.list(settings::PROVIDERS, Nothing {})? {
        let hidden = if provider.has_secret { vec!["client_secret"] } else { vec![] };
        all.insert(vec![provider.name], Live { hidden, ..live(api, Kind::Provider, reply) });
    }
    Ok(all)
}

fn schedules(api: &Reader) -> Result<Lives> {
    let mut all = Lives::new();
    for Both(job, reply) in api.list(settings::JOBS, Limit { limit: 1000 })? {
        if !job.interval.starts_with("@at ") {
            all.insert(vec![job.id], Live { is_paused: job.paused, ..live(api, Kind::Schedule, reply) });
        }
    }
    Ok(all)
}

/// Reads an installation, even a removed one.
pub fn installation(api: &Reader, name: &str) -> Result<Option<Live>> {
    let Some(StoredInstallation { installation, interface }) = api.find(package::READ, name.into())? else {
        return Ok(None);
    };
    if installation.project {
        return Ok(None);
    }
    let grants = as_set(&installation.grants).into();
    Ok(Some(Live {
        version: Version::Installation(installation.id),
        problem: (installation.status != service_package::ACTIVE).then(|| "its last push did not finish".into()),
        is_removed: installation.status == service_package::REMOVED,
        ..Live::of(Installation { grants, interface: interface.into(), ..Installation::default() })
    }))
}

/// Reads the interface of a project's endpoints. It is empty until their first push has finished.
fn own_endpoints(api: &Reader, name: &str) -> Result<Option<Live>> {
    let found = api.find(package::READ, name.into())?.filter(|found| found.installation.project);
    Ok(found.map(|found| Live::of(found.interface)))
}
