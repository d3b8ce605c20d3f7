//! The operations that a worker repeats, and how their results are verified.

use super::expected::ExpectedValues;
use super::{VALUE_BYTES, Writer};
use anyhow::{Result, ensure};
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};

/// The total number of keys that the workers read back after a round.
const READ_BACK: usize = 200;
/// The number of keys that readers choose from. They are written before each round.
const READ_KEYS: u64 = 4096;
pub const WALLETS: usize = 1024;
const ACTORS: usize = 1000;
const FUNDS: i64 = 1_000_000;

#[derive(Clone, Copy, Debug)]
pub enum Work {
    Set {
        keys: u64,
        bytes: usize,
    },
    Get {
        writes_percent: u32,
    },
    /// All workers write the same key.
    Hot,
    /// Transfer one unit between two random wallets.
    Transfer,
    /// Publish a message to the worker's own topic, receive it as a member of a consumer group, and acknowledge it.
    Relay,
    /// Resize a picture, which stores nothing.
    Resize,
    /// Order one unit of a random item. Items are spread over `databases` databases, and their stock is verified like
    /// the balances of wallets.
    Order {
        databases: usize,
    },
    Records(RecordCall),
    /// Add one to a random counter actor. The counts are verified like the balances of wallets.
    Count,
    /// Like `Count`, with one actor for all workers.
    CountHot,
    /// Make a random actor compute.
    Compute,
    /// Call a trivial function with `function.Call` and a request id.
    Invoke,
    /// Call a package's trivial endpoint with a request id.
    CallPackage,
    /// Call a function at its public URL.
    Visit(Function),
    /// Fetch the same content again and again.
    Download,
    /// Replace a large file.
    Upload,
    /// Find the nearest vectors.
    Search,
}

impl Work {
    /// Whether a round may hold so few commands that those which cross its start or its end would distort it.
    pub fn may_be_slow(self) -> bool {
        matches!(self, Work::Download | Work::Upload | Work::Search)
    }
}

/// What a browser fetches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// A thumbnail of a JPEG photo of 12 megapixels.
    Thumbnail,
    /// A site's page of 4 KB.
    Page,
    /// A file of 8 MiB.
    File,
}

#[derive(Clone, Copy, Debug)]
pub enum Function {
    Trivial,
    FiveReads,
    /// Waits for 200 ms.
    Waiting,
}

impl Function {
    pub fn name(self) -> &'static str {
        match self {
            Function::Trivial => "trivial",
            Function::FiveReads => "reads",
            Function::Waiting => "waiting",
        }
    }
}

/// A call to a table of records.
#[derive(Clone, Copy, Debug)]
pub enum RecordCall {
    Create,
    Get,
    Page,
    SortedPage,
    PageByReference,
}

pub struct Worker<W> {
    writer: W,
    work: Work,
    expected: ExpectedValues,
    random: SmallRng,
    /// Distinguishes this round's wallets and topics from those of other rounds.
    tag: u64,
    /// The wallets that this worker creates, and whose balances it checks.
    wallets: Vec<usize>,
    /// For each wallet, the net change from this worker's acknowledged transfers, minus the change that this worker has
    /// read back.
    owed: Vec<i64>,
    topic: String,
}

impl<W: Writer> Worker<W> {
    /// Creates worker `n` of `all`, and sets up the keys, wallets or subscription that its work needs.
    pub async fn prepare(mut writer: W, work: Work, n: usize, all: usize, tag: u64) -> Result<Worker<W>> {
        let mut expected = match work {
            Work::Set { keys, bytes } => ExpectedValues::new(n, all, tag, keys, bytes),
            _ => ExpectedValues::new(n, all, tag, READ_KEYS, VALUE_BYTES),
        };
        let (mut wallets, topic) = (Vec::new(), format!("t{tag}-{n}"));
        match work {
            Work::Get { .. } => expected.fill(&mut writer).await?,
            Work::Transfer | Work::Order { .. } => wallets.extend((n..WALLETS).step_by(all)),
            Work::Relay => writer.subscribe(&topic).await?,
            Work::Count => wallets.extend((n..ACTORS).step_by(all)),
            Work::CountHot => wallets.extend(n..1),
            Work::Set { .. }
            | Work::Hot
            | Work::Resize
            | Work::Records(_)
            | Work::Compute
            | Work::Invoke
            | Work::CallPackage
            | Work::Visit(_)
            | Work::Download
            | Work::Upload
            | Work::Search => {}
        }
        for &number in &wallets {
            match work {
                Work::Order { databases } => writer.stock(number % databases, &wallet(tag, number), FUNDS).await?,
                Work::Count | Work::CountHot => _ = writer.count(&wallet(tag, number), FUNDS).await?,
                _ => writer.open(&wallet(tag, number), FUNDS).await?,
            }
        }
        let owed = vec![0; WALLETS];
        Ok(Worker {
            writer,
            work,
            random: SmallRng::seed_from_u64(expected.seed()),
            expected,
            tag,
            wallets,
            owed,
            topic,
        })
    }

