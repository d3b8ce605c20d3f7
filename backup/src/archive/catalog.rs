//! Works out which points in time can be restored, from the backups' manifests and the log archive's file names.

use super::layout::{Chain, LOG, MS, PartName, SKEW_NS, Span};
use super::{Route, successor};
use crate::manifest::{Fork, Manifest, is_future};
use crate::store::{File, Store};
use crate::{Error, read};
use std::collections::BTreeMap;
use wire::Rfc3339;

/// The longest time between two restore points while archiving works. An idle cluster stores one every minute.
pub(super) const USUAL_DISTANCE_NS: i64 = 130_000 * MS;

/// What to restore. The default is the newest restore point.
#[derive(Clone, Debug, Default)]
pub struct Wanted {
    /// The backup to start from. Without `at_ns`, exactly this backup is restored.
    pub name: Option<String>,
    /// A prefix of the cluster's id, needed if the store has backups of several clusters.
    pub cluster: String,
    /// The last point at or before this time is restored.
    pub at_ns: Option<i64>,
}

/// A period that the log archive covers without a gap. A cluster can be restored to any restore point in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Range {
    pub cluster: String,
    /// The id of the cluster secret that decrypts this period's files.
    pub secret: String,
    /// The times of its points in order, in nanoseconds since 1970. There is at least one.
    pub points: Vec<i64>,
}

/// An index of the log archive in a store. A *span* holds the log entries between two restore points, in one or more
/// files (*parts*), and a *chain* is a series of spans from one unbroken history. The index has the complete spans of
/// each chain, with the sizes of their parts.
pub struct Catalog(BTreeMap<Chain, BTreeMap<Span, Vec<u64>>>);

/// The spans of one chain that follow a backup without a gap, in order.
struct Reach<'a> {
    backup: &'a Manifest,
    chain: Option<&'a Chain>,
    spans: Vec<(&'a Span, &'a [u64])>,
}

/// One file of a span: its number, whether it is the span's last file, and its size.
type Part = (u64, bool, u64);

fn whole_ms(ns: i64) -> i64 {
    ns - ns.rem_euclid(MS)
}

impl Catalog {
    /// Lists the archive of one cluster, or of all if `cluster` is empty.
    pub async fn list(store: &dyn Store, cluster: &str) -> Result<Catalog, Error> {
        let folder = if cluster.is_empty() { LOG.into() } else { format!("{LOG}/{cluster}") };
        Ok(Catalog::of(store.list(&folder).await?))
    }

    /// Lists only the spans of `chain` that can follow `backup`, because a chain can have weeks of earlier files.
    pub(crate) async fn list_after(store: &dyn Store, chain: &Chain, backup: &Manifest) -> Result<Catalog, Error> {
        // A name begins with its time. Times since 2001 have 13 digits, so they sort as text. With an earlier time,
        // the leading zero selects all files.
        let earliest = format!("{:013}", backup.taken_ns.saturating_sub(SKEW_NS).max(0) / MS);
        Ok(Catalog::of(store.list_after(&chain.folder(), &earliest).await?))
    }

    fn of(files: Vec<File>) -> Catalog {
        let mut found: BTreeMap<Chain, BTreeMap<Span, Vec<Part>>> = BTreeMap::new();
        for file in files {
            if let Some(PartName { chain, span, number, is_last }) = PartName::parse(&file.path) {
                found.entry(chain).or_default().entry(span).or_default().push((number, is_last, file.bytes));
            }
        }
        let complete = |(span, mut parts): (Span, Vec<Part>)| {
            parts.sort();
            let count = parts.len() as u64;
            let is_complete = (0..).zip(&parts).all(|(at, part)| (part.0, part.1) == (at, at + 1 == count));
            is_complete.then(|| (span, parts.into_iter().map(|(.., bytes)| bytes).collect()))
        };
        let chains = found.into_iter().map(|(chain, spans)| (chain, spans.into_iter().filter_map(complete).collect()));
        Catalog(chains.collect())
    }

    /// Returns the newest span (run of archived log entries), with its chain and the path of its last file. Chains that
    /// end after `latest_ns` are ignored.
    pub(crate) fn newest(&self, latest_ns: i64) -> Option<(&Chain, &Span, String)> {
        let ends = self.0.iter().filter_map(|(chain, spans)| Some((chain, spans.last_key_value()?)));
        let ends = ends.filter(|(_, (span, _))| span.point_ns <= latest_ns);
        let (chain, (span, parts)) = ends.max_by_key(|(_, (span, _))| span.point_ns)?;
        Some((chain, span, chain.path(span, parts.len() as u64 - 1, true)))
    }

