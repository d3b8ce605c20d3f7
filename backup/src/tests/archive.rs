//! Tests of choosing restore points and of pruning the archive. The simulator tests writing and replaying it.

use super::fixture::SECRET;
use crate::archive::bases::Bases;
use crate::archive::layout::{self, Chain, Index, Span};
use crate::archive::{Catalog, Wanted, choose};
use crate::keys::Keys;
use crate::manifest::{LogPosition, MANIFESTS, Manifest};
use crate::prune::{Options, prune};
use crate::read;
use crate::store::{Memory, Store};
use cluster::trust::Secret;

const SECOND: i64 = 1_000_000_000;
const NOW: i64 = 1_000 * SECOND;

/// In these tests the cluster writes one entry a second, so a time is also a position in the log.
fn at(second: u64) -> LogPosition {
    LogPosition { entries: second, rebuilds: 0 }
}

fn add_backup(store: &Memory, name: &str, second: u64) {
    let manifest = Manifest {
        name: name.into(),
        cluster: "c1".into(),
        taken_ns: second as i64 * SECOND,
        secret: "s1".into(),
        header: Default::default(),
        groups: vec![],
        origin: None,
        fork: None,
        log: Some(at(second)),
    };
    store.files().insert(format!("{MANIFESTS}/{name}"), manifest.encode().into());
}

/// Returns the path of an archive file for the restore point at `to`, in an archive that is unbroken since `start`.
fn part(start: u64, to: u64, number: u64, is_last: bool) -> String {
    let chain = Chain { cluster: "c1".into(), start_ns: start as i64 * SECOND, start: at(start), secret: "s1".into() };
    chain.path(&Span { from: start.max(to - 10), to, point_ns: to as i64 * SECOND, id: 7 }, number, is_last)
}

/// Returns an archive with two unbroken periods and a gap between them. Each period has a restore point every ten
/// seconds.
fn archive() -> Memory {
    let store = Memory::default();
    for (start, end) in [(100, 200), (500, 550)] {
        store.files().extend((start..=end).step_by(10).map(|to| (part(start, to, 0, true), "part".into())));
    }
    [("a", 105), ("b", 155), ("c-gap", 505)].into_iter().for_each(|(name, second)| add_backup(&store, name, second));
    store
}

async fn ranges(store: &Memory) -> Vec<(i64, i64)> {
    let ranges = Catalog::list(store, "").await.unwrap().ranges(&read::readable(store).await.unwrap());
    ranges.iter().map(|range| (range.start_ns() / SECOND, range.end_ns() / SECOND)).collect()
}

/// Returns the chosen backup, the restore point and the warnings as one string, or else the error.
async fn chosen(store: &Memory, name: Option<&str>, second: Option<i64>) -> String {
    let wanted = Wanted { name: name.map(Into::into), cluster: String::new(), at_ns: second.map(|at| at * SECOND) };
    match choose(store, &wanted, NOW).await {
        Ok(route) => format!("{} {}{}", route.manifest.name, route.point_ns / SECOND, route.warnings.concat()),
        Err(error) => error.to_string(),
    }
}

#[tokio::test]
async fn the_last_restore_point_at_or_before_the_requested_time_is_chosen() {
    let store = archive();
    assert_eq!(ranges(&store).await, [(105, 200), (505, 550)]);
    for (name, second, expected) in [
        (None, None, "c-gap 550"),
        (None, Some(105), "a 105"),
        (None, Some(149), "a 140"),
        (None, Some(150), "a 150"),
        (None, Some(157), "b 155"),
        (None, Some(199), "b 190"),
        (None, Some(560), "c-gap 550"),
        (Some("a"), None, "a 105"),
        (Some("a"), Some(199), "a 190"),
    ] {
        assert_eq!(chosen(&store, name, second).await, expected);
    }
    for (second, expected) in [
        (104, "the earliest is 1970-01-01T00:01:45Z"),
        (504, "b 200the log archive has a gap from 1970-01-01T00:03:20Z to 1970-01-01T00:08:25Z"),
        (900, "c-gap 550the last restore point before"),
        (5_000, "Check the time zone"),
    ] {
        let chosen = chosen(&store, None, Some(second)).await;
        assert!(chosen.contains(expected), "{chosen}");
    }
}

#[tokio::test]
async fn a_missing_archive_file_ends_the_restorable_range_and_causes_a_warning() {
    let store = archive();
    store.files().remove(&part(500, 530, 0, true));
    store.files().insert(part(500, 530, 1, true), "part".into());
    assert_eq!(ranges(&store).await, [(105, 200), (505, 520)]);
    assert!(chosen(&store, None, None).await.starts_with("c-gap 520the log archive goes on until"));
    store.files().insert(part(500, 530, 0, false), "part".into());
    assert_eq!(chosen(&store, None, None).await, "c-gap 550");
}