    pub async fn step(&mut self) -> Result<()> {
        let chance = self.random.random();
        match self.work {
            Work::Get { writes_percent } if !self.random.random_ratio(writes_percent, 100) => {
                let (key, value) = self.expected.held(chance);
                read(&mut self.writer, key, value).await
            }
            Work::Set { .. } | Work::Get { .. } => {
                let (key, value) = self.expected.next(chance);
                self.writer.set(key, value).await
            }
            Work::Hot => self.writer.set("hot", self.expected.next(0).1).await,
            Work::Transfer => {
                let from = chance as usize % WALLETS;
                let to = (from + self.random.random_range(1..WALLETS)) % WALLETS;
                self.owed[from] -= 1;
                self.owed[to] += 1;
                self.writer.transfer(&wallet(self.tag, from), &wallet(self.tag, to)).await
            }
            Work::Relay => self.writer.relay(&self.topic, self.expected.next(0).1).await,
            Work::Order { databases } => {
                let item = chance as usize % WALLETS;
                self.owed[item] -= 1;
                self.writer.order(item % databases, &wallet(self.tag, item)).await
            }
            Work::Records(call) => self.writer.call_records(call, chance).await,
            Work::Count | Work::CountHot => {
                let actor = if matches!(self.work, Work::CountHot) { 0 } else { chance as usize % ACTORS };
                self.owed[actor] += 1;
                self.writer.count(&wallet(self.tag, actor), 1).await.map(drop)
            }
            Work::Compute => self.writer.compute(chance % ACTORS as u64).await,
            Work::Invoke => self.writer.invoke().await,
            Work::CallPackage => self.writer.call_package().await,
            Work::Visit(function) => self.writer.visit(function).await,
            Work::Resize => self.writer.resize().await,
            Work::Download => self.writer.download().await,
            Work::Upload => self.writer.upload().await,
            Work::Search => self.writer.search(chance).await,
        }
    }

    /// Runs after all workers have stopped. It reads back a sample of this worker's writes. For each wallet, it returns
    /// the change that was acknowledged to this worker minus the change that this worker read back. The sum over all
    /// workers must be 0.
    pub async fn check(&mut self) -> Result<Vec<i64>> {
        if let Work::Set { .. } = self.work {
            for (key, value) in self.expected.sample(READ_BACK.div_ceil(self.expected.writers()), &mut self.random) {
                read(&mut self.writer, &key, &value).await?;
            }
        }
        if let Work::Upload = self.work {
            self.writer.check_upload().await?;
        }
        for &number in &self.wallets {
            let name = wallet(self.tag, number);
            let found = match self.work {
                Work::Order { databases } => self.writer.left(number % databases, &name).await?,
                Work::Count | Work::CountHot => self.writer.count(&name, 0).await?,
                _ => self.writer.balance(&name).await?,
            };
            self.owed[number] -= found - FUNDS;
        }
        Ok(self.owed.clone())
    }
}

fn wallet(tag: u64, number: usize) -> String {
    format!("w{tag}-{number}")
}

async fn read(writer: &mut impl Writer, key: &str, value: &str) -> Result<()> {
    let found = writer.get(key).await?;
    ensure!(found == value, "LOST: {key} was acknowledged as {value:?} and holds {found:?}");
    Ok(())
}
