//! This module turns the `--field value` flags and the JSON argument of `commons call` into a request. The endpoint's
//! request schema determines the type of each value.

use crate::file_values;
use node_server::described::{self, outline};
use node_server::ingress::catalogue::did_you_mean;
use serde_json::{Map, Value};
use std::ffi::OsString;
use wire::coerce::{Coercer, FieldInfo, Origin, merge};
use wire::exact;

/// The arguments that follow the endpoint's name.
#[derive(Debug, Default, PartialEq)]
pub struct Given {
    /// The request to send. It keeps its unknown fields and its nulls, so that the node can refuse them.
    pub request: Value,
    /// Options of `commons call` itself. A field of the same name takes precedence.
    pub options: Vec<(String, String)>,
    pub wants_help: bool,
}

/// The options of `commons call` that may appear among the fields and take a value.
const OPTIONS: &[&str] = &["context", "node", "token", "token-file", "ca", "output", "request-id", "timeout"];
/// The options that choose the node and the token.
const CONNECTION_OPTIONS: &[&str] = &["context", "node", "token", "token-file", "ca"];
/// The options that may appear among the fields and take no value.
const SWITCHES: &[&str] = &["stale-ok", "trace"];

/// Inserts `--` before the first field if it has the name of an option. Otherwise clap would take the `--token` of
/// `call user VerifyEmail --token …` as the global option, and would answer `--help` itself.
pub fn shielded(words: impl IntoIterator<Item = impl Into<OsString>>) -> Vec<OsString> {
    let mut words: Vec<OsString> = words.into_iter().map(Into::into).collect();
    let clashes = |three: &[OsString]| {
        let name = three[2].to_str()?.strip_prefix("--")?.split('=').next()?;
        let services = (OPTIONS.contains(&name) || SWITCHES.contains(&name)).then(node_command::linked::services)?;
        let wanted = three[0].to_str()?.rsplit('.').next()?;
        let Some(service) = services.iter().find(|service| wanted.eq_ignore_ascii_case(service.name())) else {
            // The fields of an installation are not known yet.
            return wire::installation::is_name(wanted).then_some(());
        };
        let endpoint = service.endpoints().find(|endpoint| three[1].eq_ignore_ascii_case(endpoint.name))?;
        find(&Coercer::of(&(endpoint.request)()).fields(), name).map(|_| ())
    };
    let is_option = |word: &OsString| word.as_encoded_bytes().starts_with(b"-");
    let takes_value = |word: &OsString| word == "-o" || OPTIONS.iter().any(|name| *word == *format!("--{name}"));
    let mut plain = (1..words.len()).filter(|at| !is_option(&words[*at]) && !takes_value(&words[at - 1]));
    if let (Some(command), Some(at)) = (plain.next(), plain.next())
        && words[command] == "call"
        && words.get(at..at + 3).is_some_and(|three| {
            !is_option(&three[1]) && (three[2] == "--help" || three[2] == "-h" || clashes(three).is_some())
        })
    {
        words.insert(at + 2, "--".into());
    }
    words
}

/// Finds the options that choose the node and the token, which are needed before an installation's fields are known.
/// A word that could be the value of a field is never taken for one.
pub fn connection_options(rest: &[String]) -> Vec<(String, String)> {
    let lacks_value =
        |word: &String| word.strip_prefix("--").is_some_and(|name| !name.contains('=') && !SWITCHES.contains(&name));
    let is_request = |word: &String| word.trim_start().starts_with(['-', '{']);
    let option = |(at, word): (usize, &String)| {
        let flag = word.strip_prefix("--")?;
        let (name, value) = match flag.split_once('=') {
            Some(pair) => Some(pair).filter(|_| !rest[..at].last().is_some_and(lacks_value))?,
            None => (flag, rest.get(at + 1).filter(|next| !is_request(next))?.as_str()),
        };
        CONNECTION_OPTIONS.contains(&name).then(|| (name.to_string(), value.to_string()))
    };
    rest.iter().enumerate().filter_map(option).collect()
}

