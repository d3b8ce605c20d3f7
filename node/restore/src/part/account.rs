//! Restores a whole account: it is exported from the scratch node, and imported into the suspended account.

use super::{Backup, Report, Restorer};
use crate::account_data::calls::{concurrently, find_account, items, read_rows, step, text};
use crate::account_data::carry_over::{self, LOST_STATE};
use crate::account_data::notes::Notes;
use crate::account_data::page_tokens::PageTokens;
use crate::account_data::present::{Ended, Present};
use crate::account_data::source::Source;
use crate::account_data::suspension::{put_into_service, suspend};
use crate::account_data::{self, PRINTED_MAX, Pass, STEPS_WAIT, addresses, pages};
use actors::system::account_data::{EraseRequest, Portable, StoredRequest};
use node_command::failure::Failure;
use node_command::spinner::Spinner;
use node_server::accounts::api::{Account, CreateRequest, EXISTS};
use node_server::accounts::restores::api::{CheckNewAccountRequest, RecordRestoreRequest};
use serde_json::{Value, json};
use std::collections::BTreeSet;

pub async fn restore(restorer: &Restorer<'_>) -> Result<Report, Failure> {
    let (live, lock, source) = (&restorer.live, restorer.lock, restorer.account);
    let (name, earlier) = (restorer.name(source), restorer.earlier.as_ref());
    account_data::refuse_own_account(live, name, "--account").await?;
    if let Some(earlier) = restorer.repeated().filter(|earlier| earlier.copied) {
        return finish_copied(restorer, earlier).await;
    }
    check(restorer, name).await?;

    let backup = restorer.open(restorer.repeated(), Some(&|_, _| true)).await?;
    let (dir, spinner) = (backup.scratch.path("export"), Spinner::start("reading the account"));
    let manifest = account_data::export_quiet(&backup.client, source, &dir).await?;
    let pass = Pass { lock, dir: &dir, manifest: &manifest, keeps: &|_, _| true, dry_run: true };
    pass.all().await?;
    drop(spinner);

    let account = check(restorer, name).await?;
    let was_suspended = account.as_ref().is_some_and(|account| account.suspended);
    let suspends = !was_suspended || earlier.is_some_and(|restore| restore.suspends);
    let is_erased = was_suspended && earlier.is_some_and(|restore| restore.erased);
    let warning = format!("account {name} may be incomplete, and stays suspended");
    let is_unmigrated = is_erased && earlier.is_some_and(|restore| restore.unmigrated);
    let record = backup.record(name, String::new()).suspends(suspends).erased(is_erased).unmigrated(is_unmigrated);
    let mut writing = restorer.begin(record, warning).await?;
    if account.is_none() {
        let (description, quotas) = (backup.account.description.clone(), backup.account.quotas.clone());
        lock.call(CreateRequest { account: name.into(), description, quotas, by: None }).await?;
    }
    let spinner = Spinner::start("writing the account");
    suspend(lock).await?;
    if !is_erased {
        account_data::wait_for_suspension().await;
        account_data::wait_for_jobs(live, name, "actor", STEPS_WAIT).await?;
        account_data::wait_for_erasures(lock).await?;
    }
    if let Err(failure) = refuse_data(restorer, name).await {
        // The account has been written to since it was checked, so cancel the restore.
        writing.set_state(&format!("account {name} is unchanged, but may not be in service yet"));
        put_into_service(lock, suspends).await?;
        writing.finish(false).await?;
        return Err(failure);
    }
    let owner = address_owner(restorer).await?;
    let mut notes = Notes::load(lock).await?;
    let original = owner.as_ref().filter(|owner| owner.account != name);
    if !is_erased {
        notes.present = match account.as_ref().filter(|_| original.is_none()) {
            Some(account) => read_present(restorer, &backup, account).await?,
            None => None,
        };
        notes.save(lock).await?;
        writing.advance(|record| record.erased(true)).await?;
    }
    let present = match original {
        Some(original) => read_present(restorer, &backup, original).await?,
        None => notes.into_present(backup.point),
    };
    let report = write(restorer, &backup, pass, owner, present).await?;
    writing.advance(|record| record.erased(false).copied(true).paused(report.paused > 0)).await?;
    writing.set_state(&format!("account {name} has all its data, and may be in service already"));
    Notes::conclude(lock, &writing.record).await?;
    put_into_service(lock, suspends).await?;
    let record = writing.record.clone().paused(report.paused > 0);
    let report = with_advice(report, &record);
    writing.finish(report.paused > 0).await?;
    drop(spinner);
    Ok(report)
}

