//! The ways in which a simulated crash can treat unsynced data.

/// How much unsynced data survives a crash. Synced bytes and file names always survive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CrashMode {
    /// Only the process was killed, so everything that was written survives.
    Kept,
    /// Nothing unsynced survives.
    Lost,
    /// The seed decides separately whether each 4 KiB page and each directory change survives. This models current file
    /// systems and disks.
    Pages,
    /// The seed decides separately for each 512-byte sector, which may hold any version written since the last sync.
    /// This is the worst that a disk may do. The log errs on the safe side and reports a partly written page as damage,
    /// so in this mode most nodes soon end up damaged.
    Sectors,
}
