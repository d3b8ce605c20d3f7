//! Sets and removes one entry.

use super::{apps, deploy, installation, stop, store, tables};
use crate::api::calls::Writer;
use crate::api::endpoint::{Both, ByPrefix};
use crate::api::event::{self, ByGroup, Webhook};
use crate::api::settings::{self, RuleList, SignInOptions};
use crate::api::{code, package};
use crate::document::to_json;
use crate::error::{Result, invalid};
use crate::fetch;
use crate::model::kind::Kind;
use crate::model::notes::Stored;
use crate::model::spec::SearchIndex;
use crate::model::step::{Action, Entry, Step};

const CONCURRENCY_DEFAULT: u64 = 4;

/// Makes the change, and brings the entry's note up to date.
pub fn apply(api: &Writer, step: &mut Step) -> Result<()> {
    let (only_resumes, kind, entry) = (step.only_resumes(), step.entry.kind, &mut step.entry);
    match step.action {
        Action::Keep => return Ok(()),
        Action::Forget => return store::delete(api, &entry.note.key()),
        Action::Remove => {
            remove(api, entry)?;
            return store::delete(api, &entry.note.key());
        }
        Action::Stop => return stop::entry(api, entry),
        Action::Create | Action::Update => {
            if only_resumes {
                api.write(settings::RESUME_JOB, entry.id())?;
            } else {
                set(api, entry)?;
            }
            entry.note.memo.is_stopped.unset();
            entry.live = fetch::entries::one(api, kind, &entry.name)?;
            (entry.note.is_applied, entry.note.is_only_found) =
                step.restored.as_ref().map_or((true, false), |note| (note.is_applied, note.is_only_found));
        }
        Action::Leave => {
            step.inner.iter_mut().try_for_each(|inner| apply(&api.inside(&entry.name[0]), inner))?;
            entry.note.is_only_found |= step.stored.is_none();
        }
    }
    let seen = entry.live.as_ref().map(|live| live.digest()).unwrap_or_default();
    let is_unchanged = entry.live.as_ref().map_or(entry.note.seen.is_empty(), |live| live.is_seen_in(&entry.note));
    entry.note.is_applied &= step.action != Action::Leave || is_unchanged;
    (entry.note.seen, entry.note.inputs, entry.note.declared) = (seen, step.inputs.clone(), step.declared.clone());
    if step.stored.as_ref() == Some(&entry.note) { Ok(()) } else { store::note(api, &entry.note) }
}

/// Creates or updates an entry. In a rehearsal, it has no `live` and no `canonical`.
pub fn set(api: &Writer, entry: &mut Entry) -> Result<()> {
    match entry.kind {
        Kind::Database => tables::set_database(api, entry),
        Kind::Search => search_index(api, entry),
        Kind::Files | Kind::Images => file_rules(api, entry),
        Kind::Group => group(api, entry),
        Kind::Mail => api.write(settings::SET_MAIL, Both(entry.id(), entry.spec.clone())).map(drop),
        Kind::SignIn => {
            let options = entry.spec.sign_in().clone();
            api.write(settings::SET_SIGN_IN, SignInOptions { options }).map(drop)
        }
        Kind::Provider => api.write(settings::SET_PROVIDER, Both(entry.id(), entry.spec.provider().clone())).map(drop),
        Kind::Spam => api.write(settings::SET_SPAM, entry.spec.to_object()).map(drop),
        Kind::Installation => installation::activate(api, entry),
        Kind::Api => installation::set_api(api, entry),
        Kind::Function => deploy::function(api, entry),
        Kind::Actor => api.write(code::DEPLOY_CLASS, Both(entry.id(), deploy::request(entry).into())).map(drop),
        Kind::Workflow => deploy::workflow(api, entry),
        Kind::App => apps::set(api, entry),
        Kind::Domains => apps::set_domains(api, entry),
        Kind::Schedule => schedule(api, entry),
    }
}