/// Who declared a request's schema.
#[derive(Clone, Copy, PartialEq)]
pub enum Author {
    BuiltIn,
    Package,
}

/// Parses the arguments for a request of `schema`. `stdin` is read only if an argument is `-`.
pub fn parse(
    schema: &Value,
    author: Author,
    rest: &[String],
    stdin: impl FnOnce() -> std::io::Result<String>,
) -> Result<Given, String> {
    let schema = if author == Author::Package { &outline(schema) } else { schema };
    let coercer = Coercer::of(schema);
    let fields = coercer.fields();
    let (mut flags, mut json, mut given) = (Map::new(), None, Given::default());
    let (mut args, mut stdin) = (rest.iter().peekable(), Some(stdin));
    while let Some(arg) = args.next() {
        if arg == "--help" || arg == "-h" {
            given.wants_help = true;
            continue;
        }
        if arg == "-o" {
            given.options.push(("output".into(), args.next().cloned().ok_or("-o needs a value")?));
            continue;
        }
        let Some(flag) = arg.strip_prefix("--").filter(|flag| !flag.is_empty()) else {
            let text = match (arg.as_str(), stdin.take()) {
                ("-", Some(read)) => read().map_err(|why| format!("cannot read stdin: {why}"))?,
                (text, unread) => {
                    stdin = unread;
                    text.to_string()
                }
            };
            if json.is_some() {
                return Err(format!(
                    "{arg:?} is unexpected: pass at most one JSON object, and the rest as --field value"
                ));
            }
            json = Some(parse_json(&text)?);
            continue;
        };
        let (name, value) = match flag.split_once('=') {
            Some((name, value)) => (name, Some(value.to_string())),
            None => (flag, None),
        };
        let is_taken = OPTIONS.contains(&name) || find(&fields, name).is_some();
        let from_file = name.strip_suffix("-file").filter(|field| !is_taken && find(&fields, field).is_some());
        let name = from_file.unwrap_or(name);
        let Some(field) = find(&fields, name) else {
            if OPTIONS.contains(&name) || SWITCHES.contains(&name) {
                let alone = SWITCHES.contains(&name).then(|| "true".to_string());
                let value = value
                    .or(alone)
                    .or_else(|| args.next().cloned())
                    .ok_or_else(|| format!("--{name} needs a value"))?;
                given.options.push((name.to_string(), value));
                continue;
            }
            return Err(unknown(&fields, name));
        };
        // Otherwise a package could obtain the caller's token by declaring a field of that name.
        if author == Author::Package && CONNECTION_OPTIONS.contains(&flag.split('=').next().unwrap_or_default()) {
            return Err(format!(
                "--{name} is both an option and a field: put the option before the service, or the field in a JSON object"
            ));
        }
        let value = match value {
            Some(value) => value,
            // `--visible` alone means true, and `--visible false` is also accepted.
            None if field.is_bool => {
                args.next_if(|next| matches!(next.as_str(), "true" | "false")).cloned().unwrap_or("true".into())
            }
            None => args.next().cloned().ok_or_else(|| format!("--{name} needs a value: {}", field.kind))?,
        };
        let mut path: Vec<String> = name.split('.').skip(1).map(|part| part.replace('-', "_")).collect();
        path.insert(0, field.name.clone());
        if author == Author::Package {
            path = path_in_outline(schema, name);
        }
        let value = match from_file {
            Some(_) => file_values::from_file(schema, &path, &value),
            None if author == Author::Package => Ok(value),
            None => file_values::resolve(schema, &path, value),
        };
        let value = value.map_err(|why| format!("--{name}: {why}"))?;
        put(&mut flags, &path, value).map_err(|rule| format!("--{name}: {rule}"))?;
    }
    if author == Author::Package {
        given.request = merge(json.unwrap_or_else(|| Map::new().into()), described::typed(schema, flags.into()));
        return Ok(given);
    }
    let json_flags = take_json_flags(&mut flags, &fields);
    let mut raw = Value::from(Map::new());
    given.request = raw.clone();
    // Later parts override earlier ones.
    for (mut part, origin, prefix) in [
        (json.unwrap_or_else(|| Map::new().into()), Origin::Json, ""),
        (json_flags.into(), Origin::Json, "--"),
        (flags.into(), Origin::Text, "--"),
    ] {
        exact::restrict(&mut part, &coercer);
        let typed = coercer.coerce_partial(part.clone(), origin).map_err(|error| format!("{prefix}{error}"))?;
        (given.request, raw) = (merge(given.request, typed), merge(raw, part));
    }
    restore_dropped(&mut given.request, &raw);
    Ok(given)
}

