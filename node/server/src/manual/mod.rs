//! The manual: the Markdown pages of `docs/`, which `commons docs` prints and the HTTP listener serves.
//!
//! Only the `commons` binary embeds the pages, and it passes them to [`register`] when it starts. Editing a page
//! therefore does not recompile this crate. Other binaries have no manual.

mod visible;

use std::sync::OnceLock;

/// The path of the table of contents.
pub const CONTENTS: &str = "README.md";
/// What a binary without a manual answers.
pub const ABSENT: &str = "this binary was built without the manual; the full `commons` binary has it";

/// A page of the manual.
pub struct Page {
    /// The path below `docs/`, such as `guides/files.md`, or that of another page, such as `client/go/README.md`.
    pub path: &'static str,
    /// The file's content, which includes the blocks that only tests use.
    pub source: &'static str,
}

impl Page {
    /// Returns the Markdown that a reader should see.
    pub fn text(&self) -> String {
        visible::text(self.source)
    }

    /// Returns the first heading.
    pub fn title(&self) -> &'static str {
        self.source.lines().find_map(|line| line.strip_prefix("# ")).unwrap_or(self.path)
    }
}

static PAGES: OnceLock<&'static [Page]> = OnceLock::new();

/// Sets the manual of this process. Only the first call has an effect.
pub fn register(pages: &'static [Page]) {
    let _ = PAGES.set(pages);
}

/// Returns all pages, or `None` if this binary has no manual.
pub fn pages() -> Option<&'static [Page]> {
    PAGES.get().copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn readers_see_no_test_set_up() {
        for (source, text) in [
            ("a\n\n<!-- test set-up\n```console\n$ ls\n```\n-->\n\nb\n", "a\n\nb\n"),
            ("<!-- test nodes: 3 -->\n\n# a\n", "# a\n"),
            ("  ```js run\n  run\n  ```\n```text output\n1\n```\n", "  ```js\n  run\n  ```\n```text\n1\n```\n"),
        ] {
            assert_eq!(Page { path: "a.md", source }.text(), text);
        }
    }

    #[test]
    fn the_content_of_a_code_block_is_kept() {
        for source in ["```html\n<!-- a -->\n\n\n```\n", "````md\n```js run\n```\n<!-- a -->\n````\n"] {
            assert_eq!(Page { path: "a.md", source }.text(), source);
        }
    }
}
