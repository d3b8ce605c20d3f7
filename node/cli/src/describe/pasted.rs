//! These tests pass every documented example through a real shell, and check that the resulting arguments give the
//! example's request.

use crate::command::{Cli, Command};
use crate::{fields, testing};
use clap::Parser;
use sdk::describe::{DescribedExample, describe};
use sdk::{Endpoint, Service};
use serde_json::Value;
use wire::coerce::{Coercer, Origin};

/// Returns the arguments into which a real shell splits `line`.
fn words(line: &str) -> Vec<String> {
    let script = format!("show() {{ printf '%s\\0' \"$@\"; }}\nshow {line}");
    let ran = std::process::Command::new("sh").args(["-c", &script]).output().expect("sh should start");
    assert!(ran.status.success(), "{line}: {}", String::from_utf8_lossy(&ran.stderr));
    let text = String::from_utf8(ran.stdout).expect("the shell's output should be UTF-8");
    text.split_terminator('\0').map(str::to_string).collect()
}

/// Converts a JSON request to the bytes that the service would receive.
fn read(endpoint: &Endpoint, request: Value) -> Vec<u8> {
    let strict = Coercer::of(&(endpoint.request)()).coerce(request, Origin::Json).expect("matches the schema");
    (endpoint.request_from_json)(strict).expect("the example should be a valid request")
}

fn check_command(endpoint: &Endpoint, example: &DescribedExample) {
    let Ok(Cli { command: Command::Call(call), .. }) = Cli::try_parse_from(fields::shielded(words(&example.cli)))
    else {
        panic!("{} is not a call", example.cli);
    };
    assert_eq!((call.service.as_str(), call.endpoint.as_str()), (endpoint.service, endpoint.name));
    let given =
        fields::parse(&(endpoint.request)(), fields::Author::BuiltIn, &call.rest, || panic!("no example reads stdin"))
            .expect(&example.cli);
    assert!(given.options.is_empty(), "{}: {:?}", example.cli, given.options);
    assert_eq!(read(endpoint, given.request), read(endpoint, example.request.clone()), "{}", example.cli);
}

fn check_curl(endpoint: &Endpoint, example: &DescribedExample) {
    let words = words(&example.curl);
    let url = format!("localhost:8080/v1/{}/{}", endpoint.service, endpoint.name);
    assert_eq!(words[..5], ["curl", &url, "-H", "Content-Type: application/json", "-d"]);
    let body = serde_json::from_str(&words[5]).expect(&example.curl);
    assert_eq!((read(endpoint, body), words.len()), (read(endpoint, example.request.clone()), 6), "{}", example.curl);
}

fn check(services: &[Service]) -> usize {
    let mut count = 0;
    for described in describe(services) {
        let service = services.iter().find(|service| service.name() == described.name).expect("the service exists");
        for operation in &described.endpoints {
            let endpoint = service.public_endpoint(&operation.name).expect("the endpoint exists");
            for example in &operation.examples {
                check_command(endpoint, example);
                check_curl(endpoint, example);
                count += 1;
            }
        }
    }
    count
}

#[test]
fn catalogue_examples_produce_the_documented_request_when_pasted_into_a_shell() {
    crate::testing::link_services();
    assert!(check(&services::all()) >= 16);
}

#[test]
fn examples_with_shell_metacharacters_survive_being_pasted_into_a_shell() {
    for odd in [
        "it's $HOME `id` \\ \"q\"",
        "two\nlines\t",
        "--help",
        "-",
        "*",
        "ünï ☃",
        "{\"a\":1}",
        "[x",
        "!!",
        "~/x",
        "@f",
        "5",
    ] {
        let request = testing::CreditRequest {
            id: odd.into(),
            session_id: odd.into(),
            amount: -5,
            visible: true,
            tags: vec![odd.into(), "a,b".into(), String::new()],
            part: Some(testing::Part { n: u64::MAX }),
            ..Default::default()
        };
        let demo = testing::services().remove(0).example("odd", request, testing::CreditResponse::default());
        assert_eq!(check(&[demo]), 1, "{odd}");
    }
}
