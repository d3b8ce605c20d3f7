//! The part of `commons types` that describes the project's own endpoints and those of its installations.

use super::Result;
use super::adapters::TOOLS;
use super::typescript::{comment, inlined, pascal_case, type_of};
use node_command::failure::Failure;
use node_push::commands::simulated::UNDER_TEST;
use node_push::document::Object;
use node_push::model::file::File;
use node_push::model::json_schema::strings;
use node_push::model::package::Package;
use node_push::model::trigger::Trigger;
use node_server::described;
use serde_json::{Value, json};
use service_package::{Declaration, Grant};
use std::collections::BTreeMap;
use wire::JsonObject;

const SUFFIXES: [&str; 3] = ["Request", "Response", "Reason"];

struct Endpoint {
    /// The start of its types' names, such as `MeetingRoomsBook`.
    prefix: String,
    name: String,
    declared: Declaration,
    has_workers: bool,
}

#[derive(Default)]
pub struct EndpointTypes {
    installations: BTreeMap<String, Vec<Endpoint>>,
    /// The name of the project's own endpoints, if it has any.
    own: Option<String>,
    /// What the project needs of its host, if it is a package.
    needs: Option<Vec<String>>,
    /// The members of `Handlers` for the declared triggers.
    triggers: String,
}

impl EndpointTypes {
    /// Reads the interfaces. `taken` holds the names of the project's other types.
    pub fn of(file: &File, mut taken: Vec<String>) -> Result<EndpointTypes> {
        let own = if file.is_package() {
            Some((UNDER_TEST.to_string(), Package::read(&TOOLS, &file.folder)?))
        } else {
            let api = Package::of_project(file).map_err(|mistakes| Failure::Usage(mistakes[0].to_string()))?;
            api.map(|api| (file.root.api.name.cloned(), api))
        };
        let mut all = EndpointTypes { own: own.as_ref().map(|(name, _)| name.clone()), ..EndpointTypes::default() };
        for (installation, package) in Package::installed(&TOOLS, file)?.into_iter().chain(own) {
            let start =
                if all.own.as_ref() == Some(&installation) { String::new() } else { pascal_case(&installation) };
            let endpoints = all.installations.entry(installation).or_default();
            let has_workers = *package.file.root.service.workers;
            for (name, declared) in &package.endpoints {
                let bad = |why: &str| Failure::Usage(package.file.mistake(&["endpoints".into(), name.clone()], why));
                if *name != pascal_case(name) || !name.starts_with(|first: char| first.is_ascii_uppercase()) {
                    return Err(bad("an endpoint's name starts with a capital, and has only letters and digits"));
                }
                let declared: Declaration = serde_json::to_value(declared)
                    .and_then(serde_json::from_value)
                    .map_err(|why| bad(&why.to_string()))?;
                let mut prefix = format!("{start}{name}");
                while SUFFIXES.iter().any(|suffix| taken.contains(&format!("{prefix}{suffix}"))) {
                    prefix.push('_');
                }
                taken.extend(SUFFIXES.map(|suffix| format!("{prefix}{suffix}")));
                endpoints.push(Endpoint { prefix, name: name.clone(), declared, has_workers });
            }
            all.needs = file.is_package().then(|| package.needs().to_vec());
        }
        Ok(all)
    }

    /// Adds a trigger whose table's records have the type `record`.
    pub fn add_trigger(&mut self, name: &str, trigger: &Trigger, record: &str) {
        let (about, ops) = (comment(&trigger.summary), type_of(&json!({ "enum": trigger.ops() })));
        self.triggers += &format!("  {about}{name}: import(\"commons-client\").TriggerHandler<{record}, {ops}>;\n");
    }

    pub fn add_scheduled(&mut self, name: &str, trigger: &Trigger) {
        self.triggers +=
            &format!("  {}{name}: import(\"commons-client\").ScheduleHandler;\n", comment(&trigger.summary));
    }

    pub fn has_handlers(&self) -> bool {
        self.own.is_some()
    }

    /// Returns the schemas of the requests and replies by the names of their types, for the document's `$defs`.
    pub fn json_schemas(&self) -> Object {
        let mut all = Object::new();
        for Endpoint { prefix, declared, .. } in self.installations.values().flatten() {
            for (suffix, schema) in [("Request", &declared.request), ("Response", &declared.response)] {
                let name = format!("{prefix}{suffix}");
                let mut schema = described::embedded(&described::object(schema), &format!("#/$defs/{name}"));
                schema["title"] = name.clone().into();
                all.insert(name, schema);
            }
        }
        all
    }

