//! Prefix rules, which say what end users may do with the named files of `space` and `image`.
//!
//! A rule covers the names that start with its prefix. The prefix consists of whole segments. One segment may be
//! `$user`, and one may name a *lookup*, such as `$app.joined`: a list of values that a database computes for each
//! user. No two rules of a service cover the same name, so their order does not matter, and whoever may read a prefix
//! may read every name below it. Names are compared byte by byte, because the services never normalise them.

mod lookups;

use lookups::Membership;
use sdk::end_user::{EndUser, NOT_ALLOWED};
use sdk::public::Route;
use sdk::{Cx, Error, Read, Reason, Result, Row, Tx};
use std::collections::BTreeSet;
use wire::limits::Bound;

/// A rule is invalid, or two rules cover the same name. The detail says which.
pub const BAD_RULE: Reason = Reason::bad_request("bad_rule");

/// The limit of a request's list of rules.
pub const RULE_LIST: Bound = Bound::items(0, 50);
/// The entity that holds the rules. No file can have this name, because it has an empty segment.
pub const ENTITY: &str = "/rules";
pub static RULES: Row<Vec<Rule>> = Row::new("rules");

/// The longest time for which an end user's signed link is valid. It is limited because a link keeps working after the
/// user's session has ended or the rule has changed.
pub const LINK_SECS_MAX: i64 = 3600;
const DEFAULT_MAX_BYTES: i64 = 10 << 20;

const USER: &str = "$user";
const OWNER: &str = "owner";
const MEMBERS: &str = "members";
const USERS: &str = "users";
const ANYBODY: &str = "anybody";

const PREFIX: Bound = Bound::bytes(0, 255);
const WHO: Bound = Bound::bytes(0, 130);
const SIZE: Bound = Bound::range(0, 5 << 30);

wire::api_types! {
    /// What end users may do with the names that start with a prefix.
    pub struct Rule {
        /// The start of the names, such as `private/$user/`. It ends in a slash, or is empty to cover all names.
        /// `$user` stands for any one segment, and so does a lookup of a database, such as `$app.joined`.
        #[schemars(transform = PREFIX.on())]
        pub prefix: String,
        /// Who may read and list: `owner` (the user whose id is in the place of `$user`), `users` (all who are signed
        /// in), `anybody`, or nobody if it is empty. If the prefix has a lookup, `members` allows a user if the name's
        /// segment at that position is among the values that the lookup returns for the user. Naming another lookup,
        /// such as `$app.owned`, checks the segment against that lookup instead. Public URLs work only with `anybody`.
        #[schemars(transform = WHO.on())]
        pub read: String,
        /// Who may create, replace and delete. The values are those of `read`.
        #[schemars(transform = WHO.on())]
        pub write: String,
        /// The largest file that an end user may store, in bytes. 0 means 10 MiB.
        #[schemars(transform = SIZE.on())]
        pub max_bytes: i64,
    }
}

impl Rule {
    fn segments(&self) -> impl Iterator<Item = &str> {
        self.prefix.split_terminator('/')
    }

    fn lookup(&self) -> Option<&str> {
        self.segments().find(|segment| lookups::parse(segment).is_some())
    }

