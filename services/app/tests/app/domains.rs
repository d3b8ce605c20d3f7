//! Tests of custom domains, with a fake DNS resolver. `tests/peers/test_acme.py` tests real nodes.

use super::*;
use guest::site::NodeHosts;
use hickory_proto::op::Message;
use hickory_proto::rr::rdata::TXT;
use hickory_proto::rr::{RData, Record};
use sdk::Result;
use service_support_network::scripted::{Action, Reaction, Scripted};

/// Replaces all TXT records. Each is a domain and a value.
pub fn publish(sandbox: &Sandbox, records: &'static [(&str, &str)]) {
    Scripted::provide(sandbox, move |_, action| {
        let Action::Datagram(query) = action else { return Reaction::Silence };
        let mut reply = Message::from_vec(query).unwrap().into_response();
        let name = reply.queries[0].name.clone();
        for (_, value) in records.iter().filter(|(domain, _)| name.to_ascii() == format!("_commons.{domain}.")) {
            reply.add_answer(Record::from_rdata(
                name.clone(),
                60,
                RData::TXT(TXT::try_from(value.to_string()).unwrap()),
            ));
        }
        Reaction::Sends(reply.to_vec().unwrap())
    });
}

fn create(sandbox: &Sandbox, name: &str) {
    sandbox.call(RunRequest::default().name(name.into()).source("code".into())).unwrap();
}

fn add(sandbox: &Sandbox, name: &str, domain: &str) -> Result<String> {
    sandbox.call(AddDomainRequest::default().name(name.into()).domain(domain.into())).map(|added| added.domain)
}

fn domains(sandbox: &Sandbox) -> Vec<String> {
    sandbox.call(StatusRequest::default().name(NAME.into())).unwrap().service.custom_domains
}

#[test]
fn a_domain_needs_a_txt_record_for_the_account_and_can_change_owner_when_the_record_changes() {
    let (ours, domain) = (sandbox(), "xn--bcher-kva.test");
    let theirs = ours.account("other");
    [&ours, &theirs].into_iter().for_each(|account| create(account, NAME));
    publish(&ours, &[("xn--bcher-kva.test", "\"Account=local\""), ("xn--bcher-kva.test", "account=others")]);
    assert_eq!(add(&ours, NAME, " BÜCHER.test. ").unwrap(), domain);
    let refused = add(&theirs, NAME, domain).unwrap_err();
    assert!(refused.is(&DOMAIN_NOT_VERIFIED) && refused.detail.contains("account=other."), "{refused}");
    theirs.call(RemoveDomainRequest::default().name(NAME.into()).domain(domain.into())).unwrap();
    publish(&ours, &[("xn--bcher-kva.test", "account=local"), ("xn--bcher-kva.test", "account=other")]);
    assert!(add(&theirs, NAME, domain).unwrap_err().is(&DOMAIN_TAKEN));
    assert_eq!((domains(&ours), domains(&theirs)), (vec![domain.into()], vec![]));

    publish(&ours, &[("xn--bcher-kva.test", "account=other")]);
    add(&theirs, NAME, domain).unwrap();
    assert!(domains(&ours).is_empty());
    ours.call(DeleteRequest::default().name(NAME.into())).unwrap();
    assert_eq!(domains(&theirs), [domain]);
}

#[test]
fn the_clusters_own_hosts_and_malformed_names_are_refused() {
    let sandbox = sandbox();
    create(&sandbox, NAME);
    let routes = vec!["files.example.com".into()];
    sandbox.provide(Arc::new(NodeHosts { routes, certificate: Box::new(|_| None) }));
    let settings = [("app.domain", "Apps.test"), ("tls.domains", "a.test, API.test")];
    sandbox.cx().settings().replace(settings.map(|(key, value)| (key.into(), value.into())).into());
    let own = ["api.test", "apps.test", "a.b.apps.test", "files.example.com"];
    for domain in own.into_iter().chain(["*.b.test", "https://b.test", "b.test:80", "10.0.0.1", "localhost", "-a.test"])
    {
        assert!(add(&sandbox, NAME, domain).unwrap_err().is(&BAD_DOMAIN), "{domain}");
    }
    publish(&sandbox, &[("myapps.test", "account=local")]);
    assert!(add(&sandbox, "absent", "myapps.test").unwrap_err().is(&NOT_FOUND));
    add(&sandbox, NAME, "myapps.test").unwrap();
    assert_eq!(sandbox.call(DomainsRequest::default()).unwrap().domains[0].certificate, "pending");
}

#[test]
fn domains_count_towards_a_limit_and_are_deleted_only_with_their_own_app() {
    let sandbox = sandbox();
    sandbox.configure("app.domains_per_account", "1");
    publish(&sandbox, &[("a.test", "account=local"), ("b.test", "account=local")]);
    [NAME, "shop"].into_iter().for_each(|name| create(&sandbox, name));
    (0..2).for_each(|_| assert!(add(&sandbox, NAME, "a.test").is_ok()));
    assert!(add(&sandbox, "shop", "a.test").unwrap_err().is(&DOMAIN_TAKEN));
    assert!(add(&sandbox, "shop", "b.test").unwrap_err().is(&TOO_MANY_DOMAINS));
    sandbox.call(DeleteRequest::default().name("shop".into())).unwrap();
    assert_eq!(domains(&sandbox), ["a.test"]);

    sandbox.hold_messages();
    sandbox.call(DeleteRequest::default().name(NAME.into())).unwrap();
    sandbox.advance(Duration::from_secs(1));
    create(&sandbox, NAME);
    add(&sandbox, NAME, "a.test").unwrap();
    sandbox.release_messages().unwrap();
    assert_eq!(domains(&sandbox), ["a.test"]);

    sandbox.call(DeleteRequest::default().name(NAME.into())).unwrap();
    sandbox.advance(Duration::from_secs(2 * 86_400));
    sandbox.sweep().unwrap();
    assert_eq!(sandbox.row_count(), 0);
}
