//! Generates the reference on each service's page in `docs/services`. The text above the marker line is written by hand.

use sdk::describe::{Described, DescribedEndpoint, DescribedExample, Field};
use wire::Kind;

const MARKER: &str = "<!-- `cargo xtask openapi` generates the rest of this page. -->\n";
/// An example's reply is cut after this many characters, because some hold a whole picture.
const REPLY_CHARS_MAX: usize = 600;

/// The guide of each service that has one, relative to `docs`.
const GUIDES: &[(&[&str], &str, &str)] = &[
    (&["actor"], "Actors", "guides/actors.md"),
    (&["app"], "Apps", "apps.md"),
    (&["contact"], "Contacts", "guides/contacts.md"),
    (&["cron"], "Scheduled jobs", "guides/scheduled-jobs.md"),
    (&["db"], "Records and queries", "guides/records.md"),
    (&["email", "otp"], "Sending mail", "guides/mail.md"),
    (&["event"], "Events", "guides/events.md"),
    (&["file", "image", "space"], "Files and pictures", "guides/files.md"),
    (&["function"], "Functions", "functions.md"),
    (&["package"], "Packages", "guides/packages.md"),
    (&["search"], "Search", "guides/search.md"),
    (&["user"], "Users and login", "guides/users.md"),
    (&["wallet"], "Payments", "guides/payments.md"),
    (&["workflow"], "Workflows", "guides/workflows.md"),
];

/// Returns the page with a new reference. `old` is the page as it is on disk, which is empty for a new service.
pub fn page(service: &Described, old: &str) -> String {
    let name = &service.name;
    let introduction = match old.split(MARKER).next().unwrap_or_default().trim_end() {
        "" => format!("# {name}\n\n{}.", service.summary),
        written => written.into(),
    };
    let guide = GUIDES.iter().find(|(services, ..)| services.contains(&name.as_str()));
    let guide = guide.map(|(_, title, path)| format!("The guide is [{title}](../{path}). ")).unwrap_or_default();
    let row = |endpoint: &DescribedEndpoint| {
        format!("| [`{}`](#{}) | {} |\n", endpoint.name, endpoint.name.to_lowercase(), cell(&endpoint.summary))
    };
    let rows: String = service.endpoints.iter().map(row).collect();
    let sections: String = service.endpoints.iter().map(|endpoint| section(name, endpoint)).collect();
    format!(
        "{introduction}\n\n{MARKER}\n## Endpoints\n\n{guide}[Clients](../clients.md) explains how to call these endpoints and \
         which errors any call can get.\n[Services](../services.md#limits) lists the limits that affect a design.\n\n\
         | Endpoint | Purpose |\n|---|---|\n{rows}{sections}"
    )
}

fn section(service: &str, endpoint: &DescribedEndpoint) -> String {
    let DescribedEndpoint { name, summary, body_bytes_max, .. } = endpoint;
    let size = match body_bytes_max {
        bytes if bytes % (1 << 20) == 0 => format!("{} MiB", bytes >> 20),
        bytes => format!("{bytes} bytes"),
    };
    let errors: Vec<_> = endpoint.errors.iter().map(|error| format!("{} `{}`", error.code, error.reason)).collect();
    let unless_empty = |before: &str, text: String| if text.is_empty() { text } else { format!("{before}{text}.") };
    let paragraphs = [
        format!("### {name}"),
        format!("{}. `POST /v1/{service}/{name}` takes up to {size}.", escape(summary.trim_end_matches('.'))),
        escape(&endpoint.doc),
        unless_empty("It is not implemented: ", endpoint.not_yet.clone()),
        table("Request field", &endpoint.fields),
        table(if endpoint.kind == Kind::Stream { "Field of each item" } else { "Reply field" }, &endpoint.reply_fields),
        unless_empty("Errors: ", errors.join(", ")),
        endpoint.examples.first().map(example).unwrap_or_default(),
    ];
    paragraphs.iter().filter(|text| !text.is_empty()).map(|text| format!("\n{}\n", text.trim_end())).collect()
}

fn table(title: &str, fields: &[Field]) -> String {
    if fields.is_empty() {
        String::new()
    } else {
        format!("| {title} | Type | Meaning |\n|---|---|---|\n{}", rows(fields, ""))
    }
}

/// Returns a row for each field, followed by those of its nested fields. `outer` is the path to them, such as `user.`.
fn rows(fields: &[Field], outer: &str) -> String {
    let row = |field: &Field| {
        let limits = if field.limits.is_empty() { String::new() } else { format!(" ({})", field.limits.join(", ")) };
        let (path, meaning) = (format!("{outer}{}", field.name), cell(&format!("{}{limits}", field.doc)));
        format!("| `{path}` | {} | {meaning} |\n{}", cell(&field.kind), rows(&field.fields, &format!("{path}.")))
    };
    fields.iter().map(row).collect()
}

fn example(DescribedExample { title, cli, curl, response, .. }: &DescribedExample) -> String {
    let reply = response.to_string();
    let cut = reply.char_indices().nth(REPLY_CHARS_MAX).map(|(at, _)| format!("{}…", &reply[..at]));
    let command = if cli.is_empty() { curl } else { cli };
    format!("Example: {}.\n\n```sh\n{command}\n# {}\n```", escape(title), cut.unwrap_or(reply))
}

fn cell(text: &str) -> String {
    escape(text.trim()).replace("\n\n", " ").replace('\n', " ").replace('|', "\\|")
}

/// Keeps text outside backticks from being read as HTML or emphasis.
fn escape(text: &str) -> String {
    let part = |(at, part): (usize, &str)| match at % 2 {
        0 => part.replace('<', "&lt;").replace('*', "\\*"),
        _ => part.into(),
    };
    text.split('`').enumerate().map(part).collect::<Vec<_>>().join("`")
}
