//! Tests URL parsing, the checks on outbound requests and the sandbox's simulated servers.

use crate::fetch::{BAD_FETCH, FORBIDDEN_ADDRESS, Fetch, Fetched, Host, Method, OUTBOUND_OFF, Url};
use crate::{Cx, Result, Sandbox, Service};
use proptest::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

wire::endpoints! { demo:
    Handler Look(LookRequest) -> Seen;
}

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct LookRequest {
    url: String,
}
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
struct Seen {
    status: u16,
    text: String,
}

async fn look(cx: Cx, req: LookRequest) -> Result<Seen> {
    let fetched = cx.fetch(Fetch::get(req.url).header("X-A", "1")).await?;
    Ok(Seen { status: fetched.status, text: String::from_utf8_lossy(&fetched.body).into_owned() })
}

#[test]
fn a_sandbox_answers_fetches_with_the_test_function_and_records_them() {
    let sandbox = Sandbox::new(Service::new("demo", "Looks at pages").handler(look));
    let ask = |url: &str| sandbox.call(LookRequest { url: url.into() });
    assert!(ask("http://a.test/").unwrap_err().is(&OUTBOUND_OFF));
    sandbox.answer_fetches(|fetch| match fetch.url.as_str() {
        "http://a.test/" => Ok(Fetched { status: 404, body: b"none".into(), ..Fetched::default() }),
        _ => Err(FORBIDDEN_ADDRESS.refuse("forbidden address")),
    });
    assert_eq!(ask("http://a.test/").unwrap(), Seen { status: 404, text: "none".into() });
    let refused = ask("http://b.test/").unwrap_err();
    assert!(refused.is(&FORBIDDEN_ADDRESS) && refused.id == "demo.look", "{refused}");
    // A request that a node would reject never reaches the simulated server.
    assert!(ask("ftp://b.test/").unwrap_err().is(&BAD_FETCH));
    let asked: Vec<Fetch> = sandbox.fetches();
    let expected = ["http://a.test/", "http://a.test/", "http://b.test/"].map(|url| Fetch::get(url).header("X-A", "1"));
    assert_eq!(asked, expected);
}

#[test]
fn valid_urls_are_parsed() {
    for (text, shown, port) in [
        ("http://a.test", "http://a.test/", 80),
        ("HTTPS://A.Test:443?q=/#f", "https://a.test/?q=/", 443),
        ("http://a.test:8080/x/../y", "http://a.test:8080/x/../y", 8080),
        ("http://192.0.2.1:/", "http://192.0.2.1/", 80),
        ("https://[2001:DB8::1]:8443/", "https://[2001:db8::1]:8443/", 8443),
        ("http://xn--bcher-kva.test./%20", "http://xn--bcher-kva.test./%20", 80),
    ] {
        let url = Url::parse(text).unwrap_or_else(|why| panic!("{text}: {why}"));
        assert_eq!((url.to_string(), url.port), (shown.to_string(), port));
    }
    let host = |text: &str| Url::parse(text).expect(text).host;
    assert_eq!(host("http://10.0.0.1/"), Host::Address([10, 0, 0, 1].into()));
    assert_eq!(host("http://10.0.0.1.test/"), Host::Name("10.0.0.1.test".into()));
}

