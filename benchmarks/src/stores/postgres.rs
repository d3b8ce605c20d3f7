//! Runs PostgreSQL with its defaults (`synchronous_commit`, `fsync`). Statements are prepared, and a
//! transaction takes one round trip.

use super::exchange::Exchange;
use crate::load::Writer;
use crate::processes::{Process, ScratchDir, free_address, until};
use anyhow::{Context, Result, ensure};
use std::net::SocketAddr;

/// PostgreSQL refuses to run as root. In a user namespace it runs as another user and still owns our directories.
const AS_A_USER: &[&str] = &["--map-user=65534", "sh", "-c"];
/// Debian does not put the server's programs on the `PATH`, so their directory is appended. Programs that are already
/// on the `PATH` take precedence.
pub const FIND_PROGRAMS: &str = "PATH=$PATH:$(ls -d /usr/lib/postgresql/*/bin 2>/dev/null | tail -n 1)";
const TABLES: &str = "CREATE TABLE kv (key text PRIMARY KEY, value text);
    CREATE TABLE wallets (id text PRIMARY KEY, balance bigint CHECK (balance >= 0));
    CREATE TABLE lines (wallet text, id bigserial, amount bigint, balance bigint, reference text,
        created timestamptz DEFAULT now(), PRIMARY KEY (wallet, id));
    CREATE TABLE stock (id text PRIMARY KEY, remaining bigint NOT NULL CHECK (remaining >= 0));
    CREATE TABLE orders (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), item text REFERENCES stock);
    CREATE INDEX ON orders (item);
    CREATE TABLE requests (id text PRIMARY KEY, created timestamptz DEFAULT now())";
const STATEMENTS: &str = "PREPARE put AS INSERT INTO kv VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = $2;
    PREPARE add AS UPDATE wallets SET balance = balance + $2 WHERE id = $1;
    PREPARE book (text, bigint) AS
        WITH changed AS (UPDATE wallets SET balance = balance + $2 WHERE id = $1 RETURNING balance)
        INSERT INTO lines (wallet, amount, balance, reference) SELECT $1, $2, balance, 'bench' FROM changed;
    PREPARE take AS UPDATE stock SET remaining = remaining - 1 WHERE id = $1;
    PREPARE place AS INSERT INTO orders (item) VALUES ($1);
    PREPARE remember AS INSERT INTO requests VALUES ($1)";

pub struct Postgres {
    process: Process,
    at: SocketAddr,
    /// Whether a transfer also stores two statement lines and a unique request id, as a transfer in Commons does.
    has_ledger: bool,
}

impl Postgres {
    pub async fn start(scratch: &ScratchDir, has_ledger: bool) -> Result<Postgres> {
        let at = free_address()?;
        let script = format!(
            "{FIND_PROGRAMS}; initdb -D data -U postgres -A trust --no-locale --no-sync \
             && exec postgres -D data -h 127.0.0.1 -p {} -k '' -N 1100",
            at.port()
        );
        let mut process = Process::start(&scratch.folder("postgres")?, "unshare", [AS_A_USER, &[&script]].concat())?;
        process.listens(at).await.context("PostgreSQL")?;
        until(async || Session::connect(at).await).await?.query(TABLES).await?;
        Ok(Postgres { process, at, has_ledger })
    }

    /// Returns the pids of the server and its children, which include one process for each open connection.
    pub fn pids(&self) -> Result<Vec<u32>> {
        let pid = self.process.pid();
        let is_child = |other: &u32| {
            std::fs::read_to_string(format!("/proc/{other}/status"))
                .is_ok_and(|status| status.contains(&format!("PPid:\t{pid}\n")))
        };
        let all = std::fs::read_dir("/proc")?.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
        Ok(all.filter(is_child).chain([pid]).collect())
    }

    pub async fn writer(&self) -> Result<Session> {
        let mut session = Session::connect(self.at).await?;
        session.query(STATEMENTS).await?;
        session.last_request = self.has_ledger.then(|| (rand::random(), 0));
        Ok(session)
    }
}

