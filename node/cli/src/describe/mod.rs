//! `commons services` and `commons describe` print the service catalogue. It comes from this binary, unless the command
//! line names a node. Installations are always described by a node.

use super::args::Describe;
use node_command::connect::{ConnectArgs, services_of_node};
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_command::table::wrapped;
use node_server::ingress::catalogue::did_you_mean;
use sdk::describe::{Described, DescribedEndpoint, describe as described};
use serde_json::{Value, json};
use service_package::Interface;
use std::collections::BTreeMap;

mod labels;
#[cfg(test)]
mod pasted;
mod schemas;
pub mod text;
mod workers;

pub async fn services(target: &ConnectArgs, format: Format) -> Result<(), Failure> {
    let all = catalogue(target).await?;
    let short = |e: &DescribedEndpoint| json!({"name": e.name, "summary": e.summary, "kind": e.kind, "key": e.key});
    let listed = all.iter().map(|service| {
        let endpoints: Vec<Value> = service.endpoints.iter().map(short).collect();
        json!({"name": service.name, "summary": service.summary, "category": service.category, "endpoints": endpoints})
    });
    output::show(format, &Value::Array(listed.collect()), |_| {
        let rows = all.iter().map(|service| vec![service.name.clone(), output::one_line(&service.summary)]);
        format!("{}\n\n`commons describe SERVICE` shows its endpoints.", wrapped(rows.collect()))
    })
}

pub async fn describe(target: &ConnectArgs, wanted: &Describe, format: Format) -> Result<(), Failure> {
    let mut all = if target.is_told() { services_of_node(target).await? } else { linked_for(&wanted.service) };
    let interfaces = if is_installation(&wanted.service) { interfaces(target).await? } else { BTreeMap::new() };
    all.extend(as_services(&interfaces));
    let Some(name) = &wanted.endpoint else {
        let service = service(&all, &wanted.service)?;
        if let Some(interface) = interfaces.get(&service.name).filter(|interface| interface.workers)
            && let Some(workers) = workers::fetch(target, &service.name).await?
        {
            let mut whole = json!(service);
            whole["workers"] = json!(workers);
            let text = format!("{}\n\n{}", text::service(service), workers::text(interface, &workers));
            return output::show(format, &whole, |_| text);
        }
        return output::show(format, service, text::service);
    };
    let (service, endpoint) = endpoint(&all, &wanted.service, name)?;
    output::show(format, &endpoint, |endpoint| text::endpoint(&service, endpoint))
}

/// Prints the requests and replies of an installation as one JSON Schema.
pub async fn json_schema(target: &ConnectArgs, name: &str) -> Result<(), Failure> {
    let document = schemas::document(service(&installations(target).await?, name)?);
    output::line(&wire::exact::print(format!("{document:#}")));
    Ok(())
}

/// Describes the service with this name in this binary. If there is none, it describes all services, so that the caller
/// can suggest the closest name.
pub fn linked_for(name: &str) -> Vec<Described> {
    let (all, name) = (node_command::linked::services(), unqualified(name));
    described(all.iter().find(|service| service.name().eq_ignore_ascii_case(name)).map_or(all, std::slice::from_ref))
}

async fn catalogue(target: &ConnectArgs) -> Result<Vec<Described>, Failure> {
    if !target.is_told() {
        return Ok(described(node_command::linked::services()));
    }
    let mut all = services_of_node(target).await?;
    match installations(target).await {
        Ok(installed) => all.extend(installed),
        Err(_) => output::remark("installed packages are left out, because the node cannot list them now"),
    }
    Ok(all)
}

/// Returns `db` for `meeting-rooms.db`, and any other name as it is.
pub fn unqualified(name: &str) -> &str {
    name.split_once('.').filter(|(outer, _)| wire::installation::is_name(outer)).map_or(name, |(_, inner)| inner)
}