#[tokio::test]
async fn a_lost_archive_file_counts_as_damage_but_a_gap_or_an_unfinished_write_does_not() {
    let store = archive();
    let check = async |catalog: &Catalog, name: &str, until_ns: i64| {
        let backup = read::manifest(&store, name).await.unwrap();
        catalog.check_holes(&store, &backup, until_ns).await.map_err(|error| error.to_string())
    };
    store.files().insert(part(500, 560, 0, false), "part".into());
    store.files().remove(&part(500, 530, 0, true));
    add_backup(&store, "d", 535);
    let catalog = Catalog::list(&store, "").await.unwrap();
    let why = check(&catalog, "c-gap", NOW).await.unwrap_err();
    assert!(why.contains("a file is missing after 1970-01-01T00:08:40Z"), "{why}");
    for (name, until_ns) in [("a", NOW), ("d", NOW), ("c-gap", 520 * SECOND)] {
        assert_eq!(check(&catalog, name, until_ns).await, Ok(()), "{name}");
    }
    // A file that was stored during the listing, and is therefore missing from `catalog`, does not count as lost.
    store.files().insert(part(500, 530, 0, true), "part".into());
    assert_eq!(check(&catalog, "c-gap", NOW).await, Ok(()));
}

#[tokio::test]
async fn a_chain_has_a_hole_only_if_its_newest_backup_does_not_lead_to_its_end() {
    let chain = Chain { cluster: "c1".into(), start_ns: 100 * SECOND, start: at(100), secret: "s1".into() };
    let (span, backup) = (|to| part(100, to, 0, true), |name| format!("{MANIFESTS}/{name}"));
    for (removed, expected) in [
        (vec![span(150)], None),
        (vec![span(160)], Some(155)),
        (vec![span(180)], Some(170)),
        (vec![span(200)], Some(190)),
        (vec![backup("b")], None),
        (vec![backup("b"), span(150)], Some(140)),
        (vec![backup("a"), backup("b")], Some(100)),
    ] {
        let (store, mut bases) = (archive(), Bases::default());
        assert_eq!(bases.find_hole(&store, &chain, 200, 200 * SECOND).await.unwrap(), None);
        store.files().retain(|path, _| !removed.contains(path));
        let hole = bases.find_hole(&store, &chain, 200, 200 * SECOND).await.unwrap();
        assert_eq!(hole.map(|ns| ns / SECOND), expected, "{removed:?}");
    }
}

#[tokio::test]
async fn pruning_keeps_the_log_from_the_oldest_backup_on() {
    let store = archive();
    store.put("log/notes.txt", "not ours".into()).await.unwrap();
    let options = Options { keep: 1.try_into().unwrap(), cluster: None, incomplete: false, lead_ns: 0, now_ns: NOW };
    assert_eq!(prune(&store, &options).await.unwrap().removed, ["a"], "`keep` should not count c-gap");
    assert_eq!(ranges(&store).await, [(155, 200), (505, 550)]);
    assert!(!store.files().contains_key(&part(100, 150, 0, true)));
    add_backup(&store, "d", 546);
    prune(&store, &options).await.unwrap();
    assert_eq!(ranges(&store).await, [(546, 550)]);
    let left: Vec<_> = store.sizes("log").await.unwrap().into_keys().collect();
    assert_eq!(left, [part(500, 550, 0, true), "log/notes.txt".into()]);
}

#[test]
fn an_archive_file_decodes_only_with_its_own_path_and_secret() {
    let (keys, path, mut packed) = (Keys::of(&SECRET), part(100, 110, 0, true), Vec::new());
    layout::pack(b"the balance of alice", &mut packed);
    let index = Index { path: path.clone(), runs: vec![layout::Run { group: 1, after: 4, count: 1 }], point: vec![] };
    let file = layout::encode(&index, &packed, &keys).unwrap();
    assert!(!String::from_utf8_lossy(&file).contains("alice"));
    assert_eq!(layout::decode(&path, &file, &keys).unwrap().1, ["the balance of alice"]);
    assert!(layout::decode(&part(100, 120, 0, true), &file, &keys).is_none());
    assert!(layout::decode(&path, &file, &Keys::of(&Secret::random())).is_none());
    let cut = &file[..file.len() - 1];
    assert!(layout::checked(&file).is_some() && layout::checked(cut).is_none());
    assert!(layout::decode(&path, cut, &keys).is_none());
}