/// A connection that uses the simple query flow of PostgreSQL's protocol 3.0.
pub struct Session {
    exchange: Exchange,
    /// With a ledger, the id of the last transfer: a random number for the session, and a counter.
    last_request: Option<(u64, u64)>,
}

impl Session {
    async fn connect(at: SocketAddr) -> Result<Session> {
        let mut session = Session { exchange: Exchange::connect(at).await?, last_request: None };
        session.send(b"", "\0\x03\0\0user\0postgres\0").await?;
        Ok(session)
    }

    /// Runs `sql`, and returns the single value that it selects, if any.
    pub async fn query(&mut self, sql: &str) -> Result<String> {
        self.send(b"Q", sql).await
    }

    async fn send(&mut self, kind: &[u8], text: &str) -> Result<String> {
        self.exchange.out.extend([kind, &(text.len() as u32 + 5).to_be_bytes(), text.as_bytes(), b"\0"].concat());
        let is_ready = |input: &[u8]| input[..input.len() - 1].ends_with(b"Z\0\0\0\x05");
        let (mut rest, mut value) =
            (self.exchange.run(|input| Ok(is_ready(input).then_some(input.len()))).await?, String::new());
        while let [kind, a, b, c, d, behind @ ..] = rest {
            let (body, next) = behind.split_at(u32::from_be_bytes([*a, *b, *c, *d]) as usize - 4);
            let changed_nothing = body == b"UPDATE 0\0" || body == b"INSERT 0 0\0";
            ensure!(*kind != b'E' && !changed_nothing, "PostgreSQL answered {}", String::from_utf8_lossy(body));
            if *kind == b'D' {
                value = String::from_utf8(body[6..].to_vec())?;
            }
            rest = next;
        }
        Ok(value)
    }
}

// The benchmark's keys and values need no SQL escaping.
impl Writer for Session {
    async fn set(&mut self, key: &str, value: &str) -> Result<()> {
        self.query(&format!("EXECUTE put('{key}', '{value}')")).await.map(drop)
    }

    async fn get(&mut self, key: &str) -> Result<String> {
        self.query(&format!("SELECT value FROM kv WHERE key = '{key}'")).await
    }

    async fn open(&mut self, wallet: &str, funds: i64) -> Result<()> {
        self.query(&format!("INSERT INTO wallets VALUES ('{wallet}', {funds})")).await.map(drop)
    }

    async fn balance(&mut self, wallet: &str) -> Result<i64> {
        Ok(self.query(&format!("SELECT balance FROM wallets WHERE id = '{wallet}'")).await?.parse()?)
    }

    async fn stock(&mut self, _shop: usize, item: &str, count: i64) -> Result<()> {
        self.query(&format!("INSERT INTO stock VALUES ('{item}', {count})")).await.map(drop)
    }

    async fn left(&mut self, _shop: usize, item: &str) -> Result<i64> {
        Ok(self.query(&format!("SELECT remaining FROM stock WHERE id = '{item}'")).await?.parse()?)
    }

    async fn order(&mut self, _shop: usize, item: &str) -> Result<()> {
        self.query(&format!("BEGIN; EXECUTE take('{item}'); EXECUTE place('{item}'); COMMIT")).await.map(drop)
    }

    async fn transfer(&mut self, from: &str, to: &str) -> Result<()> {
        // Always lock the two rows in the same order, or concurrent transfers would deadlock.
        let (first, second, gain) = if from < to { (from, to, -1) } else { (to, from, 1) };
        let (remember, change) = match &mut self.last_request {
            Some((session, number)) => {
                *number += 1;
                (format!("EXECUTE remember('{session:016x}{number:016x}'); "), "book")
            }
            None => (String::new(), "add"),
        };
        let changes = format!("EXECUTE {change}('{first}', {gain}); EXECUTE {change}('{second}', {})", -gain);
        self.query(&format!("BEGIN; {remember}{changes}; COMMIT")).await.map(drop)
    }
}