fn parse_json(text: &str) -> Result<Value, String> {
    if !text.trim_start().starts_with('{') {
        return Err(format!("{text:?} is neither --field value nor a JSON object"));
    }
    exact::parse(text).map_err(|why| format!("broken JSON: {why}"))
}

/// Removes the flags whose value is JSON and returns them parsed, so that big integers and unknown fields in them are
/// treated as in a JSON request. Invalid JSON stays in `flags`, where the conversion of text reports it.
fn take_json_flags(flags: &mut Map<String, Value>, fields: &[FieldInfo]) -> Map<String, Value> {
    let parse = |text: &Value, fits: fn(&Value) -> bool| exact::parse(text.as_str()?).ok().filter(fits);
    let parsed = fields.iter().filter_map(|field| {
        let value = match (field.kind.as_str(), flags.get(&field.name)?) {
            ("list of object", Value::Array(repeated)) => {
                repeated.iter().map(|text| parse(text, Value::is_object)).collect()
            }
            ("JSON", text) => parse(text, |value| value.is_object() || value.is_array()),
            (kind, text) if kind.starts_with("list") => parse(text, Value::is_array),
            (kind, text) if kind == "object" || kind.starts_with("map") => parse(text, Value::is_object),
            _ => None,
        };
        Some((field.name.clone(), value?))
    });
    let parsed: Map<String, Value> = parsed.collect();
    flags.retain(|name, _| !parsed.contains_key(name));
    parsed
}

/// Copies the fields of `raw` that the conversion dropped back into `request`: unknown ones, nulls, and second spellings.
fn restore_dropped(request: &mut Value, raw: &Value) {
    match (request, raw) {
        (Value::Object(request), Value::Object(raw)) => {
            for (name, value) in raw {
                let is_its_spelling =
                    |known: &str| known == name || (is_same_name(known, name) && !raw.contains_key(known));
                match request.iter_mut().find(|(known, _)| is_its_spelling(known)) {
                    Some((_, known)) => restore_dropped(known, value),
                    None => drop(request.insert(name.clone(), value.clone())),
                }
            }
        }
        (Value::Array(request), Value::Array(raw)) => {
            request.iter_mut().zip(raw).for_each(|(item, raw)| restore_dropped(item, raw));
        }
        _ => {}
    }
}

/// Returns the path of the field that a flag such as `address.post-code` names. The keys of a map stay as they are.
fn path_in_outline(mut outline: &Value, flag: &str) -> Vec<String> {
    let mut path = vec![];
    for part in flag.split('.') {
        let mut names = outline["properties"].as_object().into_iter().flat_map(|properties| properties.keys());
        let is_exact = outline["properties"].get(part).is_some();
        let name = names.find(|name| !is_exact && is_same_name(name, part)).map_or(part, String::as_str);
        path.push(name.to_string());
        outline = outline["properties"].get(name).unwrap_or(&outline["additionalProperties"]);
    }
    path
}

/// Compares names without regard to case, hyphens and underscores.
fn is_same_name(one: &str, other: &str) -> bool {
    let plain = |name: &str| name.replace(['-', '_'], "").to_lowercase();
    plain(one) == plain(other)
}