    /// Returns the ways to roll a backup forward: for each chain of archived log entries that continues the backup, the
    /// spans that follow it without a gap. The first result is the backup alone.
    fn reaches<'a>(&'a self, backup: &'a Manifest) -> Vec<Reach<'a>> {
        let mut reaches = vec![Reach { backup, chain: None, spans: Vec::new() }];
        for (chain, spans) in &self.0 {
            let Some(mut reached) = chain.base(backup) else { continue };
            let mut reach = Reach { backup, chain: Some(chain), spans: Vec::new() };
            // Skip spans that are older than the backup. If such a span has later entries, they belong to a history
            // that was lost when the nodes were started from old disks.
            for (span, parts) in
                spans.iter().filter(|(span, _)| span.point_ns.saturating_add(SKEW_NS) >= backup.taken_ns)
            {
                if (span.from..=span.to).contains(&reached) {
                    reached = span.to;
                    reach.spans.push((span, parts.as_slice()));
                }
            }
            reaches.push(reach);
        }
        reaches
    }

    /// Returns the backup and the archive files that are needed to restore the last point at or before `at_ns`.
    pub fn route(&self, backups: &[Manifest], at_ns: i64) -> Option<Route> {
        let reaches = backups.iter().flat_map(|backup| self.reaches(backup));
        let ends = reaches.filter_map(|reach| {
            let end = reach.points().rfind(|(ns, _)| *ns <= at_ns)?;
            Some((end, reach))
        });
        let ((point_ns, count), reach) = ends.max_by_key(|((ns, _), reach)| (*ns, reach.backup.taken_ns))?;
        let mut parts = Vec::new();
        for (number, (span, sizes)) in (1..).zip(&reach.spans[..count]) {
            // The last span is read even if it has no log entries, because the restored state is checked against it.
            if let Some(chain) = reach.chain.filter(|_| span.from < span.to || number == count) {
                let path = |part: usize| chain.path(span, part as u64, part + 1 == sizes.len());
                parts.extend(sizes.iter().enumerate().map(|(part, bytes)| (path(part), *bytes)));
            }
        }
        Some(Route { manifest: reach.backup.clone(), point_ns, warnings: Vec::new(), parts })
    }

    /// Fails if the log archive has a hole after `backup`, followed by entries of the same chain that are dated up to
    /// `until_ns`. The archiver begins a new chain (unbroken series of files) whenever it misses entries, so a hole
    /// within a chain means that a file was lost.
    pub async fn check_holes(&self, store: &dyn Store, backup: &Manifest, until_ns: i64) -> Result<(), Error> {
        let holes = self.holes(backup, until_ns);
        if holes.is_empty() {
            return Ok(());
        }
        // A listing can miss a file that is written while it runs, and yet show a later file. So list again.
        let again = Catalog::list(store, &backup.cluster).await?;
        let Some((_, ns)) = again.holes(backup, until_ns).into_iter().find(|hole| holes.contains(hole)) else {
            return Ok(());
        };
        let (point, name) = (Rfc3339(ns), &backup.name);
        Err(Error::DamagedLog(format!("a file is missing after {point}, so backup {name} has no later restore point")))
    }

    /// Returns the time of the last point that can be restored from `backup`, if that point is before the position
    /// `entries`. The catalog must come from [`Self::list_after`].
    pub(crate) fn ends_before(&self, backup: &Manifest, entries: u64) -> Option<i64> {
        let reach = self.reaches(backup).pop()?;
        let reached = reach.spans.last().map_or(backup.log?.entries, |(span, _)| span.to);
        let (point_ns, _) = reach.points().next_back()?;
        (reached < entries).then_some(point_ns)
    }

