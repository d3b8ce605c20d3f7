//! Finds the paths by which a Rust file refers to other parts of its crate. It reads tokens and does not expand macros.
//!
//! Paths are recorded from a *root*: the crate root, or a module whose children are checked on their own.

use super::scan::Line;
use super::workspace::File;

/// What one file contains, apart from its test code.
pub struct Source<'a> {
    pub file: &'a str,
    /// The file's module, from the root.
    pub module: Vec<String>,
    /// The paths that start with `crate` or `super`, and all imports, unless they lead out of the root.
    pub paths: Vec<Path>,
    /// The modules that the file declares under `#[cfg(test)]`, as paths from the root.
    pub test_modules: Vec<Vec<String>>,
    pub public_items: Vec<String>,
}

pub struct Path {
    /// The module in which the path is written.
    pub within: Vec<String>,
    /// The path from the root, without the `*` of a glob. A path into another crate is recorded as if it were a
    /// child of `within`.
    pub segments: Vec<String>,
    /// The name under which a `use` imports the path, or `*` for a glob import.
    pub imported_as: Option<String>,
    pub line: usize,
    pub is_excused: bool,
}

const ITEM_KINDS: &[&str] = &["const", "enum", "fn", "mod", "static", "struct", "trait", "type"];

/// Reads the file of `module`, which is a path from `root`. `root` is a path from the crate root.
pub fn read<'a>(file: &'a File, root: &[String], module: Vec<String>) -> Source<'a> {
    let lines = file.lines();
    let tokens = lines.iter().filter(|line| !line.test).flat_map(|line| split(&line.code).map(move |it| (it, line)));
    let (words, lines) = tokens.unzip();
    let source = Source { file: &file.path, module, paths: vec![], test_modules: vec![], public_items: vec![] };
    let mut reader = Reader { words, lines, at: 0, root, sees_root: false, root_name: None, source };
    reader.block(&reader.source.module.clone());
    reader.source
}

/// Splits code into names, `::` and single characters.
fn split(mut code: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        code = code.trim_start();
        let first = code.chars().next()?;
        let name = code.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(code.len());
        let token;
        (token, code) = code.split_at(if code.starts_with("::") { 2 } else { name.max(first.len_utf8()) });
        Some(token)
    })
}

struct Reader<'a, 'w> {
    words: Vec<&'w str>,
    /// The line of each word.
    lines: Vec<&'w Line<'w>>,
    at: usize,
    root: &'w [String],
    /// Whether the file has imported everything in the root, so that any path may start there.
    sees_root: bool,
    /// The name under which the file has imported the root itself.
    root_name: Option<String>,
    source: Source<'a>,
}

impl<'w> Reader<'_, 'w> {
    fn next(&mut self) -> Option<&'w str> {
        let word = *self.words.get(self.at)?;
        self.at += 1;
        Some(word)
    }

    /// Consumes the next word if it is `word`.
    fn take(&mut self, word: &str) -> bool {
        let is_next = self.words.get(self.at) == Some(&word);
        self.at += usize::from(is_next);
        is_next
    }

    /// Reads up to and including the brace that closes the current block.
    fn block(&mut self, within: &[String]) {
        loop {
            match self.words[self.at..] {
                [] | ["}", ..] => return self.at = self.words.len().min(self.at + 1),
                ["{", ..] => {
                    self.at += 1;
                    self.block(within);
                }
                ["mod", name, "{", ..] => {
                    self.at += 3;
                    self.block(&child(within, name));
                }
                ["#", "[", "cfg", "(", "test", ..] | ["#", "[", "cfg", "(", "all", "(", "test", ..] => {
                    self.skip_test_item(within);
                }
                // Skip `$crate` paths, because an exported macro's paths are dependencies of the code that calls it.
                ["$", "crate", ..] => self.at += 2,
                ["use", "$", "crate", ..] => self.at += 3,
                ["use", ..] => {
                    self.at += 1;
                    self.tree(within, [self.root, within].concat(), true);
                }
                ["crate" | "super", "::", ..] => self.tree(within, [self.root, within].concat(), false),
                [name, "::", ..] if self.root_name.as_deref() == Some(name) => {
                    self.at += 1;
                    self.tree(within, self.root.to_vec(), false);
                }
                [_, "::", ..] if self.sees_root => self.tree(within, self.root.to_vec(), false),
                ["pub", "const" | "async", "fn", name, ..] => self.public_item(name),
                ["pub", kind, name, ..] if ITEM_KINDS.contains(&kind) => self.public_item(name),
                _ => self.at += 1,
            }
        }
    }

    fn public_item(&mut self, name: &str) {
        self.source.public_items.push(name.into());
        self.at += 1;
    }

    /// Skips an item with its attributes. For a field or a variant, the rest of the enclosing block is skipped too.
    fn skip_test_item(&mut self, within: &[String]) {
        let mut depth = 0;
        while let Some(word) = self.next() {
            match word {
                "(" | "[" | "{" => depth += 1,
                ")" | "]" | "}" if depth == 0 => return self.at -= 1,
                ")" | "]" | "}" => depth -= 1,
                "mod" if depth == 0 => {
                    self.source.test_modules.extend(self.words.get(self.at).map(|name| child(within, name)));
                }
                _ => {}
            }
            if depth == 0 && matches!(word, ";" | "}") {
                return;
            }
        }
    }

    /// Reads a path that continues `segments`, or in an import a tree of them such as `a::{b, c::D as E}`.
    /// `segments` starts at the crate root.
    fn tree(&mut self, within: &[String], mut segments: Vec<String>, is_import: bool) {
        let Some(&line) = self.lines.get(self.at) else { return };
        let mut is_glob = false;
        self.take("::");
        while let Some(word) = self.next() {
            match word {
                "{" => {
                    while self.at < self.words.len() && !self.take("}") {
                        self.tree(within, segments.clone(), is_import);
                        self.take(",");
                    }
                    return;
                }
                "crate" => segments.clear(),
                "super" => drop(segments.pop()),
                "self" => {}
                "*" => is_glob = true,
                name => segments.push(name.into()),
            }
            if !self.take("::") {
                break;
            }
        }
        self.sees_root |= is_glob && segments == self.root;
        let alias = if self.take("as") { self.next() } else { is_glob.then_some("*") };
        let imported_as = alias.map(String::from).or_else(|| segments.last().cloned()).filter(|_| is_import);
        if is_import && !is_glob && segments == self.root {
            self.root_name.clone_from(&imported_as);
        }
        let Some(segments) = segments.strip_prefix(self.root).map(<[String]>::to_vec) else { return };
        let (within, is_excused) = (within.to_vec(), line.excused("cycle"));
        self.source.paths.push(Path { within, segments, imported_as, line: line.number, is_excused });
    }
}

fn child(module: &[String], name: &str) -> Vec<String> {
    [module, &[name.into()]].concat()
}
