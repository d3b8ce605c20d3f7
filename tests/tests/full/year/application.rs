//! The releases of a small shop, and the commands that push them.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;
use tests::cli::CommandOutput;
use tests::cluster::Cluster;
use tests::http::Http;
use tests::{binary, wait};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

/// Each release includes the changes of those before it.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub enum Release {
    First,
    Renamed,
    RequiredField,
    Filled,
    Cents,
    UniqueOverDuplicates,
    WithoutDuplicates,
    Split,
    RenamedAgain,
    Unhealthy,
}
use Release::*;

const MIGRATIONS: [(Release, &str); 4] = [
    (Filled, "export const fills = ['slug']; export const convert = (item) => ({ slug: item.name.toLowerCase() });"),
    (Cents, "export const convert = (item) => ({ price: Number(item.price) * 100 });"),
    (
        WithoutDuplicates,
        "export async function migrate() {
           const { records } = await commons.call('db', 'Read', { table, query: 'code == \"same\"', limit: 100 });
           for (const { id } of records) await commons.call('db', 'Update', { table, id, record: { code: id } });
         }",
    ),
    (
        Split,
        "export function convert({ id, city }, { put }) { put('places', { id, city }); return { city: undefined }; }",
    ),
];

/// A project's folder, and the account that it is pushed to.
pub struct Shop {
    folder: PathBuf,
    pub http: Http,
}

impl Shop {
    pub async fn new(cluster: &Cluster, account: &str) -> Result<Shop> {
        cluster.http(0).call_account("Create", json!({ "account": account })).await?;
        let http = cluster.http(0).new_token(account, &["*", "account"]).await?;
        Ok(Shop { folder: cluster.nodes[0].path(account), http })
    }

    pub fn check_out(&self, release: Release) -> Result<()> {
        let since = |first: Release, new: &'static str, old: &'static str| if release >= first { new } else { old };
        let name = since(RenamedAgain, "label", since(Renamed, "name", "title"));
        let required = [since(RequiredField, ", 'status'", ""), since(Filled, ", 'slug'", "")].concat();
        let file = [
            "name = 'shop'\n[apps.site]\nfolder = 'site'",
            "[functions.write]\nfile = 'write.js'\nscopes = ['db']\n[databases.shop.tables.items]",
            &format!("schema.required = ['{name}', 'price'{required}]"),
            &format!("schema.properties.price.type = '{}'", since(Cents, "integer", "string")),
            since(Renamed, "renamed.title = 'name'", ""),
            since(RenamedAgain, "renamed.name = 'label'", ""),
            since(RequiredField, "backfill.status = 'open'\ndropped = ['legacy']", ""),
            since(UniqueOverDuplicates, "indexes = [{ fields = ['code'], unique = true }]", ""),
            since(Split, "[databases.shop.tables.places]\nschema.required = ['city']", ""),
        ];
        let fields = [
            &format!("id, code: id, edits: 0, {name}: `Item-${{n}}`,"),
            since(RequiredField, "status: 'open',", "legacy: true,"),
            since(Filled, "slug: `item-${n}`,", ""),
            since(Cents, "price: n * 100,", "price: String(n),"),
            since(Split, "", "city,"),
        ];
        let code = format!(
            "export default {{ async fetch(request) {{
               const {{ n }} = await request.json(), id = `i${{n}}`, city = `City ${{n}}`;
               await commons.call('db', 'Transact', {{ database: 'shop', writes: [
                 {{ op: 'create', table: 'items', record: {{ {} }} }},
                 {{ op: 'update', table: 'items', id: `i${{n % 100}}`, increment: {{ edits: 1 }} }}, {}
               ] }});
               return Response.json({{}});
             }} }}",
            fields.concat(),
            since(Split, "{ op: 'create', table: 'places', record: { id, city } }", ""),
        );
        let app =
            format!("export default () => new Response('{name}', {{ status: {} }})", since(Unhealthy, "500", "200"));
        let mut files =
            vec![("commons.toml".into(), file.join("\n")), ("write.js".into(), code), ("site/app.js".into(), app)];
        for (number, (_, source)) in (1..).zip(MIGRATIONS).filter(|(_, (first, _))| release >= *first) {
            files.push((format!("migrations/{number}.js"), format!("export const table = 'shop/items';\n{source}")));
        }
        let _ = std::fs::remove_dir_all(&self.folder);
        for (path, content) in files {
            let path = self.folder.join(path);
            std::fs::create_dir_all(path.parent().context("the path has no parent")?)?;
            std::fs::write(path, content)?;
        }
        Ok(())
    }

    /// Returns a command that reaches the cluster only through an HTTP port.
    fn command(&self, verb: &str) -> Result<Command> {
        let mut command = Command::new(binary::commons()?);
        command.arg(verb).arg(&self.folder).args(["--node", &format!("http://{}", self.http.at), "--token"]);
        command.args(&self.http.token).env("COMMONS_WASM_CACHE", binary::wasm_cache()?);
        command.env("COMMONS_TEST_LOOPBACK_ONLY", "1").kill_on_drop(true);
        Ok(command)
    }

    /// Runs a command that must exit with `code`, and returns its messages.
    pub async fn run(&self, verb: &str, code: i32) -> Result<String> {
        let output = CommandOutput::from(self.command(verb)?.output().await?);
        ensure!(output.code == Some(code), "{verb} exited with {:?}:\n{}{}", output.code, output.out, output.err);
        Ok(output.err)
    }

    /// Kills a push `delay` after it has begun a stage. Returns whether it was still running then.
    pub async fn kill_push(&self, stage: &str, delay: Duration) -> Result<bool> {
        let mut push = self.command("push")?.stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
        let (mut lines, mut log) = (BufReader::new(push.stderr.take().context("no pipe")?).lines(), String::new());
        while let Some(line) = lines.next_line().await? {
            if line.ends_with(&format!(": {stage}")) {
                wait::pass(delay).await;
                push.start_kill()?;
            }
            log += &(line + "\n");
        }
        let code = push.wait().await?.code();
        ensure!(matches!(code, None | Some(0)), "the push failed before it was killed in {stage}:\n{log}");
        Ok(code.is_none())
    }

    /// Returns all records of a table in the order of their ids, without the fields that `db` adds.
    pub async fn records(&self, table: &str) -> Result<Vec<Value>> {
        let (mut records, mut request) = (vec![], json!({ "table": table, "limit": 1000 }));
        while request["cursor"] != "" {
            let page = self.http.call("/v1/db/Read", &request).await?.done()?;
            records.extend(page["records"].as_array().context("no records")?.iter().cloned());
            request["cursor"] = page["cursor"].as_str().unwrap_or_default().into();
        }
        for record in records.iter_mut().filter_map(Value::as_object_mut) {
            record.retain(|field, _| !field.starts_with('_'));
        }
        records.sort_by_key(|record| record["id"].as_str().and_then(|id| id[1..].parse::<u64>().ok()));
        Ok(records)
    }
}