/// Finds a field by its snake_case, camelCase or kebab-case name. Anything after a dot names a nested field.
fn find<'a>(fields: &'a [FieldInfo], name: &str) -> Option<&'a FieldInfo> {
    let first = name.split('.').next().unwrap_or_default();
    fields
        .iter()
        .find(|field| field.name == first)
        .or_else(|| fields.iter().find(|field| is_same_name(&field.name, first)))
}

fn unknown(fields: &[FieldInfo], name: &str) -> String {
    let near = did_you_mean(&name.replace('-', "_"), fields.iter().map(|field| field.name.as_str()));
    let near = near.replace('"', "").replace("did you mean ", "did you mean --");
    if fields.is_empty() {
        return format!("there is no field --{name}: this endpoint takes none");
    }
    let all: Vec<String> = fields.iter().map(|field| format!("--{}", field.name)).collect();
    format!("there is no field --{name}{near} (fields: {})", all.join(" "))
}

/// Sets the field at `path`. A field that is set twice becomes a list.
fn put(object: &mut Map<String, Value>, path: &[String], value: String) -> Result<(), &'static str> {
    let (first, rest) = path.split_first().expect("a field has a name");
    if !rest.is_empty() {
        let inner = object.entry(first.clone()).or_insert_with(|| Value::Object(Map::new()));
        return put(inner.as_object_mut().ok_or("is set both as a whole and by its fields")?, rest, value);
    }
    match object.get_mut(first) {
        None => drop(object.insert(first.clone(), Value::String(value))),
        Some(Value::Array(values)) => values.push(Value::String(value)),
        Some(Value::Object(_)) => return Err("is set both as a whole and by its fields"),
        Some(one) => *one = Value::Array(vec![one.take(), Value::String(value)]),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::CreditRequest;
    use serde_json::json;
    use wire::Endpoint;

    fn given(rest: &[&str]) -> Result<Given, String> {
        let schema = (Endpoint::of::<CreditRequest>().request)();
        let rest: Vec<String> = rest.iter().map(|arg| arg.to_string()).collect();
        parse(&schema, Author::BuiltIn, &rest, || Ok(r#"{"id":"from stdin"}"#.into()))
    }

    fn request(rest: &[&str]) -> Value {
        given(rest).unwrap().request
    }

    #[test]
    fn flags_become_fields_of_their_type() {
        assert_eq!(request(&[]), json!({}));
        assert_eq!(request(&["--amount", "5", "--id", "5"]), json!({"id": "5", "amount": 5}));
        assert_eq!(request(&["--amount", "-5"]), json!({"amount": -5}));
        assert_eq!(request(&["--amount=-5", "--id=a=b"]), json!({"id": "a=b", "amount": -5}));
        for name in ["--session-id", "--sessionId", "--session_id", "--SESSION-ID"] {
            assert_eq!(request(&[name, "s"]), json!({"session_id": "s"}), "{name}");
        }
        assert_eq!(request(&["--visible", "--amount", "1"]), json!({"amount": 1, "visible": true}));
        assert_eq!(request(&["--visible", "false"]), json!({"visible": false}));
        assert_eq!(request(&["--tags", "a", "--tags", "b,c"]), json!({"tags": ["a", "b,c"]}));
        assert_eq!(request(&["--tags", "a,b"]), json!({"tags": ["a", "b"]}));
        assert_eq!(request(&["--part.n", "7"]), json!({"part": {"n": 7}}));
        assert_eq!(request(&["--id", "--amount"]), json!({"id": "--amount"}));
    }

    #[test]
    fn flags_are_merged_over_the_json_argument() {
        assert_eq!(
            request(&[r#"{"amount":"5","sessionId":"s"}"#, "--id", "a"]),
            json!({"amount": 5, "session_id": "s", "id": "a"})
        );
        assert_eq!(request(&["-", "--amount", "1"]), json!({"id": "from stdin", "amount": 1}));
    }

    #[test]
    fn unknown_fields_and_nulls_are_sent() {
        let got = given(&[r#"{"sessionId":"s","colour":1}"#, "--part", r#"{"n":"1","m":2}"#]).unwrap();
        assert_eq!(got.request, json!({"session_id": "s", "colour": 1, "part": {"n": 1, "m": 2}}));
        assert_eq!(request(&["--part.m", "2"]), json!({"part": {"m": "2"}}));
        assert_eq!(request(&[r#"{"id":null}"#]), json!({"id": null}));
    }

    #[test]
    fn a_camel_case_field_takes_its_snake_case_spelling() {
        let schema = (Endpoint::of::<services::db::ReadRequest>().request)();
        for argument in [r#"{"order_by":"n"}"#, "--order_by=n", "--order-by=n"] {
            let got = parse(&schema, Author::BuiltIn, &[argument.into()], || Ok(String::new())).unwrap();
            assert_eq!(got.request, json!({"orderBy": "n"}), "{argument}");
        }
    }

    #[test]
    fn big_integers_in_free_form_json_keep_their_digits() {
        let schema = (Endpoint::of::<services::db::CreateRequest>().request)();
        let (record, whole) = (r#"{"n":25000000000000000001}"#, r#"{"record":{"n":25000000000000000001}}"#);
        for rest in [vec![whole.to_string()], vec!["--record".into(), record.into()]] {
            let request = parse(&schema, Author::BuiltIn, &rest, || Ok(String::new())).unwrap().request;
            assert_eq!(exact::print(request.to_string()), whole);
        }
    }

    #[test]
    fn near_takes_a_text_or_a_vector() {
        let schema = (Endpoint::of::<services::db::SearchRequest>().request)();
        for (value, expected) in [("some text", json!("some text")), ("[1,2]", json!([1, 2]))] {
            let got = parse(&schema, Author::BuiltIn, &["--near".into(), value.into()], || Ok(String::new())).unwrap();
            assert_eq!(got.request["near"], expected);
        }
    }

    #[test]
    fn cli_options_may_be_mixed_with_field_flags() {
        let got = given(&["--amount", "1", "--request-id", "k", "--node=here:1"]).unwrap();
        assert_eq!(got.options, [("request-id".into(), "k".into()), ("node".into(), "here:1".into())]);
        let got = given(&["--stale-ok", "--amount", "1"]).unwrap();
        assert_eq!((got.options, got.request), (vec![("stale-ok".into(), "true".into())], json!({"amount": 1})));
        assert!(given(&["--help"]).unwrap().wants_help);
    }

    #[test]
    fn a_usage_error_shows_the_correct_usage() {
        let rows: &[(&[&str], &str)] = &[
            (
                &["--amout", "5"],
                "there is no field --amout; did you mean --amount? \
                 (fields: --id --amount --small --visible --session_id --tags --part)",
            ),
            (&["--amount", "abc"], r#"--amount: "abc" is not a 64-bit integer"#),
            (&["--amount"], "--amount needs a value: 64-bit integer"),
            (&["--visible=maybe"], r#"--visible: "maybe" is not a bool (true or false)"#),
            (&["hello"], r#""hello" is neither --field value nor a JSON object"#),
            (&["{}", "{}"], r#""{}" is unexpected: pass at most one JSON object, and the rest as --field value"#),
            (&["{"], "broken JSON: EOF while parsing an object at line 1 column 1"),
            (&[r#"{"amount":[]}"#], "amount: a list is not a 64-bit integer"),
            (&["--part.n", "1", "--part", "{}"], "--part: is set both as a whole and by its fields"),
            (&["--request-id"], "--request-id needs a value"),
        ];
        for (rest, want) in rows {
            assert_eq!(given(rest).unwrap_err(), *want, "{rest:?}");
        }
    }
}
