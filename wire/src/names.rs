//! Compares the names of fields and endpoints. It splits them into words, and recognises misspellings and synonyms.
//!
//! Every list here is a string of lower-case singular words, separated by spaces.

/// Longer names are not compared, which bounds the work for one name.
const COMPARED_BYTES_MAX: usize = 64;

/// Words that decorate a name without changing what it refers to, as in `table_name` or `filter_by_tag`.
const FILLERS: &str = "id uuid uid name key code by filter only with for str string text expr expression list the";

/// An endpoint whose name has one of these verbs counts as destructive, even if it is not declared `destructive`.
const DESTRUCTIVE: &str = "delete remove drop truncate clear purge erase destroy wipe flush forget prune revoke cancel";

/// Each entry has the stem (see [`stem`]) of a target or filter field, and the synonyms that callers use for it.
const SYNONYMS: &[(&str, &str)] = &[
    ("id", "id uuid uid guid identifier pk"),
    ("key", "key id name k"),
    ("name", "name id key"),
    ("query", "q filter where search find condition criteria criterion match selector term keyword sql predicate"),
    ("path", "name key id file filepath pathname folder dir directory prefix object location field"),
    ("table", "collection coll tbl db database bucket model entity"),
    ("project", "bucket namespace workspace repo repository container proj"),
    ("index", "idx collection table position pos"),
    ("prefix", "start startwith beginwith begin pattern match filter q query search where path folder dir directory"),
    ("topic", "channel subject queue stream thread"),
    ("channel", "topic room stream"),
    ("group", "room channel consumer consumergroup queue"),
    ("user", "uid member owner account"),
    ("username", "user login handle name"),
    ("email", "mail emailaddress"),
    ("player", "user account"),
    ("tag", "label category"),
    ("category", "type kind tag genre topic"),
    ("type", "kind category"),
    ("status", "state"),
    ("parent", "replyto inreplyto"),
    ("purpose", "scope"),
    ("reference", "ref"),
    ("shorturl", "url link short shortlink slug"),
    ("short", "url link shortlink slug"),
    ("location", "timezone tz zone city place"),
    ("region", "state province subdivision county"),
    ("lang", "language locale"),
    ("date", "day"),
    ("from", "start since begin after source src sender startdate starttime startat fromdate datefrom fromtime"),
    ("to", "end until till before destination dest target recipient email enddate endtime endat todate dateto totime"),
    ("after", "since lastevent last afterevent"),
    ("before", "until"),
    ("center", "centre lat latitude lon lng longitude point"),
    ("radius", "distance"),
    ("ifversion", "version expectedversion ifmatch etag"),
    ("ifmatch", "etag ifversion"),
    ("version", "ifversion expectedversion ifmatch"),
];

/// Returns whether the space-separated `list` contains `word`.
pub fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}

/// Returns whether a word of `name` is a verb such as `delete`.
pub fn has_destructive_verb(name: &str) -> bool {
    words(name).iter().any(|word| has(DESTRUCTIVE, word))
}

/// Splits a name in any case convention into lower-case singular words: `walletIDs` gives `wallet` and `id`.
pub fn words(name: &str) -> Vec<String> {
    if name.len() > COMPARED_BYTES_MAX {
        return vec![];
    }
    let mut spaced = String::new();
    let mut after_lower = false;
    for letter in name.chars() {
        if letter.is_uppercase() && after_lower {
            spaced.push(' ');
        }
        after_lower = letter.is_lowercase();
        spaced.extend(letter.to_lowercase());
    }
    spaced.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).map(singular).collect()
}

fn singular(word: &str) -> String {
    match (word.strip_suffix("ies"), word.strip_suffix('s')) {
        (Some(stem), _) => format!("{stem}y"),
        (_, Some(stem)) if stem.len() > 1 && !stem.ends_with(['s', 'u']) => stem.to_string(),
        _ => word.to_string(),
    }
}

/// Returns what a name refers to: its words without fillers and without the service's name. If that leaves nothing,
/// as for `wallet_id` in the service `wallet`, the stem is the last word.
pub fn stem(words: &[String], service: &str) -> String {
    let joined = words.concat();
    // `tablename` and `walletid` have no separator to split at.
    let unseparated = ["name", "id"].into_iter().find_map(|suffix| {
        let start = joined.strip_suffix(suffix).filter(|start| words.len() == 1 && start.len() > 3)?;
        (joined != "username").then(|| [start.to_string(), suffix.to_string()])
    });
    let words = unseparated.as_ref().map_or(words, |split| &split[..]);
    let stem: String =
        words.iter().filter(|word| !has(FILLERS, word) && *word != service).map(String::as_str).collect();
    if stem.is_empty() { words.last().cloned().unwrap_or_default() } else { stem }
}

/// Returns whether callers use the stem `given` where this API has the stem `declared`.
pub fn is_synonym(given: &str, declared: &str) -> bool {
    SYNONYMS.iter().any(|(stem, others)| *stem == declared && has(others, given))
}

/// Returns whether two names differ only in case, separators, singular or plural form, or a typing mistake.
pub fn is_misspelling(given: &str, declared: &str) -> bool {
    is_near(&words(given).concat(), &words(declared).concat())
}

/// Returns whether two names, written without separators, are equal except for a typing mistake.
pub fn is_near(given: &str, declared: &str) -> bool {
    let mistakes_max = match declared.len() {
        0..=2 => 0,
        3..=8 => 1,
        _ => 2,
    };
    if given.is_empty() || given.len().abs_diff(declared.len()) > mistakes_max {
        return false;
    }
    // Changing one letter turns a short word into a different word (`date`, `data`), so short names must have the same
    // letters.
    let is_substitution = given.len() == declared.len() && strsim::hamming(given, declared) == Ok(1);
    strsim::osa_distance(given, declared) <= mistakes_max && !(declared.len() <= 4 && is_substitution)
}
