//! The registry's record of restores and drills. It is one entity.

use super::api::*;
use crate::accounts::api::Done;
use crate::accounts::rows::check_free;
use sdk::prelude::*;
use std::time::Duration;
use wire::{api_types, endpoints};

/// The unfinished restores, by account and part.
pub(super) static UNFINISHED: Table<(String, String), RecordRestoreRequest> =
    Table::new("unfinished_restores").expiring();
static PAUSED: Table<String, bool> = Table::new("paused_accounts");
static DRILL: Row<Drill> = Row::new("drill");

/// How long an unfinished restore of a table or of files is reported. The report can expire, because such a restore
/// leaves the account usable.
pub(super) const PART_KEPT: Duration = Duration::from_secs(7 * 86_400);
const LISTED_MAX: usize = 1000;

endpoints! { account:
    Query ReadRestores(ReadRestoresRequest) -> Restores, key(entity, "the restores");
    Query CheckFree(CheckFreeRequest) -> Done, key account;
    frees Command UpdateRestores(UpdateRestoresRequest) -> Done, key(entity, "the restores");
}

/// Returns the key of the entity that records the restores. No account can have this name.
pub(super) fn entity<R>(_: &R) -> String {
    "_restores".into()
}

api_types! {
    /// Reads what the cluster has recorded about restores and drills.
    pub struct ReadRestoresRequest {}

    /// Fails unless an account with this name can be created.
    pub struct CheckFreeRequest {
        /// The name.
        pub account: String,
    }

    /// Records the progress of a restore, a passed drill or a resumed account.
    pub struct UpdateRestoresRequest {
        /// A restore that begins or has finished.
        pub restore: Option<RecordRestoreRequest>,
        /// A drill that has passed.
        pub drill: Option<RecordDrillRequest>,
        /// An account whose timers have been resumed.
        pub resumed: Option<String>,
    }
}

pub fn declare(service: Service) -> Service {
    let service = service.query(|view, _: CheckFreeRequest| check_free(view).map(|()| Done {}));
    service.table(&UNFINISHED).table(&PAUSED).row(&DRILL).query(read).command(update)
}

fn read(view: &View, _: ReadRestoresRequest) -> Result<Restores> {
    let unfinished = view.scan(&UNFINISHED).take(LISTED_MAX)?.into_iter().map(|(_, restore)| restore).collect();
    let paused = view.scan(&PAUSED).take(LISTED_MAX)?.into_iter().map(|(account, _)| account).collect();
    Ok(Restores { unfinished, paused, drill: view.get(&DRILL)? })
}

fn update(tx: &mut Tx, UpdateRestoresRequest { restore, drill, resumed }: UpdateRestoresRequest) -> Result<Done> {
    if let Some(restore) = restore {
        record(tx, restore)?;
    }
    if let Some(RecordDrillRequest { point, took_ms }) = drill {
        tx.put(&DRILL, &Drill { passed: tx.now(), point, took_ms })?;
    }
    if let Some(account) = resumed {
        tx.delete_at(&PAUSED, &account)?;
        // The operator has given up an unfinished restore, and accepts the account as it is.
        tx.delete_at(&UNFINISHED, &(account, String::new()))?;
    }
    Ok(Done {})
}

fn record(tx: &mut Tx, restore: RecordRestoreRequest) -> Result<()> {
    let (key, is_whole) = ((restore.account.clone(), restore.part.clone()), restore.part.is_empty());
    if !restore.finished {
        return tx.put_at_until(&UNFINISHED, &key, &restore, (!is_whole).then(|| tx.now().plus(PART_KEPT)));
    }
    tx.delete_at(&UNFINISHED, &key)?;
    match (is_whole, restore.paused) {
        (true, true) => tx.put_at(&PAUSED, &restore.account, &true),
        (true, false) => tx.delete_at(&PAUSED, &restore.account),
        (false, _) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unfinished_account_restore_stays_listed_but_a_table_restore_expires() {
        let sandbox = sdk::Sandbox::new(crate::accounts::service());
        let restore = |part: &str| RecordRestoreRequest::default().account("shop".into()).part(part.into());
        let record = |restore| sandbox.call(UpdateRestoresRequest::default().restore(Some(restore))).unwrap();
        let read = || sandbox.call(ReadRestoresRequest {}).unwrap();
        record(restore(""));
        record(restore("table orders"));
        sandbox.advance(PART_KEPT - Duration::from_secs(1));
        assert_eq!(read().unfinished.len(), 2);
        sandbox.advance(Duration::from_secs(2));
        assert_eq!(read().unfinished, [restore("")]);
        record(restore("").finished(true).paused(true));
        record(restore("table orders").finished(true));
        assert_eq!(read(), Restores::default().paused(vec!["shop".into()]));
    }
}
