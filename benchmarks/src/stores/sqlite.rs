//! SQLite's own shell, which reads statements from a pipe. Unlike the library in this program, it has the command
//! `.import`, and is optimised in every build of the benchmarks.

use anyhow::{Context, Result, bail};
use serde_json::Value;
use std::fs::File;
use std::io::{BufRead, BufReader, BufWriter, Write};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Duration;

const END: &str = "end of the output";

pub struct Sqlite {
    shell: Child,
    output: BufReader<ChildStdout>,
}

impl Sqlite {
    pub fn open(database: &Path) -> Result<Sqlite> {
        let mut command = Command::new("sqlite3");
        command.args(["-bail", "-init", "/dev/null", "-cmd", ".timeout 10000"]).arg(database);
        let mut shell = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().context("cannot start sqlite3")?;
        let output = BufReader::new(shell.stdout.take().context("the shell has no output")?);
        Ok(Sqlite { shell, output })
    }

    /// Runs statements that end with semicolons, or commands of the shell. Returns the lines that they print.
    pub fn run(&mut self, script: &str) -> Result<Vec<String>> {
        let input = self.shell.stdin.as_mut().context("the shell has no input")?;
        input.write_all(format!("{script}\n.print {END}\n").as_bytes())?;
        let mut lines = Vec::new();
        for line in (&mut self.output).lines() {
            match line? {
                line if line == END => return Ok(lines),
                line => lines.push(line),
            }
        }
        bail!("SQLite could not run {script}")
    }

    /// The shell has one thread, whose time the scheduler counts in nanoseconds.
    pub fn cpu_time(&self) -> Result<Duration> {
        let counts = std::fs::read_to_string(format!("/proc/{}/schedstat", self.shell.id()))?;
        Ok(Duration::from_nanos(counts.split(' ').next().unwrap_or_default().parse()?))
    }
}

impl Drop for Sqlite {
    fn drop(&mut self) {
        // This closes the shell's input, at whose end it exits.
        let _ = self.shell.wait();
    }
}

/// Writes these fields of the records as a CSV file with a header. Their values must need no escaping in JSON.
pub fn write_csv(path: &Path, fields: &[&str], records: impl Iterator<Item = Value>) -> Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    writeln!(file, "{}", fields.join(","))?;
    for record in records {
        let values: Vec<_> = fields.iter().map(|field| record[field].to_string()).collect();
        writeln!(file, "{}", values.join(","))?;
    }
    Ok(file.flush()?)
}
