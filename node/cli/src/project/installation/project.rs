//! Turns a package and its installer's settings into the project that is pushed into the installation.

use super::PROJECT;
use crate::project::file::File;
use crate::project::kinds::services::COPY_PREFIX;
use crate::project::package::{CODE, Package};
use crate::project::{Object, secrets};
use serde_json::{Value, json};
use service_package::{MAIN_ENTRYPOINT, MAIN_EXPORTS_VARIABLE, MAIN_FUNCTION};
use service_support_guest::settings::SECRET_PREFIX;

/// Returns the environment of code whose entry has the variables `own`. Only those of the installer, which take
/// precedence, can name the host's secrets. An empty value leaves a variable unset.
pub fn env(package: &Package, own: &Value, installers: &Object) -> Object {
    let mut env = package.env.clone();
    env.extend(own.as_object().cloned().unwrap_or_default());
    for (name, value) in installers {
        let copy = secrets::named(value).map(|key| json!(format!("{SECRET_PREFIX}{COPY_PREFIX}{key}")));
        env.insert(name.clone(), copy.unwrap_or_else(|| value.clone()));
    }
    env.retain(|_, value| *value != "");
    env
}

pub fn of(package: &Package, installers: &Object, grants: &[String]) -> File {
    let mut file = package.file.clone();
    let service = file.root.shift_remove("service").unwrap_or_default();
    file.root.shift_remove("endpoints");
    file.root.insert("name".into(), PROJECT.into());
    let mut exports: Vec<&str> = package.endpoints.keys().map(String::as_str).collect();
    exports.sort_unstable();
    let mut main = json!({ "file": service["main"], "entrypoint": MAIN_ENTRYPOINT, "scopes": ["*"] });
    main["env"][MAIN_EXPORTS_VARIABLE] = exports.join(",").into();
    for limit in ["timeout", "memory"].into_iter().filter(|limit| !service[*limit].is_null()) {
        main[limit] = service[limit].clone();
    }
    file.root.entry("functions").or_insert(json!({}))[MAIN_FUNCTION] = main;
    for table in CODE {
        for (name, entry) in file.root.get_mut(table).and_then(Value::as_object_mut).into_iter().flatten() {
            if entry.get("env").is_none_or(Value::is_object) {
                entry["env"] = env(package, &entry["env"], installers).into();
            }
            if table == "functions" && !grants.contains(&format!("public:{}", name.to_ascii_lowercase())) {
                entry["private"] = true.into();
            }
        }
    }
    file
}
