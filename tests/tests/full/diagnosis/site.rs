//! A cluster of three nodes that is prepared for every fault of the table.

use anyhow::{Context, Result};
use serde_json::json;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;
use tests::backups::run_cli;
use tests::cli::{self, CommandOutput};
use tests::cluster::{Cluster, Size};
use tests::faults::{Clock, Cut, Failing, NameServers, Namespace, Network};
use tests::place::{self, TempDir};
use tests::{Node, Setup, wait};

pub const TIMEOUT: Duration = Duration::from_secs(120);
const LARGE: &str = "meta length > 1400";
const LOSSY: &str = "numgen random mod 100 < 20";

/// A fault of n3, or of its link to n1, unless it says otherwise.
#[derive(Clone, Copy, Debug)]
pub enum Fault {
    Killed,
    Frozen,
    CutOff,
    LinkDown,
    OneWay,
    LargePacketsOnOneLink,
    LossyLink,
    LossyNode,
    Firewall,
    LargePackets,
    /// The first name server is silent, and all links are cut for six seconds.
    SlowNameServer,
    /// The clock of n1 is ahead.
    WrongClock,
    FullDisk,
    HungDisk,
    /// The log archive loses its files while no backup can be made.
    ArchiveHole,
    /// All three disks return to an earlier state.
    RolledBackDisks,
}

pub struct Site {
    pub cluster: Cluster,
    pub names: NameServers,
    clock: Clock,
    syncs: Failing,
    disk: Namespace,
    folder: TempDir,
}