    /// Returns the segments of `name` that match the prefix's `$user` and its lookup, or `None` if the rule does not
    /// cover `name`.
    fn variables<'n>(&self, name: &'n str) -> Option<Variables<'n>> {
        let (mut rest, mut found) = (name, Variables::default());
        for wanted in self.segments() {
            let (segment, after) = rest.split_once('/')?;
            if wanted == USER && !segment.is_empty() {
                found.owner = Some(segment);
            } else if is_variable(wanted) && !segment.is_empty() {
                found.group = Some(segment);
            } else if wanted != segment {
                return None;
            }
            rest = after;
        }
        Some(found)
    }

    /// Returns the lookup and value that must be confirmed for a user to get the access `who`, which is the rule's
    /// `read` or `write`. If the prefix has a lookup, `owner` needs this confirmation too.
    fn membership(&self, who: &str, found: Variables) -> Option<Membership> {
        let lookup = if who == OWNER || who == MEMBERS { self.lookup()? } else { who };
        let (database, lookup) = lookups::parse(lookup)?;
        Some(Membership { database: database.into(), lookup: lookup.into(), value: found.group?.into() })
    }

    fn overlaps(&self, other: &Rule) -> bool {
        self.segments().zip(other.segments()).all(|(a, b)| a == b || is_variable(a) || is_variable(b))
    }

    /// Returns what is wrong with the rule, starting with the field's name.
    #[doc(hidden)]
    pub fn problem(&self) -> Option<String> {
        let prefix = &self.prefix;
        if !prefix.is_empty() && !prefix.ends_with('/') {
            return Some("prefix: must be empty or end in a slash".into());
        }
        if !Route::carries(prefix) || prefix.contains('\\') || self.segments().any(str::is_empty) {
            return Some("prefix: must have no empty, \".\" or \"..\" segment, backslash or control character".into());
        }
        let has_user = self.segments().any(|segment| segment == USER);
        let has_lookup = self.lookup().is_some();
        if prefix.matches('$').count() != usize::from(has_user) + usize::from(has_lookup) {
            return Some("prefix: $ is allowed only in one whole segment $user and one $DATABASE.LOOKUP".into());
        }
        [("read", &self.read), ("write", &self.write)].into_iter().find_map(|(field, who)| match who.as_str() {
            OWNER if !has_user => Some(format!("{field}: owner needs a prefix with $user")),
            OWNER | USERS | ANYBODY | "" => None,
            who if who == MEMBERS || lookups::parse(who).is_some() => {
                (!has_lookup).then(|| format!("{field}: {who} needs a prefix with a lookup, such as $app.joined"))
            }
            _ => Some(format!("{field}: must be owner, members, a lookup, users, anybody or empty")),
        })
    }
}

/// The segments of a name that stand in the place of a prefix's `$user` and of its lookup.
#[derive(Clone, Copy, Default)]
struct Variables<'n> {
    owner: Option<&'n str>,
    group: Option<&'n str>,
}

fn is_variable(segment: &str) -> bool {
    segment.starts_with('$')
}

/// Fails unless every rule is valid and no two cover the same name.
#[doc(hidden)]
pub fn check(rules: &[Rule]) -> Result<()> {
    for (at, rule) in rules.iter().enumerate() {
        if let Some(problem) = rule.problem() {
            return Err(BAD_RULE.because(format!("rules[{at}].{problem}")));
        }
        if let Some(other) = rules[..at].iter().find(|other| other.overlaps(rule)) {
            let (a, b) = (&rule.prefix, &other.prefix);
            return Err(BAD_RULE.because(format!("rules[{at}].prefix: {a:?} and {b:?} cover some of the same names")));
        }
    }
    Ok(())
}

/// Checks the rules and stores them in place of the old ones.
pub fn store(tx: &mut Tx, rules: Vec<Rule>) -> Result<()> {
    check(&rules)?;
    if rules.is_empty() { tx.delete(&RULES) } else { tx.put(&RULES, &rules) }
}

pub fn load(rows: &impl Read) -> Result<Vec<Rule>> {
    rows.get_or_default(&RULES)
}

/// Returns whether any rule covers `name`.
pub fn cover(rules: &[Rule], name: &str) -> bool {
    rules.iter().any(|rule| rule.variables(name).is_some())
}

/// Returns whether a URL without a signature may serve `name`: no rule covers it, or its rule lets anybody read.
pub fn may_be_public(rules: &[Rule], name: &str) -> bool {
    rules.iter().all(|rule| rule.read == ANYBODY || rule.variables(name).is_none())
}

