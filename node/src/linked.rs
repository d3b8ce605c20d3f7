//! The services linked into this program: the catalogue, and those of whoever built it.

use sdk::Service;
use services::email::{Fallback, with_fallback};
use services::sms::without_outbox;
use services::user::MailProvider;
use std::sync::OnceLock;

/// As much a fact of the program as its version, so the same for every node and command of a process.
static OWN: OnceLock<Vec<Service>> = OnceLock::new();

/// Before anything asks for [`services`].
pub fn add(own: Vec<Service>) -> Result<(), String> {
    let mut names: Vec<_> =
        services::all().iter().map(Service::name).chain([actors::system::SERVICE, crate::accounts::SERVICE]).collect();
    for name in own.iter().map(Service::name) {
        if names.contains(&name) {
            return Err(format!("this program has two services named {name:?}: they would share their rows"));
        }
        names.push(name);
    }
    OWN.set(own).map_err(|_| "this program's services were added twice".into())
}

/// All of them.
pub fn services() -> Vec<Service> {
    services::all().into_iter().chain(OWN.get().into_iter().flatten().cloned()).collect()
}

/// Returns all services, with `provider` for mail until the cluster's settings name another. Text messages go to an
/// outbox only if mail does.
pub fn services_with_mail(provider: MailProvider) -> Vec<Service> {
    let (all, fallback) = match provider.clone() {
        MailProvider::Outbox => (services(), Fallback::Outbox),
        MailProvider::None => (without_outbox(services()), Fallback::None),
        MailProvider::SendGrid { url, key, from } => {
            (without_outbox(services()), Fallback::SendGrid { url, key, from })
        }
    };
    services::user::with_mail(with_fallback(all, fallback), provider)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_name_of_the_catalogue_is_refused() {
        assert!(super::add(vec![sdk::Service::new("wallet", "Mine")]).unwrap_err().contains("two services"));
    }
}