    /// Returns each chain that has more spans after a missing one, with the time of the last point that can be restored
    /// from the backup.
    fn holes(&self, backup: &Manifest, until_ns: i64) -> Vec<(Chain, i64)> {
        let hole = |reach: Reach<'_>| {
            let chain = reach.chain?;
            let reached = reach.spans.last().map(|(span, _)| span.to).or(chain.base(backup))?;
            let dates = backup.taken_ns.saturating_sub(SKEW_NS)..=until_ns;
            let goes_on = self.0.get(chain)?.keys().any(|span| span.from > reached && dates.contains(&span.point_ns));
            let (point_ns, _) = reach.points().next_back()?;
            goes_on.then(|| (chain.clone(), point_ns))
        };
        self.reaches(backup).into_iter().filter_map(hole).collect()
    }

    /// Returns the ranges that can be restored from these backups, by cluster and then by time.
    pub fn ranges(&self, backups: &[Manifest]) -> Vec<Range> {
        let mut reaches: Vec<_> = backups.iter().flat_map(|backup| self.reaches(backup)).collect();
        reaches.sort_by_key(|reach| (&reach.backup.cluster, reach.backup.taken_ns, std::cmp::Reverse(reach.chain)));
        let (mut ranges, mut last_chain) = (Vec::<Range>::new(), None);
        for reach in reaches {
            let Manifest { cluster, secret, taken_ns, .. } = reach.backup;
            // A backup that was taken shortly after the chain's newest point still belongs to the same range.
            let slack = if reach.chain.is_some() && reach.chain == last_chain { USUAL_DISTANCE_NS } else { 0 };
            let points = reach.points().map(|(ns, _)| ns);
            match ranges.last_mut() {
                Some(range) if range.cluster == *cluster && whole_ms(*taken_ns) - slack <= range.end_ns() => {
                    range.points.extend(points);
                    range.points.sort();
                    range.points.dedup();
                }
                _ => ranges.push(Range { cluster: cluster.clone(), secret: secret.clone(), points: points.collect() }),
            }
            last_chain = reach.chain.max(last_chain);
        }
        ranges
    }

    /// Returns the archive's files that none of the remaining backups needs, with their sizes. Files that are newer
    /// than their cluster's backups are kept, because a backup that needs them may be about to begin.
    pub(crate) async fn unused(store: &dyn Store, kept: &[Manifest]) -> Result<BTreeMap<String, u64>, Error> {
        let mut files = store.sizes(LOG).await?;
        files.retain(|path, _| {
            // The file of an interrupted write has a suffix that starts with a dot. Parse the name without it.
            let Some(PartName { chain, span, .. }) = path.split('.').next().and_then(PartName::parse) else {
                return false;
            };
            let is_after = |backup: &Manifest| span.point_ns.saturating_add(SKEW_NS) >= backup.taken_ns;
            let is_needed =
                |backup: &Manifest| is_after(backup) && chain.base(backup).is_some_and(|base| span.to >= base);
            let is_newer = |backup: &Manifest| backup.cluster == chain.cluster && !is_after(backup);
            !kept.iter().any(is_needed) && kept.iter().any(is_newer)
        });
        Ok(files)
    }
}

impl Reach<'_> {
    /// Returns the time of each restore point, with the number of spans that must be replayed to restore it.
    fn points(&self) -> impl DoubleEndedIterator<Item = (i64, usize)> + '_ {
        let taken_ns = whole_ms(self.backup.taken_ns);
        let ends = self.spans.iter().enumerate().map(|(number, (span, _))| (span.point_ns, number + 1));
        [(taken_ns, 0)].into_iter().chain(ends.filter(move |(ns, _)| *ns > taken_ns))
    }
}

impl Range {
    pub fn start_ns(&self) -> i64 {
        self.points[0]
    }

    pub fn end_ns(&self) -> i64 {
        self.points[self.points.len() - 1]
    }
}

/// Returns a warning for each copy of the cluster that has left the history of `newest`. The copy that kept the id may be
/// the clone, so this fails unless `wanted` names that id, even if the other copy has no backup yet.
async fn check_forks(store: &dyn Store, wanted: &Wanted, newest: &Manifest) -> Result<Vec<String>, Error> {
    let Manifest { cluster, name, .. } = newest;
    let mut forks = if wanted.name.is_none() { Fork::list(store).await? } else { Vec::new() };
    forks.retain(|fork| fork.from == *cluster);
    if let Some(fork) = forks.first().filter(|_| wanted.cluster.is_empty()) {
        let clusters =
            format!("{cluster} (newest backup {name}), {} ({}; no backup yet)", fork.history, fork.lineage());
        return Err(Error::SeveralClusters { store: store.to_string(), clusters });
    }
    let warning = |fork: &Fork| {
        format!(
            "this may be the data of a clone. The other copy is --cluster {}, which {}",
            fork.history,
            fork.lineage()
        )
    };
    Ok(forks.iter().map(warning).collect())
}

