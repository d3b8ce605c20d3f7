//! The syntax of installations' names and of grants.

use super::{BAD_GRANT, BAD_NAME, MAIN_FUNCTION, grantable};
use guest::directory;
use guest::endpoint::PROJECT_PREFIX;
use wire::Error;

const NAME_BYTES_MAX: usize = 40;

/// Refuses a name that an installation cannot have.
pub fn check_name(name: &str) -> Result<(), Error> {
    let is_label = directory::check_name(name).is_ok() && name.starts_with(|c: char| c.is_ascii_lowercase());
    if is_label && name.len() <= NAME_BYTES_MAX && wire::installation::is_name(name) {
        return Ok(());
    }
    Err(BAD_NAME.because(format!(
        "name: {name:?} must start with a letter, contain a hyphen, and have at most {NAME_BYTES_MAX} lower-case \
         letters, digits and inner hyphens, like meeting-rooms"
    )))
}

/// Returns the function that serves a project's endpoints of this name, or for the empty name that of a package.
#[doc(hidden)]
pub fn main_function(project: &str) -> String {
    if project.is_empty() { MAIN_FUNCTION.into() } else { format!("{PROJECT_PREFIX}{project}") }
}

/// Returns the name of the project's endpoints that a function of this name would serve.
#[doc(hidden)]
pub fn project_of(function: &str) -> Option<&str> {
    function.strip_prefix(PROJECT_PREFIX)
}

/// Returns whether `name` has the form of an endpoint's name.
pub(crate) fn is_endpoint(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_uppercase()) && name.bytes().all(|c| c.is_ascii_alphanumeric())
}

/// Something that an installation may do outside its own data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Grant<'a> {
    /// It may call this endpoint of its host.
    Call {
        /// A built-in service or another installation.
        service: &'a str,
        /// The endpoint's name.
        endpoint: &'a str,
    },
    /// It may send requests to this host name.
    Fetch(&'a str),
    /// Its function of this name may have a public URL.
    Public(&'a str),
}

impl<'a> Grant<'a> {
    /// Parses a grant, and refuses one that no package may have.
    pub fn parse(text: &'a str) -> Result<Grant<'a>, Error> {
        let bad = |why: &str| Err(BAD_GRANT.because(format!("grants: {text:?} {why}")));
        match text.split_once(':') {
            Some(("fetch", host)) if host.split('.').all(is_word) => Ok(Grant::Fetch(host)),
            Some(("fetch", _)) => bad("must name one host in lower case, without a scheme, port or wildcard"),
            Some(("public", name)) if directory::check_name(name).is_ok() && !name.starts_with("commons-") => {
                Ok(Grant::Public(name))
            }
            Some(("public", _)) => bad("must name one of the package's functions"),
            Some((service, endpoint)) if is_word(service) && is_endpoint(endpoint) => {
                if grantable::contains(service, endpoint) {
                    return Ok(Grant::Call { service, endpoint });
                }
                bad(&match grantable::endpoints(service).unwrap_or_default() {
                    "" => format!("cannot be granted: no package may call its host's {service} service"),
                    all => format!("cannot be granted: of {service}, a package may call {}", all.replace(' ', ", ")),
                })
            }
            _ => bad("must be SERVICE:Endpoint, fetch:HOSTNAME or public:FUNCTION"),
        }
    }
}

fn is_word(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || b"-_".contains(&c))
}