/// Fails if an end user asks in `field` for a link that is valid for too long.
pub fn check_link_secs(field: &str, secs: i64) -> Result<()> {
    if secs > LINK_SECS_MAX {
        return Err(NOT_ALLOWED.because(format!("{field}: an end user's link lasts at most {LINK_SECS_MAX} seconds")));
    }
    Ok(())
}

/// What the rules allow one end user.
pub struct Rights {
    rules: Vec<Rule>,
    user: EndUser,
    memberships: BTreeSet<Membership>,
}

/// The conditions under which an end user may write a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Writable {
    pub max_bytes: i64,
    /// Whether anybody may read the name. Only then may the file have a public URL.
    pub may_be_public: bool,
}

impl Rights {
    pub fn new(rules: Vec<Rule>, user: EndUser) -> Rights {
        Rights { rules, user, memberships: BTreeSet::new() }
    }

    /// Asks `db` to evaluate the lookups in the rules that cover `names`. Until this is called, every access that
    /// depends on a lookup is denied.
    pub async fn with_lookups(mut self, cx: &Cx, names: &[&str]) -> Result<Rights> {
        let needed = names.iter().filter_map(|name| self.covering(name));
        let needed = needed.flat_map(|(rule, found)| [&rule.read, &rule.write].map(|who| rule.membership(who, found)));
        let needed = needed.flatten().collect();
        self.memberships = lookups::confirm(cx, &self.user, needed).await?;
        Ok(self)
    }

    fn covering<'n>(&self, name: &'n str) -> Option<(&Rule, Variables<'n>)> {
        self.rules.iter().find_map(|rule| Some((rule, rule.variables(name)?)))
    }

    /// Fails unless the user may read `name`.
    pub fn read(&self, name: &str) -> Result<()> {
        self.allowing(name, |rule| &rule.read).map(drop).ok_or_else(|| self.refusal("read", name))
    }

    /// Fails unless the user may read every name that starts with `prefix`.
    pub fn list(&self, prefix: &str) -> Result<()> {
        let detail = "prefix: must start with the whole prefix of a rule that lets this caller read";
        self.read(prefix).map_err(|_| refused_by("read", detail.into()))
    }

    /// Fails unless the user may create, replace and delete `name`.
    pub fn write(&self, name: &str) -> Result<Writable> {
        let rule = self.allowing(name, |rule| &rule.write).ok_or_else(|| self.refusal("write", name))?;
        let max_bytes = if rule.max_bytes == 0 { DEFAULT_MAX_BYTES } else { rule.max_bytes };
        Ok(Writable { max_bytes, may_be_public: rule.read == ANYBODY })
    }

    fn allowing(&self, name: &str, who: fn(&Rule) -> &str) -> Option<&Rule> {
        let (rule, found) = self.covering(name)?;
        let is_member = rule.membership(who(rule), found).map(|needed| self.memberships.contains(&needed));
        let is_allowed = match who(rule) {
            // A path segment is never empty and has no slash. It therefore matches neither the empty id of a caller who
            // is not signed in, nor a user id that contains a slash.
            OWNER => found.owner == Some(&self.user.id) && is_member != Some(false),
            USERS => self.user.is_signed_in(),
            ANYBODY => true,
            _ => is_member == Some(true),
        };
        is_allowed.then_some(rule)
    }

    fn refusal(&self, verb: &str, name: &str) -> Error {
        let caller = if self.user.is_signed_in() { "this user" } else { "a caller who is not signed in" };
        refused_by(verb, format!("no rule lets {caller} {verb} {name:?}"))
    }
}

fn refused_by(rule: &str, detail: String) -> Error {
    NOT_ALLOWED.because(detail).with_failed_at(|failed_at| failed_at.rule = Some(rule.into()))
}

impl Writable {
    /// Fails with `too_large` if a file of this size may not be stored.
    pub fn check_size(&self, bytes: i64, too_large: Reason) -> Result<()> {
        if bytes > self.max_bytes {
            return Err(too_large.because(format!("the file is over the rule's limit of {} bytes", self.max_bytes)));
        }
        Ok(())
    }
}
