//! Refuses numbered endpoints, such as `ReadV2`. An endpoint has one name, one request and one reply.
//!
//! `docs/internals/compatibility.md` explains how an endpoint grows instead.

use super::Finding;
use super::workspace::Workspace;

/// The words that precede an endpoint's name in a line of `endpoints!`.
const KINDS: &[&str] = &["Command", "Query", "Handler", "Stream", "Gather", "Local"];

pub fn not_numbered(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in workspace.rust().filter(|file| file.is_product()) {
        for line in file.lines().iter().filter(|line| !line.test) {
            if let Some(name) = declared_name(&line.code).filter(|name| is_numbered(name)) {
                let what =
                    format!("{name} is numbered: append fields to the endpoint, or name the new meaning in words");
                findings.push(Finding::new(&file.path, line.number, what));
            }
        }
    }
    findings
}

/// Returns the name of the endpoint that a line declares.
fn declared_name(code: &str) -> Option<&str> {
    let mut words = code.split_whitespace().skip_while(|word| !KINDS.contains(word));
    words.nth(1)?.split('(').next()
}

/// Returns whether a name ends in a number, or has a version such as `V2` inside.
fn is_numbered(name: &str) -> bool {
    let has_version = name.split('V').skip(1).any(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
    has_version || name.ends_with(|c: char| c.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::super::{clean, found};
    use super::*;

    #[test]
    fn an_endpoint_with_a_number_is_refused() {
        let text = "[Grantable] reads Handler ReadV2(ReadV2Request) -> ReadResponse;\n\
                    internal Command Next2(NextRequest) -> NextResponse, key topic;\n\
                    Query ReadV2Page(PageRequest) -> Page, key id;\n\
                    pub Command RecordV3 { seconds: u64 } -> bool, frees false;\n";
        assert_eq!(found(not_numbered, "services/db/src/api.rs", text), [1, 2, 3, 4]);
    }

    #[test]
    fn names_in_words_and_comments_pass() {
        let text = "Handler VerifyEmail(VerifyEmailRequest) -> Done;\n\
                    Local Base64Decode(DecodeRequest) -> Decoded;\n\
                    // Command PublishV2(PublishV2Request) was stored by format 7.\n";
        clean(not_numbered, "services/user/src/api.rs", text);
    }
}