impl Site {
    pub async fn start() -> Result<Site> {
        let (network, folder) = (Network::make(3)?, TempDir::new()?);
        let (names, mount) = (NameServers::start(&network).await?, folder.path().join("disk"));
        fs::create_dir(&mount)?;
        let (disk, data) = (Namespace::small_disk(&mount, 640 << 20)?, mount.join("data"));
        let (mut clock, mut syncs) = (None, None);
        let prepare = |number, mut setup: Setup| {
            if number == 0 {
                (setup, clock) = Clock::on(setup, 0).map(|(setup, clock)| (setup, Some(clock)))?;
            } else if number == 2 {
                setup = setup.data(disk.path(&data)).seen_as(&data).under(disk.enter());
                (setup, syncs) = Failing::hanging(setup, &data).map(|(setup, syncs)| (setup, Some(syncs)))?;
            }
            names.serve(number, setup)
        };
        let cluster = Cluster::start_with(Size { nodes: 3, groups: 5 }, Some(network), prepare).await?;
        cluster.wait_until_idle(TIMEOUT).await?;
        let (clock, syncs) = clock.zip(syncs).context("a node was not prepared")?;
        let site = Site { cluster, names, clock, syncs, disk, folder };
        let data = site.cluster.nodes[0].data().display().to_string();
        fs::write(site.path("ca"), cli::commons(["secret", "ca", "--data", &data])?.out)?;
        for (key, value) in [("backup.archive_every", json!("1s")), ("backup.to", json!(site.path("store")))] {
            site.cluster.http(0).call("/v1/_/SetSetting", &json!({"key": key, "value": value})).await?.done()?;
        }
        wait::until("a backup", TIMEOUT, || async { Ok(site.path("store/manifests").exists().then_some(())) }).await?;
        Ok(site)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Runs a command through n2.
    pub fn run(&self, command: &str) -> Result<CommandOutput> {
        run_cli(&self.cluster.nodes[1], &["--ca", &self.path("ca").to_string_lossy(), command])
    }

    fn network(&self) -> Result<&Network> {
        self.cluster.network.as_ref().context("the cluster has no test network")
    }

    fn drop_packets(&self, links: &[(usize, usize)], matching: &str) -> Result<()> {
        links.iter().try_for_each(|&(from, to)| self.network()?.drop_packets(from, to, matching))
    }

    pub async fn inject(&mut self, fault: Fault) -> Result<()> {
        let (one_link, all_links) = ([(0, 2), (2, 0)], [(0, 2), (2, 0), (1, 2), (2, 1)]);
        match fault {
            Fault::Killed => self.cluster.nodes[2].kill(),
            Fault::Frozen => self.cluster.nodes[2].signal("STOP"),
            Fault::CutOff => self.drop_packets(&all_links, ""),
            Fault::LinkDown => self.drop_packets(&one_link, ""),
            Fault::OneWay => self.drop_packets(&[(0, 2)], ""),
            Fault::LargePacketsOnOneLink => self.drop_packets(&one_link, LARGE),
            Fault::LossyLink => self.drop_packets(&one_link, LOSSY),
            Fault::LossyNode => self.drop_packets(&all_links, LOSSY),
            Fault::Firewall => {
                self.drop_packets(&[(0, 2), (1, 2)], &format!("tcp dport {}", self.cluster.nodes[2].listen().port()))
            }
            Fault::LargePackets => self.drop_packets(&all_links, LARGE),
            Fault::SlowNameServer => {
                self.names.silence_first(true);
                (0..3).try_for_each(|node| self.network()?.cut(node, Cut::In))?;
                wait::pass(Duration::from_secs(6)).await;
                self.network()?.heal()?;
                self.cluster.settled(Duration::from_secs(10)).await
            }
            Fault::WrongClock => self.clock.set(3000),
            Fault::FullDisk => self.disk.fill(&self.path("disk/filler"), 6 << 20),
            Fault::HungDisk => self.syncs.arm(),
            Fault::ArchiveHole => {
                self.wait_for_restore_points().await?;
                let running = self.path("store/running");
                wait::until("the end of the backup", TIMEOUT, || async { Ok(fs::remove_dir(&running).ok()) }).await?;
                fs::write(running, "")?;
                self.restore_points().iter().try_for_each(|file| Ok(fs::remove_file(file)?))
            }
            Fault::RolledBackDisks => {
                self.while_stopped(|node| place::copy(&node.data(), &node.setup.folder().join("snapshot"))).await?;
                self.wait_for_restore_points().await?;
                self.while_stopped(|node| {
                    fs::remove_dir_all(node.data())?;
                    place::copy(&node.setup.folder().join("snapshot"), &node.data())
                })
                .await
            }
        }
    }

    pub async fn repair(&mut self, fault: Fault) -> Result<()> {
        match fault {
            Fault::Killed => self.cluster.nodes[2].restart().await?,
            Fault::Frozen => self.cluster.nodes[2].signal("CONT")?,
            Fault::SlowNameServer => self.names.silence_first(false),
            Fault::WrongClock => self.clock.set(0)?,
            Fault::FullDisk => self.disk.empty(&self.path("disk/filler"))?,
            Fault::HungDisk => self.syncs.disarm()?,
            Fault::ArchiveHole => fs::remove_file(self.path("store/running"))?,
            Fault::RolledBackDisks => fs::remove_dir_all(self.path("store/lost-writes"))?,
            _ => self.network()?.heal()?,
        }
        Ok(())
    }

    async fn while_stopped(&mut self, change: impl Fn(&Node) -> Result<()>) -> Result<()> {
        self.cluster.nodes.iter_mut().try_for_each(Node::kill)?;
        self.cluster.nodes.iter().try_for_each(change)?;
        self.cluster.nodes.iter_mut().try_for_each(Node::spawn)?;
        self.cluster.settled(TIMEOUT).await
    }

    /// Returns the last file of each restore point, from `log/CLUSTER/CHAIN`.
    fn restore_points(&self) -> Vec<PathBuf> {
        let inside = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
        let files = inside(self.path("store/log")).flat_map(inside).flat_map(inside);
        files.filter(|file| file.to_string_lossy().ends_with("-last")).collect()
    }

    async fn wait_for_restore_points(&self) -> Result<()> {
        let wanted = self.restore_points().len() + 3;
        wait::until("restore points", TIMEOUT, || async { Ok((self.restore_points().len() >= wanted).then_some(())) })
            .await
    }
}
