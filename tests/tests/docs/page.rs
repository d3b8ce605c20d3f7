//! Finds the examples in a Markdown page, and decides whether an output matches the one that the page shows.

use crate::markdown::{self, Block};
use anyhow::{Context, Result, bail, ensure};
use std::path::{Component, Path};
use std::process::{Command, Stdio};

/// The runnable part of a page.
pub struct Page {
    /// The size of the `commons dev` cluster that runs before the first command.
    pub nodes: u16,
    pub steps: Vec<Step>,
}

/// Something that the reader of a page does.
pub enum Step {
    Command(Example),
    Edit(Edit),
    Script(Script),
}

/// A file to save, or a diff to apply to it.
pub struct Edit {
    /// The line of the opening fence.
    pub line: usize,
    /// The path, relative to the shell's current directory.
    pub file: String,
    pub text: String,
    pub is_diff: bool,
}

/// JavaScript to run, and the output that the page shows for it.
pub struct Script {
    /// The line of the opening fence.
    pub line: usize,
    pub code: String,
    pub output: String,
}

/// A command and the output that the page shows for it.
pub struct Example {
    /// The line of the page on which the command starts.
    pub line: usize,
    pub command: String,
    pub output: String,
    /// The command runs until the reader presses Ctrl-C.
    pub is_endless: bool,
}

impl Page {
    pub fn parse(name: &str, text: &str) -> Result<Page> {
        let mut page = Page { nodes: 1, steps: Vec::new() };
        if let Some(nodes) = text.lines().find_map(|line| line.strip_prefix("<!-- test nodes: ")) {
            let nodes = nodes.trim_end_matches(" -->").parse();
            page.nodes = nodes.with_context(|| format!("{name}: invalid number of test nodes"))?;
        }
        for block in markdown::blocks(name, text)? {
            let line = block.line;
            page.add(block).with_context(|| format!("{name}:{line}"))?;
        }
        Ok(page)
    }

    fn add(&mut self, Block { line, words, file, text }: Block) -> Result<()> {
        match (file, &words[..]) {
            (Some(_), ["console"] | [_, _, ..]) => bail!("a block with a file name is saved, so it cannot also run"),
            (Some(file), _) => {
                let is_inside = Path::new(file).components().all(|part| matches!(part, Component::Normal(_)));
                ensure!(is_inside, "the file must be in or below the current directory");
                self.steps.push(Step::Edit(Edit { line, file: file.into(), text, is_diff: words == ["diff"] }));
            }
            (None, ["diff"]) => bail!("a diff needs the name of its file above it"),
            (None, ["console"]) => {
                let examples = commands((line + 1..).zip(text.lines()))?;
                self.steps.extend(examples.into_iter().map(Step::Command));
            }
            (None, ["js", "run"]) => self.steps.push(Step::Script(Script { line, code: text, output: String::new() })),
            (None, [_, "output"]) => match self.steps.last_mut() {
                Some(Step::Script(script)) if script.output.is_empty() => script.output = text,
                _ => bail!("this output follows no `js run` block"),
            },
            (None, [] | [_]) => {}
            (None, _) => bail!("unknown kind of block: {}", words.join(" ")),
        }
        Ok(())
    }
}

fn commands<'a>(mut lines: impl Iterator<Item = (usize, &'a str)>) -> Result<Vec<Example>> {
    let mut examples: Vec<Example> = Vec::new();
    while let Some((line, text)) = lines.next() {
        if let Some(first) = text.trim_start().strip_prefix("$ ") {
            let mut command = first.to_string();
            while !is_complete(&command)? {
                let (_, next) = lines.next().with_context(|| format!("line {line}: the command is incomplete"))?;
                command = format!("{command}\n{next}");
            }
            // The test can replace an address with its own only if the command gives that address explicitly.
            let starts_node = command.contains("commons start") || command.contains("commons dev");
            let has_addresses = command.contains("--http") && command.contains("--listen");
            ensure!(!starts_node || has_addresses, "line {line}: a node in an example needs --http and --listen");
            examples.push(Example { line, command, output: String::new(), is_endless: false });
            continue;
        }
        let example = examples.last_mut().with_context(|| format!("line {line}: output without a command"))?;
        match text.trim() {
            "^C" => example.is_endless = true,
            _ => example.output += &format!("{text}\n"),
        }
    }
    Ok(examples)
}

/// Whether bash would run the command, rather than ask for another line.
fn is_complete(command: &str) -> Result<bool> {
    let mut check_syntax = Command::new("bash");
    check_syntax.args(["-n", "-c", command]).stderr(Stdio::null());
    Ok(!command.ends_with('\\') && check_syntax.status().context("cannot start bash")?.success())
}

/// Returns whether `actual` matches the output in `shown`. White space is ignored, and `…` matches any text.
pub fn matches(shown: &str, actual: &str) -> bool {
    let normalize = |text: &str| text.split_whitespace().collect::<String>().replace("localhost", "127.0.0.1");
    let (shown, actual) = (normalize(shown), normalize(actual));
    let Some((first, rest)) = shown.split_once('…') else { return shown == actual };
    let (middle, last) = rest.rsplit_once('…').unwrap_or(("", rest));
    let between = actual.strip_prefix(first).and_then(|text| text.strip_suffix(last));
    between.and_then(|text| middle.split('…').try_fold(text, |text, part| Some(text.split_once(part)?.1))).is_some()
}

#[test]
fn only_the_wildcard_and_white_space_may_differ() {
    for (shown, actual, expected) in [
        ("{\"a\": 1,\n \"b\": 2}", "{\"a\":1,\"b\":2}", true),
        ("a…c…e", "ab\ncde", true),
        ("…", "", true),
        ("", "an error", false),
        ("200", "2000", false),
        ("a…c", "abcd", false),
        ("ab…bc", "abc", false),
        ("…b…a…", "ab", false),
    ] {
        assert_eq!(matches(shown, actual), expected, "{shown:?} against {actual:?}");
    }
}

#[test]
fn commands_span_lines_and_other_fences_are_skipped() -> Result<()> {
    let text = "```sh\n$ no\n```\n```console\n$ for i in 1; do\n  echo\ndone\n  out\n$ tail \\\n -f x\n^C\n```\n";
    let page = Page::parse("page.md", text)?;
    let [Step::Command(first), Step::Command(second)] = &page.steps[..] else { bail!("expected two commands") };
    let found = [first, second].map(|e| (e.line, &*e.command, &*e.output, e.is_endless));
    assert_eq!(found, [(5, "for i in 1; do\n  echo\ndone", "  out\n", false), (9, "tail \\\n -f x", "", true)]);
    for wrong in ["output first", "$ echo 'open", "$ commons start --data d"] {
        assert!(Page::parse("page.md", &format!("```console\n{wrong}\n```\n")).is_err(), "{wrong}");
    }
    Ok(())
}
