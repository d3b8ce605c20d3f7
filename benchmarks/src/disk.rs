//! Inspects the disk that the stores write to: its device, its flush count, and the best latency of one durable write.

use anyhow::{Context, Result, bail};
use std::fs::{self, File};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The block device that holds a directory.
#[derive(Clone, Debug)]
pub struct Device {
    numbers: (u64, u64),
    pub filesystem: String,
}

impl Device {
    pub fn of(folder: &Path) -> Result<Device> {
        let dev = fs::metadata(folder).with_context(|| format!("cannot inspect {}", folder.display()))?.dev();
        // This decodes the device number like glibc's gnu_dev_major and gnu_dev_minor.
        let major = (dev >> 8 & 0xfff) | (dev >> 32 & !0xfff);
        let minor = (dev & 0xff) | (dev >> 12 & !0xff);
        let filesystem = filesystem(&folder.canonicalize()?)?;
        if matches!(filesystem.as_str(), "tmpfs" | "ramfs") {
            bail!("{} is in memory ({filesystem}): name a directory on a disk with --data", folder.display());
        }
        Ok(Device { numbers: (major, minor), filesystem })
    }

    /// Returns the number of flushes that have reached the device since boot, or `None` if the kernel does not count
    /// them.
    ///
    /// This needs no support from the stores, so both are measured in the same way, one at a time.
    pub fn flushes(&self) -> Option<u64> {
        let text = fs::read_to_string("/proc/diskstats").ok()?;
        text.lines().find_map(|line| flushes_in(line, self.numbers))
    }

    /// Returns the bytes that all processes have written to the device since boot.
    pub fn written(&self) -> Option<u64> {
        let stat = fs::read_to_string(format!("/sys/dev/block/{}:{}/stat", self.numbers.0, self.numbers.1)).ok()?;
        Some(512 * stat.split_whitespace().nth(6)?.parse::<u64>().ok()?)
    }
}

/// Returns the flush count from a line of /proc/diskstats, if the line is for this device. A line holds major, minor,
/// name and 17 counters, of which the 16th counts flushes.
fn flushes_in(line: &str, numbers: (u64, u64)) -> Option<u64> {
    let fields: Vec<&str> = line.split_whitespace().collect();
    let at = |n: usize| fields.get(n)?.parse::<u64>().ok();
    ((at(0)?, at(1)?) == numbers).then(|| at(18)).flatten()
}

/// Returns the filesystem type of the innermost mount that contains the directory.
fn filesystem(folder: &Path) -> Result<String> {
    let mounts = fs::read_to_string("/proc/mounts").context("this benchmark needs Linux's /proc")?;
    let mounts = mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(1);
        Some((PathBuf::from(fields.next()?), fields.next()?.to_string()))
    });
    let above = mounts.filter(|(path, _)| folder.starts_with(path));
    Ok(above.max_by_key(|(path, _)| path.as_os_str().len()).map(|(_, kind)| kind).unwrap_or_default())
}

/// Returns the median time of a 4 KiB `write` and `fdatasync`, first when appending to a file and then when overwriting
/// it.
pub fn probe(folder: &Path) -> Result<(Duration, Duration)> {
    let path = folder.join("probe");
    let file = File::create(&path)?;
    let times = 200;
    let pass = || -> Result<Duration> {
        let mut taken = Vec::new();
        for n in 0..times {
            let begun = Instant::now();
            file.write_all_at(&[n as u8; 4096], n * 4096)?;
            file.sync_data()?;
            taken.push(begun.elapsed());
        }
        taken.sort_unstable();
        Ok(taken[taken.len() / 2])
    };
    let found = (pass()?, pass()?);
    fs::remove_file(path)?;
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flush_count_is_read_only_from_the_matching_device() {
        let line = " 254       0 vda 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 1581852 174842";
        assert_eq!(flushes_in(line, (254, 0)), Some(1_581_852));
        assert_eq!(flushes_in(line, (254, 1)), None);
        assert_eq!(flushes_in("254 0 vda 1 2 3", (254, 0)), None, "kernels before 5.5 do not count flushes");
    }
}
