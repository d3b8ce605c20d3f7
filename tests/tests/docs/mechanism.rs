//! Tests the manual's test itself, on small pages that need no node.

use crate::page::Page;
use crate::reader;
use anyhow::Result;

async fn failures(text: &str) -> Result<Vec<String>> {
    let page = Page { nodes: 0, ..Page::parse("page.md", text)? };
    reader::follow(&tests::binary::commons()?, "page.md", &page).await
}

const WORKING: &str = r#"
<!-- test set-up
```console
$ mkdir shop; cd shop; export WHO=Ann
```
-->

1. Save this file:

   **`lib/greet.js`**

   ```js
   export const greet = (name) =>
     `Hello, ${name}'s $HOME`;
   ```

```js
throw new Error("a block without `run` is only shown");
```

```js run
import { greet } from "./lib/greet.js";
const { WHO: who } = await Promise.resolve(process.env);
let count = 1;
const counted = () => count;
console.log(greet(who));
```

It prints:

```text output
Hello, Ann's $HOME
```

**`lib/greet.js`**

```diff
 export const greet = (name) =>
-  `Hello, ${name}'s $HOME`;
+  `Goodbye, ${name}`;
```

```js run
import { greet } from "./lib/greet.js";
count += 1;
console.log(greet(who), counted());
```

```text output
Goodbye, Ann 2
```

**`README.md`**:

````md
```console
$ false
```
````

```console
$ cat ~/shop/lib/greet.js ~/shop/README.md | wc -l
5
```
"#;

#[tokio::test]
async fn commands_files_diffs_and_scripts_build_on_each_other() -> Result<()> {
    assert_eq!(Page::parse("page.md", WORKING)?.steps.len(), 7);
    assert_eq!(failures(WORKING).await?, [""; 0]);
    Ok(())
}

#[tokio::test]
async fn a_variable_that_is_declared_again_with_the_same_value_replaces_the_earlier_one() -> Result<()> {
    let scripts = ["let n = 0;", "let n = 0; const add = () => n++;", "add(); console.log(n);"];
    let page = scripts.map(|code| format!("```js run\n{code}\n```\n")).concat() + "```text output\n1\n```";
    assert_eq!(failures(&page).await?, [""; 0]);
    Ok(())
}

#[tokio::test]
async fn a_step_that_fails_names_its_page_and_line() -> Result<()> {
    for (text, line, says) in [
        ("**`a`**\n```text\none\n```\n**`a`**\n```diff\n-two\n```", 6, "the diff does not apply"),
        ("**`a`**\n```diff\n+one\n```", 2, "cannot read the file"),
        ("<!--\n```console\n$ false\n```\n-->", 3, "exit code 1"),
        ("\n```js run\nawait 1;\nthrow new Error();\n```\n```text output\n…\n```", 2, "at page.md:4:"),
        ("```js run\nconst = 1;\n```", 1, "SyntaxError"),
        ("```js run\nPromise.reject(new Error('not awaited'));\n```", 1, "not awaited"),
        ("```js run\nconsole.log(1);\n```\n```text output\n2\n```", 1, "expected:\n2\nactual:\n1"),
        ("```js run\nconsole.warn('not shown');\n```", 1, "actual:\nnot shown"),
    ] {
        let failures = failures(text).await?;
        let is_right = |failure: &str| failure.starts_with(&format!("page.md:{line}\n")) && failure.contains(says);
        assert!(matches!(&failures[..], [failure] if is_right(failure)), "{text}\n{failures:#?}");
    }
    Ok(())
}

#[test]
fn a_mistake_in_the_form_is_reported_and_not_skipped() {
    for (text, says) in [
        ("```diff\n+a\n```", "page.md:1: a diff needs"),
        ("**`a.js`**\n\nText.\n```js\n```", "page.md:1: no block follows"),
        ("**`../a`**\n```text\n```", "page.md:2: the file must be"),
        ("**`a.js`**\n```js run\n```", "page.md:2: a block with a file name"),
        ("```js rum\n```", "page.md:1: unknown kind"),
        ("```js\n```\n```text output\n1\n```", "page.md:3: this output follows no"),
        ("```js run\n```\n```text output\n1\n```\n```text output\n2\n```", "page.md:6: this output follows no"),
        ("\n```js run\n", "page.md:2: the block is not closed"),
        ("<!-- test set-up\n```js run\n```", "page.md:1: the comment is not closed"),
        ("<!--\n```js run\nwhile (n-->0);\n```\n-->", "page.md:2: `-->`"),
    ] {
        let error = Page::parse("page.md", text).err().map(|error| format!("{error:#}")).unwrap_or_default();
        assert!(error.starts_with(says), "{text}\n{error}");
    }
}