/// Chooses the backup and the point to restore. It fails if the store has several clusters, unless `wanted` selects one
/// or one has replaced the others.
pub async fn choose(store: &dyn Store, wanted: &Wanted, now_ns: i64) -> Result<Route, Error> {
    let refused = |why: String| Error::NoPoint { at: Rfc3339(whole_ms(wanted.at_ns.unwrap_or(now_ns))), why };
    let mut is_successor = false;
    let newest = match &wanted.name {
        Some(name) => read::manifest(store, name).await?,
        None => match read::newest(store, &wanted.cluster, now_ns).await {
            Err(several @ Error::SeveralClusters { .. }) if wanted.cluster.is_empty() => {
                is_successor = true;
                successor::find(store, wanted.at_ns, now_ns).await?.ok_or(several)?
            }
            newest => newest?,
        },
    };
    let of_forks = check_forks(store, wanted, &newest).await?;
    if wanted.name.is_some() && wanted.at_ns.is_none() {
        let point_ns = whole_ms(newest.taken_ns);
        return Ok(Route { manifest: newest, point_ns, warnings: Vec::new(), parts: Vec::new() });
    }
    // A backup made by an older release's CLI has no log position, so the archive cannot be replayed on top of it.
    let backups = match wanted.name.is_none() && (wanted.at_ns.is_some() || newest.log.is_none()) {
        true => read::readable(store).await?.into_iter().filter(|backup| backup.cluster == newest.cluster).collect(),
        false => vec![newest.clone()],
    };
    let (catalog, at_ns) = (Catalog::list(store, &newest.cluster).await?, wanted.at_ns.unwrap_or(i64::MAX));
    let ranges = catalog.ranges(&backups);
    // The cluster's time, by which points are dated, can be ahead of this machine's clock.
    let latest_ns = ranges.iter().map(Range::end_ns).fold(now_ns, i64::max);
    if wanted.at_ns.is_some_and(|at_ns| is_future(at_ns, latest_ns)) {
        return Err(refused(format!("the current time is only {}. Check the time zone", Rfc3339(whole_ms(now_ns)))));
    }
    let next = ranges.iter().map(Range::start_ns).find(|start_ns| *start_ns > at_ns).map(Rfc3339);
    let Some(mut route) = catalog.route(&backups, at_ns) else {
        let earlier = newest.fork.as_ref().map(|fork| format!(". For earlier times, use --cluster {}", fork.from));
        let earliest = next.unwrap_or(Rfc3339(newest.taken_ns));
        return Err(refused(format!("the earliest is {earliest}{}", earlier.unwrap_or_default())));
    };
    let (point, is_covered) =
        (Rfc3339(route.point_ns), |range: &Range| (range.start_ns()..=range.end_ns()).contains(&at_ns));
    let gap = match (next, catalog.newest(i64::MAX)) {
        _ if ranges.iter().any(is_covered) => None,
        (Some(next), Some(_)) => Some(format!("the log archive has a gap from {point} to {next}")),
        (_, Some((_, span, _))) if span.point_ns > route.point_ns.saturating_add(SKEW_NS) => {
            Some(format!("the log archive goes on until {}, but it has a gap after {point}", Rfc3339(span.point_ns)))
        }
        _ => None,
    };
    let is_distant = wanted.at_ns.is_some() && at_ns.saturating_sub(route.point_ns) > USUAL_DISTANCE_NS;
    let distant = || format!("the last restore point before {} is much earlier, at {point}", Rfc3339(whole_ms(at_ns)));
    route.warnings.extend(gap.or_else(|| is_distant.then(distant)));
    route.warnings.extend(of_forks);
    if let Some(lineage) = newest.lineage([]).filter(|_| is_successor) {
        let cluster = &newest.cluster;
        route.warnings.push(format!("this is cluster {cluster:.8}, which was {lineage}; --cluster chooses another"));
    }
    if is_future(route.point_ns, now_ns) {
        route.warnings.push(format!("the restore point {point} is dated in the future, so a clock is or was wrong"));
    }
    Ok(route)
}
