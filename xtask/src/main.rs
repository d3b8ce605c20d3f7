//! `cargo xtask`: builds, runs, tests and packages Commons, and installs what that needs.
//!
//! Each command is a function in [`COMMANDS`]. Output that scripts read (a path, shell exports) goes to stdout, and
//! messages for people go to stderr.

mod apt;
mod bench;
mod cargo;
mod clients;
mod data;
mod dev;
mod dist;
mod docs;
mod drill;
mod new;
mod paths;
mod process;
mod programs;
mod rocksdb;
mod test;
mod tidy;
mod tools;

use anyhow::{Result, bail};
use cargo::Profile;
use std::process::ExitCode;

/// A command's name, purpose, arguments and function.
type Command = (&'static str, &'static str, &'static str, fn(&[String]) -> Result<()>);

#[rustfmt::skip]
const COMMANDS: &[Command] = &[
    ("dev", "Build a local cluster, start it and make the first calls", "[--release] [--nodes N] [--data DIR] [--once]", dev::run),
    ("test", "Run the tests; a change must also pass --ci", "[--ci | --full | --parts | --part NAME | --peers] [STEP…]", test::run),
    ("build", "Build the release binary and print its path", "", programs::build),
    ("dist", "Build a profile-guided binary and package it as a tarball and a .deb", "[--out DIR] [--revision N] [--no-pgo | --binary FILE]", dist::run),
    ("new", "Create a service from a template", "service NAME", new::run),
    ("openapi", "Regenerate services/openapi.json, the client's examples and the services' pages", "", programs::openapi),
    ("clients", "Generate the TypeScript and Python clients", "[--out DIR] [--wheel-out DIR]", clients::run),
    ("docs", "Render the manual as a searchable site and print its path", "[DIR]", docs::run),
    ("tidy", "Check the project rules that the compiler does not", "", tidy::run),
    ("simulate", "Run deterministic cluster simulations", "[--release] [--world NAME] (--seeds N | --seed S [--trace])", programs::simulate),
    ("conformance", "Run the catalogue's public examples against a node", "[--release]", programs::conformance),
    ("schemathesis", "Send valid and invalid requests generated from /openapi.json", "[--seed N] [--max-examples N]", programs::schemathesis),
    ("chaos", "Inject faults into real nodes under load and check their answers", "[--release] --nodes N --rounds N [--seed S] [--only kill|pause|restart|power|cut] [--moves]", programs::chaos),
    ("life", "Take an application through releases, restores and days of waiting", "[--release] (FAMILY | 'STEP…')… [--only TEXT] [--seed S] [--verbose]", programs::life),
    ("drill", "Upgrade a cluster of an earlier commit under load", "upgrade [--from COMMIT] [--seed S] [--services] [--release]", drill::run),
    ("bench", "Benchmark Commons against Redis, etcd, PostgreSQL and NATS", "[ID…|curves] [--quick] [--json FILE] [--binary FILE]", bench::run),
    ("profile", "Show where a benchmark case spends its time", "[CASE] [--writers N]", bench::profile),
    ("data", "Rebuild the embedded data sets (needs pip, npm and apt)", "[SET…]", data::run),
    ("setup", "Install the system packages and the RocksDB library that builds need", "[--release]", setup),
    ("env", "Print shell exports for plain cargo and for `commons`: eval \"$(cargo xtask env)\"", "[--release]", env),
];

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    match run(&args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("xtask: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(args: &[String]) -> Result<()> {
    let Some(name) = args.first().filter(|name| !matches!(name.as_str(), "help" | "--help" | "-h")) else {
        print_help();
        return Ok(());
    };
    match COMMANDS.iter().find(|(known, ..)| known == name) {
        Some((.., command)) => command(&args[1..]),
        None => {
            print_help();
            bail!("`{name}` is not a command; the commands are listed above")
        }
    }
}

fn print_help() {
    eprintln!("Usage: cargo xtask COMMAND\n");
    for (name, purpose, arguments, _) in COMMANDS {
        eprintln!("    {name:<13} {purpose}");
        if !arguments.is_empty() {
            eprintln!("    {:<13}     {arguments}", "");
        }
    }
}

fn setup(args: &[String]) -> Result<()> {
    match cargo::rocksdb_variables(Profile::Dev.or_release(args).0)?.first() {
        Some((_, dir)) => eprintln!("RocksDB: {dir}"),
        None => eprintln!("RocksDB: cargo compiles it on this system"),
    }
    Ok(())
}

fn env(args: &[String]) -> Result<()> {
    let (profile, _) = Profile::Dev.or_release(args);
    let quoted = |text: String| format!("'{}'", text.replace('\'', r"'\''"));
    println!("unset ROCKSDB_STATIC");
    for (name, value) in cargo::rocksdb_variables(profile)? {
        println!("export {name}={}", quoted(value));
    }
    println!("export CARGO_TARGET_DIR={}", quoted(paths::target().display().to_string()));
    println!("export PATH={}:\"$PATH\"", quoted(profile.dir().display().to_string()));
    Ok(())
}
