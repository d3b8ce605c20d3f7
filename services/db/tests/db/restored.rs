//! Tests of versions and watch positions after a restore. `set_history` simulates the restore without changing any
//! rows. The existing rows represent the backup, and the next few versions represent the changes that were lost.

use super::*;

const RESTORED: i64 = 1_800_000_000_000_000;

fn update(sandbox: &Sandbox, if_version: i64) -> sdk::Result<i64> {
    sandbox.ask::<UpdateRequest>(json!({"record": {"id": "a"}, "if_version": if_version})).map(|done| done.version)
}

fn watch(sandbox: &Sandbox, after: i64) -> sdk::Result<Vec<i64>> {
    Ok(sandbox.items(WatchRequest::default().after(after))?.iter().map(|item| item.version).collect())
}

#[test]
fn a_version_lost_in_a_restore_matches_no_record() {
    let s = holding(0, json!([{"id": "a"}]));
    s.set_history(RESTORED);
    assert_eq!(described(&s).version, 1, "a restore alone must not change the version");
    let first = update(&s, 1).unwrap();
    assert!(first > RESTORED && first < 1 << 53);
    assert!(update(&s, 2).unwrap_err().is(&OTHER_VERSION));
    assert_eq!(update(&s, first).unwrap(), first + 1);
}

#[test]
fn after_a_restore_a_watcher_can_resume_from_a_restored_version_but_not_a_lost_one() {
    let s = holding(0, json!([{"id": "a"}, {"id": "b"}]));
    s.set_history(RESTORED);
    assert!(watch(&s, 3).unwrap_err().is(&CHANGES_GONE));
    let first = update(&s, 0).unwrap();
    update(&s, 0).unwrap();
    assert!([3, 4, first - 1].into_iter().all(|lost| watch(&s, lost).unwrap_err().is(&CHANGES_GONE)));
    assert_eq!(watch(&s, 1).unwrap(), [2, first, first + 1]);
    assert_eq!(watch(&s, first).unwrap(), [first + 1]);

    // The change log's ring buffer wraps around as if the restore had skipped no versions.
    (2..head::CHANGES_KEPT.get()).for_each(|_| _ = update(&s, 0).unwrap());
    assert!(watch(&s, 1).unwrap_err().is(&CHANGES_GONE));
    assert!(watch(&s, 2).unwrap().into_iter().eq(first..first + head::CHANGES_KEPT.get()));
}

#[test]
fn after_two_restores_a_watcher_cannot_resume_from_a_version_lost_in_either() {
    let s = holding(0, json!([{"id": "a"}]));
    s.set_history(RESTORED);
    let first = update(&s, 0).unwrap();
    s.set_history(RESTORED + 1_000_000);
    let second = update(&s, 0).unwrap();
    assert!([2, first + 1].into_iter().all(|lost| watch(&s, lost).unwrap_err().is(&CHANGES_GONE)));
    assert_eq!(watch(&s, first).unwrap(), [second]);
}
