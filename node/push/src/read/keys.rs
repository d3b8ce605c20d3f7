//! Explains that a key of a project file is unknown.

use node_server::ingress::catalogue::did_you_mean;

pub fn unknown(key: &str, mut known: Vec<&str>) -> String {
    known.dedup();
    match did_you_mean(key, known.iter().copied()).as_str() {
        "" => format!("unknown key, expected one of {}", known.join(", ")),
        suggestion => format!("unknown key{suggestion}"),
    }
}