#[test]
fn invalid_urls_are_rejected_with_a_reason() {
    let long = format!("http://a.test/{}", "x".repeat(2048));
    for (text, why) in [
        ("", "must begin with http:// or https://"),
        ("a.test/x", "must begin with http:// or https://"),
        ("file:///etc/passwd", "must begin with http:// or https://"),
        ("javascript://a.test/", "must begin with http:// or https://"),
        (" http://a.test/", "' ' must be percent-encoded (a host name must use punycode)"),
        ("http://a.test/\r\nX: y", "'\\r' must be percent-encoded (a host name must use punycode)"),
        ("http://a.test\\@b.test/", "'\\\\' must be percent-encoded (a host name must use punycode)"),
        ("http://bücher.test/", "'ü' must be percent-encoded (a host name must use punycode)"),
        ("http://user:pass@a.test/", "must not contain credentials"),
        ("http://@a.test/", "must not contain credentials"),
        ("http:///x", "\"\" is not a valid host; write an IPv4 address as in 192.0.2.1"),
        ("http://127.1/", "\"127.1\" is not a valid host; write an IPv4 address as in 192.0.2.1"),
        ("http://2130706433/", "\"2130706433\" is not a valid host; write an IPv4 address as in 192.0.2.1"),
        ("http://0x7f000001/", "\"0x7f000001\" is not a valid host; write an IPv4 address as in 192.0.2.1"),
        ("http://0177.0.0.01/", "\"0177.0.0.01\" is not a valid host; write an IPv4 address as in 192.0.2.1"),
        ("http://127.0.0.1./", "\"127.0.0.1.\" is not a valid host; write an IPv4 address as in 192.0.2.1"),
        ("http://a..test/", "\"a..test\" is not a valid host"),
        ("http://a%2etest/", "\"a%2etest\" is not a valid host"),
        ("http://[::1/", "the host's ] is missing"),
        ("http://[fe80::1%25eth0]/", "[fe80::1%25eth0] is not an IPv6 address"),
        ("http://[::1]x/", "\"x\" after the host is not a port"),
        ("http://a.test:0/", "port 0 is not within 1-65535"),
        ("http://a.test:65536/", "port 65536 is not within 1-65535"),
        ("http://a.test:+80/", "\"+80\" is not a port"),
        ("http://a.test:80:90/", "\"80:90\" is not a port"),
        (&long, "has more than 2048 bytes"),
    ] {
        assert_eq!(Url::parse(text).expect_err(text), why, "{text}");
    }
}

#[test]
fn relative_references_are_resolved_against_the_base_url() {
    let base = Url::parse("https://a.test:8443/b/c;d?q#f").unwrap();
    for (reference, expected) in [
        ("g", "https://a.test:8443/b/g"),
        ("./g/", "https://a.test:8443/b/g/"),
        ("../g?y/../x", "https://a.test:8443/g?y/../x"),
        ("../../../g", "https://a.test:8443/g"),
        ("..", "https://a.test:8443/"),
        ("/", "https://a.test:8443/"),
        ("?y", "https://a.test:8443/b/c;d?y"),
        ("#s", "https://a.test:8443/b/c;d?q"),
        ("", "https://a.test:8443/b/c;d?q"),
        ("//g.test/x", "https://g.test/x"),
        ("http://g.test", "http://g.test/"),
        ("/go?to=http://x", "https://a.test:8443/go?to=http://x"),
        (" /ü b ", "https://a.test:8443/%C3%BC%20b"),
    ] {
        assert_eq!(base.join(reference).map(|url| url.to_string()), Ok(expected.into()), "{reference}");
    }
    for wrong in ["data:text/plain,x", "http:/g.test", "/a\r\nb", "//u@g.test/", "\\\\g.test\\x"] {
        assert!(base.join(wrong).is_err(), "{wrong:?}");
    }
}

#[test]
fn a_redirect_from_https_to_http_is_rejected() {
    let fetch = Fetch { method: Method::Head, ..Fetch::get("https://a.test/") };
    let from = fetch.check().unwrap();
    assert!(fetch.redirected(&from, 302, "http://a.test/").is_err());
    let (next, to) = fetch.redirected(&from, 303, "https://b.test/").unwrap().unwrap();
    assert_eq!((next.method, to.to_string()), (Method::Head, "https://b.test/".into()));
    assert_eq!(fetch.redirected(&from, 304, "https://b.test/"), Ok(None));
    let from = Url::parse("http://a.test/").unwrap();
    assert!(fetch.redirected(&from, 302, "https://a.test/").unwrap().is_some());
}

proptest! {
    #[test]
    fn a_parsed_url_survives_formatting_and_parsing_again(text in "(https?://)?[a-z0-9.\\-:@\\[\\]%]{0,12}[/?#a-z0-9.%&=\\\\:]{0,16}", more in "[ -~]{0,12}") {
        if let Ok(url) = Url::parse(&text) {
            prop_assert_eq!(Url::parse(&url.to_string()), Ok(url.clone()));
            if let Ok(joined) = url.join(&more) {
                prop_assert_eq!(Url::parse(&joined.to_string()), Ok(joined));
            }
        }
    }
}
