//! Tells the user what a scope or a grant exposes.

use node_command::linked;
use node_server::accounts::risk::Risk;
use node_server::accounts::{api, scopes_allow};
use sdk::Service;
use std::collections::BTreeSet;

const REPORTED: [Risk; 3] = [Risk::Credentials, Risk::Money, Risk::Definitions];
/// A longer list of endpoints is shown as their services, if they have several.
const ENDPOINTS_SHOWN: usize = 6;

/// Returns one warning for each risk of the endpoints that `scopes` allow. `holder` is the subject of the sentences.
pub fn warnings(holder: &str, scopes: &[String]) -> Vec<String> {
    let of_accounts = api::endpoints();
    let all = linked::services().iter().flat_map(Service::endpoints).chain(&of_accounts);
    let allowed: Vec<_> = all.filter(|endpoint| !endpoint.internal && scopes_allow(scopes, endpoint).is_ok()).collect();
    let warning = |risk: Risk| {
        let risky = allowed.iter().filter(|endpoint| risk.applies_to(endpoint));
        let mut names: BTreeSet<_> = risky.clone().map(|it| format!("{}.{}", it.service, it.name)).collect();
        let services: BTreeSet<_> = risky.map(|endpoint| endpoint.service.to_string()).collect();
        if names.len() > ENDPOINTS_SHOWN && services.len() > 1 {
            names = services;
        }
        let names = Vec::from_iter(names).join(", ");
        (!names.is_empty()).then(|| format!("warning: {holder} can {} through {names}", risk.phrase()))
    };
    REPORTED.into_iter().filter_map(warning).collect()
}