/// Returns whether a name has the form of an installation's, and this binary has no such service.
pub fn is_installation(name: &str) -> bool {
    crate::project::adapters::TOOLS.is_installation(name)
}

/// Returns the installation that a scope names, if any.
pub fn installation_in(scope: &str) -> Option<&str> {
    scope.split(':').next().filter(|name| is_installation(name))
}

/// Fetches the installations, with the endpoints that the token may call.
pub async fn installations(target: &ConnectArgs) -> Result<Vec<Described>, Failure> {
    Ok(as_services(&interfaces(target).await?))
}

fn as_services(interfaces: &BTreeMap<String, Interface>) -> Vec<Described> {
    interfaces.iter().map(|(name, interface)| node_server::described::installation(name, interface)).collect()
}

async fn interfaces(target: &ConnectArgs) -> Result<BTreeMap<String, Interface>, Failure> {
    let reply = match target.connect().await?.call_json("package", "Describe", &json!({})).await {
        // The node has no service `package`, or the token is an end user's.
        Err(client::Error::Answered(error)) if matches!(error.code, 403 | 404) => {
            return Ok(BTreeMap::new());
        }
        reply => reply?,
    };
    let reply: service_package::DescribeResponse = serde_json::from_value(reply)
        .map_err(|why| Failure::Run(format!("the installations cannot be read: {why}")))?;
    Ok(reply.interfaces)
}

fn service<'a>(all: &'a [Described], name: &str) -> Result<&'a Described, Failure> {
    let name = unqualified(name);
    actors::unbuilt::check(name).map_err(|error| Failure::Run(error.detail))?;
    all.iter().find(|service| service.name.eq_ignore_ascii_case(name)).ok_or_else(|| {
        let near = did_you_mean(name, all.iter().map(|service| service.name.as_str()));
        if is_installation(name) {
            return Failure::Usage(format!(
                "there is no service {name:?} that this token may call{near} (`commons push` installs packages)"
            ));
        }
        Failure::Usage(format!("there is no service {name:?}{near} (`commons services` lists them)"))
    })
}

/// Finds an endpoint by its service's name and its own, ignoring case.
pub fn endpoint(all: &[Described], name: &str, endpoint: &str) -> Result<(String, DescribedEndpoint), Failure> {
    let service = service(all, name)?;
    let found = service.endpoints.iter().find(|known| known.name.eq_ignore_ascii_case(endpoint));
    let found = found.ok_or_else(|| {
        let near = did_you_mean(endpoint, service.endpoints.iter().map(|known| known.name.as_str()));
        let all: Vec<&str> = service.endpoints.iter().map(|known| known.name.as_str()).collect();
        let allowed = if is_installation(name) { " that this token may call" } else { "" };
        Failure::Usage(format!(
            "{} has no endpoint {endpoint:?}{allowed}{near} (endpoints: {})",
            service.name,
            all.join(" ")
        ))
    })?;
    let installation = name.strip_suffix(unqualified(name)).unwrap_or_default();
    Ok((format!("{installation}{}", service.name), found.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;

    #[test]
    fn a_name_is_found_or_the_closest_one_is_suggested() {
        let all = described(&testing::services());
        assert_eq!(endpoint(&all, "DEMO", "credit").unwrap().1.name, "Credit");
        let line = |service: &str, name: &str| match endpoint(&all, service, name) {
            Err(Failure::Usage(line)) => line,
            other => panic!("{other:?}"),
        };
        assert_eq!(
            line("dmo", "x"),
            r#"there is no service "dmo"; did you mean "demo"? (`commons services` lists them)"#
        );
        assert_eq!(line("zzzzzzz", "x"), r#"there is no service "zzzzzzz" (`commons services` lists them)"#);
        let line = line("demo", "Credt");
        let want = r#"demo has no endpoint "Credt"; did you mean "Credit"? (endpoints: Credit Balance Watch"#;
        assert!(line.starts_with(want), "{line}");
    }
}