/// Finishes a restore that was interrupted after it had copied everything. The account may have new writes already.
async fn finish_copied(restorer: &Restorer<'_>, earlier: &RecordRestoreRequest) -> Result<Report, Failure> {
    let lock = restorer.lock;
    let stored = restorer.live.call(StoredRequest { account: lock.account.clone() }).await?.services;
    let addresses = addresses::bind(lock, |name| stored.iter().any(|usage| usage.service == name), false, &[]).await?;
    let undone = carry_over::settle_account(lock, None, earlier.point).await?;
    Notes::conclude(lock, earlier).await?;
    put_into_service(lock, earlier.suspends).await?;
    let report = Report { addresses, ..restorer.finish_earlier(earlier, &lock.account).await? };
    Ok(with_advice(report.with_undone(undone), earlier))
}

/// Replaces the data of the suspended account. `owner` has the public addresses of the account in the backup.
async fn write(
    restorer: &Restorer<'_>,
    backup: &Backup,
    pass: Pass<'_>,
    owner: Option<Account>,
    present: Option<Present>,
) -> Result<Report, Failure> {
    let (lock, source, name, manifest) =
        (restorer.lock, restorer.account, restorer.name(restorer.account), pass.manifest);
    let is_copy = owner.as_ref().is_some_and(|owner| owner.account != name);
    let rows = Source::Node { client: &backup.client, account: source };
    let ended = match &present {
        Some(present) => present.ended(rows).await?,
        None => Ended::default(),
    };
    let keeps = |service: &str, row: &Portable| match row.shared {
        true => !is_copy || !addresses::SERVICES.contains(&service),
        false => !ended.has_credential(service, row),
    };
    lock.call(EraseRequest { account: name.into() }).await?;
    let imported = Pass { dry_run: false, keeps: &keeps, ..pass }.all().await?;
    let mut undone = vec![];
    if let Some(present) = &present {
        present.mark_effects(lock, rows).await?;
        undone = carry_over::settle_account(lock, Some(&present.databases), backup.point).await?;
    }

    // A domain was verified for one account of one cluster, so neither a copy nor a namesake elsewhere gets it.
    let has_domains = !is_copy && owner.is_some_and(|owner| name != source || owner.created == backup.account.created);
    let domains = match has_domains && manifest.has_rows("app") {
        true => step(&backup.client, source, "app.Attached", json!({})).await?,
        false => Value::Null,
    };
    let mut addresses =
        addresses::bind(lock, |service| manifest.has_rows(service), is_copy, items(&domains["attachments"])).await?;
    let (mut taken, mut links) = (BTreeSet::from_iter(imported.taken), vec![]);
    let moves = |row: &Portable| row.shared && (is_copy || taken.contains(&("url".into(), row.entity.clone())));
    read_rows(&backup.client, source, "url", |row| links.extend(moves(&row).then_some(row))).await?;
    addresses.extend(concurrently(links.into_iter().map(|link| addresses::move_link(lock, link))).await?);
    taken.retain(|(service, _)| !addresses::SERVICES.contains(&service.as_str()));

    let what = if name == source { format!("account {name}") } else { format!("account {source} as {name}") };
    let mut report = backup.report(name, name, &what);
    report.copied = manifest.services.iter().map(|service| service.rows).sum();
    (report.paused, report.skipped) = (imported.timers, taken.len() as u64);
    if !report.expired.is_empty() {
        let counts: Vec<_> = report.expired.iter().map(|(service, rows)| format!("{rows} in {service}")).collect();
        report.lines.push(format!("rows that have expired since then are left out: {}", counts.join(", ")));
    }
    if let Some((service, first)) = taken.first() {
        report
            .lines
            .push(format!("left out, because another account owns it: {service} {first:?} ({} in all)", taken.len()));
    }
    report.lines.extend(ended.settle_users(lock, restorer.asked.revive_users).await?);
    if present.is_none() && ["user", "actor"].into_iter().any(|service| manifest.has_rows(service)) {
        report.lines.push(
            "Its later data is gone, so sessions that ended since work again, users who were deleted or suspended \
             since can sign in, and `once` steps can repeat."
                .into(),
        );
    }
    if present.is_none() && manifest.has_rows("db") {
        report.lines.push(format!("The later state of its databases is gone, so {LOST_STATE}"));
    }
    if manifest.has_rows("app") {
        let tokens = PageTokens::read(&backup.client, source).await?.of_cluster(&backup.cluster);
        report.lines.extend(pages::redirect(lock, source, Some(&tokens)).await?);
    }
    Ok(Report { addresses, revived_users: Vec::from_iter(ended.users), ..report.with_undone(undone) })
}

