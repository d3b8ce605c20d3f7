//! Tests of argument parsing.

use super::*;
use crate::command::{Cli, Command};
use clap::{CommandFactory, Parser};

#[test]
fn sizes_are_parsed_with_their_units() {
    assert_eq!([size("7"), size("3KiB"), size("256 MiB")], [Ok(7), Ok(3 << 10), Ok(256 << 20)]);
    assert!(size("1GB").is_err() && size("MiB").is_err() && size("99999999999GiB").is_err());
}

#[test]
fn documented_command_lines_parse() {
    Cli::command().debug_assert();
    let parse = |line: &str| Cli::try_parse_from(line.split(' ')).map(|cli| cli.command);
    let start = "commons start --data d --http [::1]:0 --listen 127.0.0.1:0 --advertise a:1 \
                     --public-url https://x.org/ --join b:1 --join c:1 \
                     --expect 3 --secret-file s --zone z --outbound off --groups 1024 --log-format json";
    let Ok(Command::Start(start)) = parse(start) else { panic!() };
    assert_eq!((start.join.len(), start.groups, start.http.is_ipv6()), (2, Some(1024), true));
    assert_eq!((start.outbound, start.public_url.as_deref()), (Some(Reach::Off), Some("https://x.org")));
    let Ok(Command::Dev(dev)) = parse("commons dev --nodes 3 --data d --http 127.0.0.1:8080 --listen 127.0.0.1:7070")
    else {
        panic!()
    };
    assert_eq!((dev.nodes, dev.outbound), (3, Reach::Private));
    let Ok(Command::Call(call)) = parse("commons call --request-id k wallet Credit --amount -5 --visible {}") else {
        panic!()
    };
    assert_eq!(call.rest, ["--amount", "-5", "--visible", "{}"]);
    let Ok(Command::Secret(Secret::Ca(super::NodeDirectory { data, .. }))) = parse("commons secret ca --data d") else {
        panic!()
    };
    assert_eq!(data, PathBuf::from("d"));
    let Ok(Command::Parked(parked)) = parse("commons parked --service wallet --account a") else { panic!() };
    assert_eq!((parked.page.filter.service.as_str(), parked.page.limit, parked.verb.is_none()), ("wallet", 100, true));
    let Ok(Command::Parked(Parked { verb: Some(ParkedVerb::Retry(retried)), .. })) =
        parse("commons parked retry --all --service wallet")
    else {
        panic!()
    };
    assert_eq!((retried.all, retried.filter.service.as_str()), (true, "wallet"));
    let Ok(Command::Parked(Parked { verb: Some(ParkedVerb::List(page)), .. })) =
        parse("commons parked list --cursor wallet.3.local.17.user.5.7")
    else {
        panic!()
    };
    assert_eq!(page.cursor, "wallet.3.local.17.user.5.7");
    let with_ca = Cli::try_parse_from("commons status --ca cluster.pem".split(' ')).unwrap();
    assert_eq!(with_ca.target.ca, Some(PathBuf::from("cluster.pem")));
    for wrong in [
        "commons start --groups 0",
        "commons start --outbound on",
        "commons start --cors-origin example.com",
        "commons start --require-token",
        "commons start --public-url x.org",
        "commons start --public-url https://x.org/a",
        "commons recover --data d --yes",
        "commons drain three",
        "commons parked retry",
        "commons parked drop",
        "commons parked retry --all an-id",
        "commons parked --limit 0",
        "commons start --http nowhere",
        "commons nonsense",
        "commons call wallet",
    ] {
        assert_eq!(parse(wrong).err().unwrap().exit_code(), 2, "{wrong}");
    }
}
