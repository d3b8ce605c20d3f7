//! Tests of the three sources of a node's configuration.

use super::*;
use crate::args::Start;
use crate::command::{self, Cli};
use clap::FromArgMatches;

/// Parses `commons start FLAGS`. The file, if there is one, is named by its variable.
fn parse(flags: &str, variables: &[(&str, &str)], file: &str) -> Result<(Start, Option<String>), String> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("node.toml");
    let mut variables: Variables = variables.iter().map(|(name, value)| (name.into(), value.into())).collect();
    if !file.is_empty() {
        std::fs::write(&path, file).unwrap();
        variables.insert(FILE_VARIABLE.into(), path.into());
    }
    let words = format!("commons start {flags}").split_whitespace().map(OsString::from).collect();
    let (command, words) = complete(crate::help::command(), words, &variables)?;
    let matches = command.try_get_matches_from(words).map_err(|error| error.to_string())?;
    let Cli { command: command::Command::Start(start), target, .. } = Cli::from_arg_matches(&matches).unwrap() else {
        panic!("expected the `start` command")
    };
    let warning = check(&start, &target)?;
    Ok((*start, warning))
}

fn start(flags: &str, variables: &[(&str, &str)], file: &str) -> Start {
    parse(flags, variables, file).unwrap().0
}

#[test]
fn a_flag_wins_over_a_variable_which_wins_over_the_file() {
    let file = "zone = 'file'\nweight = 7\njoin = ['a:1', 'b:1']\ngroups = 4";
    let variables = [("COMMONS_ZONE", "variable"), ("COMMONS_WEIGHT", "5"), ("COMMONS_GROUPS", "")];
    let node = start("--zone flag", &variables, file);
    assert_eq!((node.zone.as_deref(), node.weight, node.groups, node.replication), (Some("flag"), 5, Some(4), None));
    assert_eq!(node.join, ["a:1", "b:1"]);
    assert_eq!(start("", &[("COMMONS_JOIN", "c:1, d:1\r")], file).join, ["c:1", "d:1"]);
    assert_eq!(start("--join e:1,f:1 --join g:1", &[("COMMONS_JOIN", "c:1")], file).join, ["e:1", "f:1", "g:1"]);
}

#[test]
fn flags_that_need_each_other_may_come_from_different_sources() {
    let node = start("--tls-cert c.pem --weight 2", &[], "tls-key = 'k.pem'\nweight = 3");
    assert_eq!((node.tls_key, node.weight), (Some("k.pem".into()), 2));
}

#[test]
fn every_documented_flag_has_an_environment_variable_and_a_config_file_key() {
    crate::testing::link_services();
    let command = crate::help::command();
    let flags = command.find_subcommand(START).unwrap().get_arguments();
    for flag in flags.filter(|flag| !flag.is_hide_set() && name(flag) != FILE_FLAG) {
        let (variable, key) = (variable_name(flag), name(flag));
        let taken = ["NODE", "TOKEN", "TOKEN_FILE", "CA", "CONFIG", "FLAGS", "FORMATS", "BIN", "COMPLETE"];
        assert!(!taken.contains(&variable.trim_start_matches("COMMONS_")), "{variable} is already in use");
        let sources = [
            (variable.clone(), Variables::from([(variable.into(), "?".into())]), None),
            (key.to_string(), Variables::new(), Some(format!("{key} = '?'"))),
        ];
        for (source, mut variables, text) in sources {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&file, text.unwrap_or_default()).unwrap();
            variables.insert(FILE_VARIABLE.into(), file.path().into());
            // The value either reaches the flag or is refused by the flag's parser.
            match complete(command.clone(), vec!["commons".into(), START.into()], &variables) {
                Ok((_, words)) => assert_eq!(words[2..], [OsString::from(format!("--{key}=?"))]),
                Err(why) => assert!(why.contains(&format!("{source}: ")), "{why}"),
            }
        }
    }
}

#[test]
fn a_config_file_may_have_a_byte_order_mark_crlf_and_stray_whitespace() {
    let node =
        start("", &[], "\u{feff}# A node\r\nSecret_File = '/etc/secret '  \r\nweight = \"2\"\r\nzone = '--dev'\r\n");
    assert_eq!((node.secret_file, node.weight), (Some("/etc/secret".into()), 2));
    assert_eq!((node.zone.as_deref(), node.dev), (Some("--dev"), false));
}

#[test]
fn an_error_says_which_variable_or_file_has_the_invalid_setting() {
    for (file, error) in [
        ("jion = 'a:1'", "unknown key \"jion\"; did you mean join?"),
        ("secret = 'x'", "did you mean secret-file?"),
        ("dev = true", "unknown key \"dev\""),
        ("config = 'other.toml'", "unknown key \"config\""),
        ("email.smtp_url = 'x'", "`commons config set`"),
        ("zone = ['a', 'b']", "node.toml: zone: takes one value"),
        ("weight = 1.5", "weight: expected a string or a whole number"),
        ("weight = 0", "node.toml: weight: 0 is not in 1..=1000"),
        ("data = ''", "data: is empty"),
        ("log-format = 'xml'", "log-format: must be one of text, json"),
        ("tls-key = 'a'\ntls_key = 'b'", "tls-key is set twice"),
        ("zone = 'a'\nhttp = cms_secret", "node.toml: line 2: "),
    ] {
        let why = parse("", &[], file).err().unwrap();
        assert!(why.contains(error) && !why.contains("cms_secret"), "{file}: {why}");
    }
    let why = parse("", &[("COMMONS_BALLAST", "much")], "").err().unwrap();
    assert_eq!(why, "COMMONS_BALLAST: a size looks like 256MiB");
    assert!(parse("--config /no/such.toml", &[], "").err().unwrap().starts_with("/no/such.toml: cannot read"));
    assert!(parse("--help", &[], "wrong = 1").err().unwrap().contains("Usage:"));
}

#[test]
fn hidden_flags_and_development_nodes_ignore_the_environment() {
    assert!(!start("", &[("COMMONS_DEV", "true")], "").dev);
    let node = start("--dev", &[("COMMONS_JOIN", "a:1"), ("COMMONS_SLOW_CALL_MS", "5")], "zone = 'a'");
    assert_eq!((node.join.len(), node.zone, node.observe.slow_call_ms), (0, None, 5));
}

#[test]
fn a_new_node_refuses_flags_with_which_it_would_never_join_the_cluster() {
    let data = tempfile::tempdir().unwrap();
    let run =
        |flags: &str| parse(&format!("--data {} {flags}", data.path().display()), &[], "").map(|(_, warning)| warning);
    assert!(run("--token-file t").unwrap_err().contains("pass --join ADDR and --secret-file FILE"));
    assert!(run("--join 10.0.0.1").unwrap_err().contains("a host and a port"));
    assert!(run("--join http://a:1").is_err());
    assert!(run("--node a:1 --join a:1").unwrap().unwrap().starts_with("--node is for"));
    assert_eq!(run(&format!("--token-file {}/token", data.path().display())), Ok(None));
    std::fs::write(data.path().join("identity"), "").unwrap();
    assert!(run("--token-file t").unwrap().is_some());
    assert_eq!(run("--join 10.0.0.1"), Ok(None));
}