/// Returns the account of this cluster that has the public addresses of the account in the backup. If that was deleted
/// and has no living successor, the restored account becomes its successor.
async fn address_owner(restorer: &Restorer<'_>) -> Result<Option<Account>, Failure> {
    let mut name = restorer.account.to_string();
    while !name.is_empty() {
        if let Some(account) = find_account(&restorer.live, &name).await? {
            return Ok(Some(account));
        }
        let request = json!({ "account": name, "successor": restorer.lock.account });
        name = text(&restorer.lock.step("account.NameSuccessor", request).await?["successor"]).into();
    }
    Ok(None)
}

/// Summarises an account, unless it is an empty one that was created to receive the data.
async fn read_present(restorer: &Restorer<'_>, backup: &Backup, account: &Account) -> Result<Option<Present>, Failure> {
    let (live, name) = (&restorer.live, &account.account);
    let is_original = account.created.is_some() && account.created == backup.account.created;
    if !is_original && live.call(StoredRequest { account: name.clone() }).await?.services.is_empty() {
        return Ok(None);
    }
    Present::read(live, name).await.map(Some)
}

/// Adds the public addresses, and what the operator still has to do.
fn with_advice(mut report: Report, record: &RecordRestoreRequest) -> Report {
    let name = &record.account;
    report.lines.extend(report.addresses.iter().take(PRINTED_MAX).map(ToString::to_string));
    if report.addresses.len() > PRINTED_MAX {
        report
            .lines
            .push(format!("and {} more addresses, which their services list", report.addresses.len() - PRINTED_MAX));
    }
    if record.paused {
        report.lines.push(format!(
            "Its timers and queued deliveries stay paused until you run: commons resume --account {name}"
        ));
    }
    if !record.suspends {
        report.lines.push(format!("It was suspended, and stays so until you run: commons account resume {name}"));
    }
    report
}

/// Fails unless the restore may write the account `name`. Returns the account if it exists.
async fn check(restorer: &Restorer<'_>, name: &str) -> Result<Option<Account>, Failure> {
    let Some(account) = find_account(&restorer.live, name).await? else {
        return match restorer.live.call(CheckNewAccountRequest::default().account(name.into())).await {
            Err(client::Error::Answered(error)) if error.is(&EXISTS) => {
                Err(Failure::Run(format!("{}; choose another name with --as", error.detail)))
            }
            checked => Ok(checked.map(|_| None)?),
        };
    };
    if !restorer.asked.replace {
        // Even an empty account may have tokens, whose holders would get the other account's data.
        if name != restorer.account && restorer.earlier.is_none() {
            let advice = "choose another name with --as, or add --replace to erase it and give its tokens this data";
            return Err(Failure::Run(format!("account {name} exists: {advice}")));
        }
        refuse_data(restorer, name).await?;
    }
    Ok(Some(account))
}

/// Fails if the account has data that the command may not erase.
async fn refuse_data(restorer: &Restorer<'_>, name: &str) -> Result<(), Failure> {
    if restorer.asked.replace || restorer.repeated().is_some_and(|earlier| earlier.erased) {
        return Ok(());
    }
    let stored = restorer.live.call(StoredRequest { account: name.into() }).await?;
    let Some(first) = stored.services.first() else { return Ok(()) };
    let advice = "choose another name with --as, or add --replace to erase all its data";
    Err(Failure::Run(format!("account {name} has data in {}: {advice}", first.service)))
}