    pub fn typescript(&self) -> String {
        let (mut out, mut installations, mut handlers) = (String::new(), String::new(), String::new());
        if self.installations.is_empty() {
            return out;
        }
        for (installation, endpoints) in &self.installations {
            installations += &format!("  {}: {{\n", json!(installation));
            for Endpoint { prefix, name, declared, has_workers } in endpoints {
                let reasons = json!({ "enum": declared.errors.keys().collect::<Vec<_>>() });
                out += &format!(
                    "\nexport type {prefix}Request = {};\n",
                    root_type(&declared.request, Some(Defaults::Optional))
                );
                out += &format!("export type {prefix}Response = {};\n", response_type(&declared.response));
                out += &format!("export type {prefix}Reason = {};\n", type_of(&reasons));
                let (about, method) = (comment(&declared.summary), method_name(name));
                let (stream, handler) =
                    if declared.stream { ("; stream: true", "StreamHandler") } else { ("", "EndpointHandler") };
                let received = root_type(&declared.request, Some(Defaults::Filled));
                let worker =
                    if *has_workers { format!("; name: \"{name}\"; received: {received}") } else { String::new() };
                installations += &format!(
                    "    {about}{method}: {{ request: {prefix}Request; response: {prefix}Response{stream}{worker} }};\n"
                );
                if self.own.as_ref() == Some(installation) {
                    handlers += &format!(
                        "  {about}{name}: import(\"commons-client\").{handler}<{received}, {prefix}Response>;\n"
                    );
                }
            }
            installations += "  };\n";
        }
        let mut needs = String::new();
        for (service, methods) in self.host_methods() {
            needs += &format!("    {}: {};\n", json!(format!("host.{service}")), type_of(&json!({ "enum": methods })));
            // A test can install the other packages that this one needs, but their interfaces are not known here.
            if wire::installation::is_name(service) && service != UNDER_TEST {
                installations +=
                    &format!("  {}: {{ [method: string]: {{ request: object; response: any }} }};\n", json!(service));
            }
        }
        if self.has_handlers() {
            handlers += &self.triggers;
            out += &format!(
                "\n/** The function that `main` exports for each endpoint. */\nexport interface Handlers {{\n{handlers}}}\n"
            );
        }
        // Inside `declare module`, the client's own types would hide those of the same names above.
        out += &format!("\ninterface _Installations {{\n{installations}}}\n\ndeclare module \"commons-client\" {{\n");
        out + &format!(
            "  interface Installations extends _Installations {{}}\n  interface HostNeeds {{\n{needs}  }}\n}}\n"
        )
    }

    /// Returns the methods that the package needs, by the host's service.
    fn host_methods(&self) -> BTreeMap<&str, Vec<String>> {
        let mut all: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for need in self.needs.iter().flatten() {
            if let Ok(Grant::Call { service, endpoint }) = Grant::parse(need) {
                all.entry(service).or_default().push(method_name(endpoint));
            }
        }
        all
    }
}

/// Turns `ListKeys` into `listKeys` and `URLInfo` into `urlInfo`, as the JavaScript client does.
fn method_name(endpoint: &str) -> String {
    let capitals = endpoint.bytes().take_while(u8::is_ascii_uppercase).count();
    let starts_word = capitals > 1 && endpoint[capitals..].starts_with(|next: char| next.is_ascii_lowercase());
    let (start, rest) = endpoint.split_at(capitals - usize::from(starts_word));
    start.to_ascii_lowercase() + rest
}

/// A caller may leave out a field that has a default, and the handler always receives it.
#[derive(Clone, Copy, PartialEq)]
enum Defaults {
    Optional,
    Filled,
}

/// Without a schema, a reply is any object. `unknown` would refuse a value whose type is an interface.
fn response_type(declared: &JsonObject) -> String {
    if declared.0.is_empty() { "{ [field: string]: any }".into() } else { root_type(declared, None) }
}

fn root_type(declared: &JsonObject, defaults: Option<Defaults>) -> String {
    if declared.0.is_empty() {
        return "{ [field: string]: never }".into();
    }
    let schema = described::object(declared);
    let mut schema = inlined(&schema, &schema, 0);
    complete(&mut schema, defaults);
    type_of(&schema)
}

/// Lists all fields of an object under `properties`, and adjusts `required` for their defaults.
fn complete(schema: &mut Value, defaults: Option<Defaults>) {
    let mut required = strings(&schema["required"]);
    let is_combined =
        schema["type"] == "object" && ["allOf", "anyOf", "oneOf"].iter().any(|key| schema[*key].is_array());
    let Value::Object(keywords) = schema else { return };
    for part in keywords.get_mut("allOf").and_then(Value::as_array_mut).into_iter().flatten() {
        complete(part, defaults);
    }
    if is_combined {
        keywords.entry("properties").or_insert(json!({}));
    }
    let Some(Value::Object(properties)) = keywords.get_mut("properties") else { return };
    for name in &required {
        properties.entry(name).or_insert(json!({}));
    }
    for (name, part) in properties {
        if defaults.is_some() && part.get("default").is_some() {
            required.retain(|other| other != name);
            required.extend((defaults == Some(Defaults::Filled)).then(|| name.clone()));
        }
        complete(part, defaults);
    }
    keywords.insert("required".into(), required.into());
}