fn remove(api: &Writer, entry: &mut Entry) -> Result<()> {
    match entry.kind {
        Kind::Group => api.write(event::DELETE_GROUP, ByGroup::new(&entry.name[0], &entry.name[1])).map(drop),
        Kind::Provider => api.write(settings::DELETE_PROVIDER, entry.id()).map(drop),
        Kind::Installation | Kind::Api => api.write(package::REMOVE, entry.id()).map(drop),
        Kind::Function => api.write(code::FUNCTION.delete, entry.id()).map(drop),
        Kind::Actor => api.write(code::DELETE_CLASS, entry.id()).map(drop),
        Kind::Workflow => api.write(code::DELETE_WORKFLOW, entry.id()).map(drop),
        Kind::App => apps::remove(api, entry),
        Kind::Schedule => api.write(settings::DELETE_JOB, entry.id()).map(drop),
        Kind::Database
        | Kind::Search
        | Kind::Files
        | Kind::Images
        | Kind::Mail
        | Kind::SignIn
        | Kind::Spam
        | Kind::Domains => set(api, entry),
    }
}

fn search_index(api: &Writer, entry: &mut Entry) -> Result<()> {
    let SearchIndex { mut language, read, fields, .. } = entry.spec.search().clone();
    language.omit_zero();
    language.or_set("none".into());
    if entry.live.is_none() {
        api.write(settings::CREATE_INDEX, Both(entry.id(), SearchIndex { fields, ..SearchIndex::default() }))?;
    }
    api.write(settings::CONFIGURE_INDEX, Both(entry.id(), SearchIndex { language, ..SearchIndex::default() }))?;
    let reply =
        api.write(settings::SET_INDEX_RULES, Both(entry.id(), SearchIndex { read, ..SearchIndex::default() }))?;
    entry.warnings.extend(reply.warnings);
    Ok(())
}

fn file_rules(api: &Writer, entry: &Entry) -> Result<()> {
    let rules = || entry.spec.file_rules().iter().map(|(prefix, rule)| Both(ByPrefix::from(prefix), rule.clone()));
    let set = |rules| api.write(settings::set_file_rules(entry.kind), RuleList { rules }).map(drop);
    // In a rehearsal, try each rule on its own first, so that an error can name the invalid rule.
    for rule in rules().filter(|_| api.is_rehearsal()) {
        let prefix = to_json(&rule.0.prefix);
        set(vec![rule]).or_else(|why| invalid(format!("{prefix}: {}", why.detail())))?;
    }
    set(rules().collect())
}

fn group(api: &Writer, entry: &mut Entry) -> Result<()> {
    let name = || ByGroup::new(&entry.name[0], &entry.name[1]);
    let mut group = entry.complete().group().clone();
    let mut webhook = Webhook {
        url: group.webhook_url.unset(),
        secret: group.secret.unset(),
        concurrency: group.concurrency.unset(),
    };
    webhook.url.omit_zero();
    if webhook.url.is_absent() && (webhook.concurrency.is_given() || webhook.secret.is_given()) {
        return invalid("concurrency and secret need a webhook_url");
    }
    api.write(event::CONFIGURE_GROUP, Both(name(), group))?;
    let had_webhook = !entry.old().group().webhook_url.is_empty();
    if webhook.url.is_absent() {
        return if had_webhook { api.write(event::DELETE_WEBHOOK, name()).map(drop) } else { Ok(()) };
    }
    if webhook.secret.is_absent() && !had_webhook && !api.is_rehearsal() {
        let warning = "the webhook is signed with a random key. Set `secret` so that its receiver can check it";
        entry.warnings.push(warning.into());
    }
    webhook.concurrency.or_set(CONCURRENCY_DEFAULT);
    api.write(event::SET_WEBHOOK, Both(name(), webhook)).map(drop)
}

fn schedule(api: &Writer, entry: &mut Entry) -> Result<()> {
    if let Some(live) = &entry.live {
        if live.is_paused && !*entry.note.memo.is_stopped {
            entry.note.memo.paused.set(true);
            store::note(api, &entry.note)?;
        }
        api.write(settings::DELETE_JOB, entry.id())?;
    }
    // `cron.Schedule` derives the signing key from the id, so the key survives a replacement.
    let job = entry.spec.schedule().clone();
    api.write(if job.has_content() { settings::CREATE_JOB } else { settings::SCHEDULE_JOB }, Both(entry.id(), job))?;
    if *entry.note.memo.paused.unset() {
        api.write(settings::PAUSE_JOB, entry.id())?;
        entry.warnings.push("the job stays paused until you call cron.Resume".into());
    }
    Ok(())
}
