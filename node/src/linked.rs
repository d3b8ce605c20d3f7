//! The services linked into this program: the built-in catalogue, and any that the program's author has added.

use sdk::Service;
use services::email::{Fallback, with_fallback};
use services::sms::without_outbox;
use services::user::MailProvider;
use std::sync::OnceLock;

/// The program's own services. They are fixed for a program, like its version, so all nodes and commands of a process
/// share them.
static OWN: OnceLock<Vec<Service>> = OnceLock::new();

/// The built-in services that no program can have had before they were built in.
const FIRST_SERVICES: &str = "analytics avatar cache chat comments contact cron db emoji event file helloworld \
    holidays id image joke lists location mq notes otp password qr search secret sentiment \
    space spam stream time url user wallet wordle";

/// Adds a program's own services. Call it before the first call to [`services`].
///
/// If one of them has the name of a built-in service that was added after release 0.1.0, it replaces that built-in
/// service. The program may predate the built-in service, and must keep working with its existing rows.
pub fn add(own: Vec<Service>) -> Result<(), String> {
    let reserved = [actors::system::SERVICE, crate::accounts::SERVICE];
    let mut names: Vec<_> = FIRST_SERVICES.split(' ').chain(reserved).collect();
    for name in own.iter().map(Service::name) {
        if names.contains(&name) {
            return Err(format!("this program has two services named {name:?}: they would share their rows"));
        }
        names.push(name);
    }
    // The server compiles field limits on first use. Compile them now, so that an invalid pattern in a program's own
    // service fails at startup.
    for endpoint in own.iter().flat_map(Service::endpoints) {
        endpoint.limits();
    }
    OWN.set(own).map_err(|_| "this program's services were added twice".into())
}

/// Returns all services.
pub fn services() -> Vec<Service> {
    join(services::all(), own())
}

fn own() -> &'static [Service] {
    OWN.get().map_or(&[], Vec::as_slice)
}

/// The migration applies only to the built-in services, because it knows only their rows.
fn join(mut catalogue: Vec<Service>, own: &[Service]) -> Vec<Service> {
    catalogue.retain(|service| own.iter().all(|own| own.name() != service.name()));
    let built_in = catalogue.into_iter().map(|service| service.migrated_by(&migrations::TO_FORMAT_8));
    built_in.chain(own.iter().cloned()).collect()
}

/// Returns all services, with `provider` as the mail provider until the cluster's settings name another. SMS messages
/// go to the outbox only if `provider` is [`MailProvider::Outbox`].
pub fn services_with_mail(provider: MailProvider) -> Vec<Service> {
    let (all, fallback) = match provider.clone() {
        MailProvider::Outbox => (services::all(), Fallback::Outbox),
        MailProvider::None => (without_outbox(services::all()), Fallback::None),
        MailProvider::SendGrid { url, key, from } => {
            (without_outbox(services::all()), Fallback::SendGrid { url, key, from })
        }
    };
    join(services::user::with_mail(with_fallback(all, fallback), provider), own())
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_service_with_the_name_of_a_built_in_one_is_rejected() {
        assert!(super::add(vec![sdk::Service::new("wallet", "Mine")]).unwrap_err().contains("two services"));
    }

    #[test]
    fn a_programs_own_service_replaces_a_newer_built_in_service_of_the_same_name() {
        let first = super::FIRST_SERVICES.split(' ');
        assert_eq!(first.filter(|name| services::all().iter().any(|service| service.name() == *name)).count(), 34);
        let all = super::join(services::all(), &[sdk::Service::new("email", "Mine")]);
        assert_eq!(
            all.iter().filter(|one| one.name() == "email").map(|one| one.summary()).collect::<Vec<_>>(),
            ["Mine"]
        );
        assert!(all.iter().all(|service| service.migration().is_some() == (service.name() != "email")));
    }
}
