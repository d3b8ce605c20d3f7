//! `commons docs` prints and searches the manual. It needs no node.

use node_command::failure::Failure;
use node_command::output;
use node_server::manual::{self, Page};
use std::cmp::Reverse;

pub const EXAMPLES: &str = "\
Examples:
  commons docs                  the table of contents
  commons docs guides/files     one page
  commons docs signed link      the pages that contain both words";

const MATCHES_MAX: usize = 20;
const EXCERPT_CHARS_MAX: usize = 120;

pub fn run(words: &[String]) -> Result<(), Failure> {
    let pages = manual::pages().ok_or_else(|| Failure::Run(manual::ABSENT.into()))?;
    let asked = words.join(" ");
    let topic = topic(if words.is_empty() { manual::CONTENTS } else { &asked });
    let lines = match named(pages, &topic).as_slice() {
        [page] => {
            output::line(page.text().trim_end());
            if page.path == manual::CONTENTS {
                output::remark("\nto read a page, run `commons docs PAGE`; to search, run `commons docs WORDS`");
            }
            return Ok(());
        }
        [] => search(pages, &topic),
        several => several.iter().map(|page| format!("{}: {}", name(page), page.title())).collect(),
    };
    if lines.is_empty() {
        return Err(Failure::Run(format!("no page matches {asked:?}; `commons docs` lists the pages")));
    }
    lines.iter().take(MATCHES_MAX).for_each(|line| output::line(line));
    if lines.len() > MATCHES_MAX {
        output::remark(&format!("these are the best of {} pages; add a word to narrow the search", lines.len()));
    }
    output::remark("to read one of these pages, run `commons docs PAGE`");
    Ok(())
}

/// Returns the name by which a user asks for a page, such as `guides/files`.
fn name(page: &Page) -> &'static str {
    page.path.trim_end_matches(".md")
}

/// Converts what the user typed to lower case, and a link such as `../guides/files.md#limits` to a page's name.
fn topic(asked: &str) -> String {
    let asked = asked.to_lowercase();
    let path = asked.split_once(".md#").map_or(asked.as_str(), |(path, _)| path);
    path.trim_start_matches(['.', '/']).trim_start_matches("docs/").trim_end_matches(".md").into()
}

/// Returns the page with this path, or else all pages with this file name.
fn named<'a>(pages: &'a [Page], topic: &str) -> Vec<&'a Page> {
    if let Some(page) = pages.iter().find(|page| name(page).eq_ignore_ascii_case(topic)) {
        return vec![page];
    }
    pages.iter().filter(|page| name(page).rsplit('/').next() == Some(topic)).collect()
}

/// Returns a line for each page that contains all words of `query`, which is in lower case. Pages with the words in
/// their path or title come first, and then those that use the words most often. The many generated pages of services
/// and the internals come after the others that rank equally by title.
fn search(pages: &[Page], query: &str) -> Vec<String> {
    let words: Vec<&str> = query.split([' ', '/']).filter(|word| !word.is_empty()).collect();
    let words_in = |text: &str| {
        let text = text.to_lowercase();
        words.iter().filter(|word| text.contains(**word)).count()
    };
    let mut found = Vec::new();
    for page in pages {
        let text = page.text();
        let searched = format!("{} {text}", name(page)).to_lowercase();
        let uses_of_rarest_word = words.iter().map(|word| searched.matches(*word).count()).min().unwrap_or(0);
        if uses_of_rarest_word == 0 {
            continue;
        }
        let is_in_title = words_in(&format!("{} {}", name(page), page.title())) == words.len();
        let is_primary = !page.path.starts_with("services/") && !page.path.starts_with("internals/");
        let best_line = text.lines().min_by_key(|line| Reverse(words_in(line))).unwrap_or_default();
        let line = format!("{}: {}", name(page), excerpt(best_line));
        found.push((Reverse((is_in_title, is_primary, uses_of_rarest_word)), line));
    }
    found.sort();
    found.into_iter().map(|(_, line)| line).collect()
}

fn excerpt(line: &str) -> String {
    let line = line.trim_start_matches('#').trim();
    match line.char_indices().nth(EXCERPT_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGES: &[Page] = &[
        Page { path: "README.md", source: "# Manual\n" },
        Page { path: "apps.md", source: "# Apps\nAn app has files.\nIts files have a signed link.\n" },
        Page { path: "guides/files.md", source: "# Uploads\n<!-- test set-up\nhidden\n-->\n" },
        Page { path: "guides/rules.md", source: "# Rules\nA link.\n" },
        Page { path: "reference/apps.md", source: "# Limits of apps\n" },
        Page { path: "reference/rules.md", source: "# The rule language\n" },
    ];

    #[test]
    fn a_page_is_found_by_its_path_its_file_name_or_a_link() {
        let paths = |asked: &str| named(PAGES, &topic(asked)).iter().map(|page| page.path).collect::<Vec<_>>();
        for asked in ["files", "Files.md", "guides/files", "docs/guides/files.md", "../guides/files.md#limits"] {
            assert_eq!(paths(asked), ["guides/files.md"], "{asked}");
        }
        assert_eq!(paths(manual::CONTENTS), ["README.md"]);
        assert_eq!(paths("apps"), ["apps.md"]);
        assert_eq!(paths("rules"), ["guides/rules.md", "reference/rules.md"]);
        assert!(paths("file").is_empty());
    }

    #[test]
    fn a_search_finds_the_pages_that_show_every_word() {
        assert_eq!(search(PAGES, "link signed"), ["apps: Its files have a signed link."]);
        assert_eq!(search(PAGES, "file"), ["guides/files: Uploads", "apps: An app has files."]);
        assert_eq!(search(PAGES, "guides/rule"), ["guides/rules: Rules"]);
        assert!(search(PAGES, "hidden").is_empty() && search(PAGES, "").is_empty());
    }
}
