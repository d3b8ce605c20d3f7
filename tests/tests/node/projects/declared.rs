//! Renamed, backfilled and dropped fields in a project, and in the other commands that handle records.

use super::*;

const BEFORE: &str = r#"[databases.app.tables.posts]
schema = { properties = { zip.type = "string", legacy = {} }, required = ["zip"], additionalProperties = false }
indexes = [{ fields = ["lower(zip)"], unique = true }, { fields = ["legacy", "zip desc"] }, { fields = ["zip desc"] }]
"#;
const AFTER: &str = r#"[databases.app.tables.posts]
schema = { properties = { code.type = "string", state = {} }, required = ["code"], additionalProperties = false }
indexes = [{ fields = ["lower(code)"], unique = true }]
"#;
const CHANGES: &str = "renamed.zip = \"code\"\nbackfill.state = \"open\"\ndropped = [\"legacy\"]\n";

#[tokio::test]
async fn a_rollback_keeps_both_names_and_is_refused_after_a_drop() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "reverted").await?;
    let count = async |query: &str| -> Result<Value> {
        Ok(project.call("db.Count", json!({"table": "app/posts", "query": query})).await?["count"].take())
    };
    project.write("commons.toml", BEFORE)?;
    project.done("push")?;
    project.call("db.Create", json!({"table": "app/posts", "record": {"zip": "1"}})).await?;
    project.write("commons.toml", format!("{}renamed.zip = \"code\"", BEFORE.replace("zip", "code")))?;
    project.done("push")?;
    project.done("rollback")?;
    project.call("db.Create", json!({"table": "app/posts", "record": {"code": "2"}})).await?;
    assert_eq!(count("zip == code").await?, 2);
    project.write("commons.toml", BEFORE)?;
    project.done("push")?;
    assert_eq!(count("exists(zip)").await?, 2);

    project.write("commons.toml", [AFTER, CHANGES].concat())?;
    project.done("push")?;
    let refused = project.run("rollback")?;
    assert_ne!(refused.code, Some(0));
    assert_has(&refused.err, &["legacy has been dropped"]);
    assert_eq!(count("exists(code) and state == 'open'").await?, 2);

    project.write("commons.toml", [AFTER, &CHANGES.replace("dropped", "# dropped")].concat())?;
    project.done("push")?;
    project.done("rollback")?;
    assert_has(&project.refused("rollback --force")?, &["legacy has been dropped"]);
    node.check_no_panic()
}

#[tokio::test]
async fn declared_changes_reach_indexes_sql_files_and_types() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "declared").await?;
    let token = project.http.token.clone().unwrap_or_default();
    let command = |words: &[&str]| -> Result<String> {
        let done = commons_in(vec![], [&["--node", &*project.node, "--token", &*token][..], words].concat())?;
        assert_eq!(done.code, Some(0), "{done:?}");
        Ok(done.out)
    };
    let folder = project.folder.display().to_string();
    let import = |row: &str| {
        project.write("old.csv", format!("id,zip,legacy\n{row}\n"))?;
        command(&["db", "import", "app/posts", &format!("{folder}/old.csv")])
    };
    project.write("commons.toml", BEFORE)?;
    project.done("push")?;
    import("a,10115,x")?;
    project.write("commons.toml", [AFTER, CHANGES].concat())?;
    project.done("push")?;
    assert_has(&project.run("push")?.err, &["up to date"]);
    import("b,20095,y")?;

    let exported: Value = serde_json::from_str(&command(&["db", "export", "app/posts", "--format", "json"])?)?;
    let expected = [("a", "10115"), ("b", "20095")].map(|(id, code)| json!({"id": id, "code": code, "state": "open"}));
    assert_eq!(exported, json!(expected));
    let sql = json!({"database": "app", "sql": "SELECT code, state, legacy FROM posts WHERE zip = '10115'"});
    assert_eq!(project.call("db.Sql", sql).await?["rows"], json!([["10115", "open", null]]));
    let indexes = project.call("db.DescribeTable", json!({"table": "app/posts"})).await?["indexes"].take();
    assert_eq!(json!([indexes[0]["field"], indexes[1]["field"], indexes[2]]), json!(["lower(code)", "code", null]));
    assert_has(&command(&["types", &folder])?, &["code: string", "state: unknown", "state?: unknown"]);
    let copy = project.with_folder("copy");
    copy.done("pull")?;
    assert_has(&std::fs::read_to_string(copy.folder.join("commons.toml"))?, &["renamed", "backfill", "dropped"]);

    project.write("commons.toml", BEFORE)?;
    assert_has(&project.refused("push")?, &["zip is the old name of code"]);
    project.write("commons.toml", AFTER)?;
    project.done("push")?;
    assert_eq!(project.call("db.Read", json!({"table": "app/posts"})).await?["records"], exported);
    node.check_no_panic()
}

#[tokio::test]
async fn rows_without_ids_are_recognised_after_a_rename() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "sheets").await?;
    let (token, file) =
        (project.http.token.clone().unwrap_or_default(), project.folder.join("a.csv").display().to_string());
    let import = |keys: &str, sheet: &str| {
        project
            .write("commons.toml", format!("[databases.app.tables.posts]\nschema.properties.Title = {{}}\n{keys}"))?;
        project.done("push")?;
        project.write("a.csv", sheet)?;
        commons_in(vec![], ["--node", &*project.node, "--token", &*token, "db", "import", "app/posts", &*file])
    };
    let (before, after) = ("schema.properties.price.type = 'number'", "schema.properties.cost.type = 'number'");
    let during = format!("{after}\nrenamed.price = 'cost'");
    import(before, "Title,Price\nA,1\nA,1")?;
    for (keys, sheet, expected) in [
        (&*during, "Title,Cost\nA,1\nA,1\nB,2", "imported: 1, already there: 2"),
        (&*during, "Title,Price\nA,1\nA,1\nB,2", "imported: 0, already there: 3"),
        (after, "Title,Cost\nA,1\nA,1\nB,2\nA,1", "imported: 1, already there: 3"),
    ] {
        assert_has(&import(keys, sheet)?.out, &[expected]);
    }
    assert_has(&import(after, "Title,Price\nC,3")?.err, &["price was renamed to cost"]);
    assert_eq!(project.call("db.Count", json!({"table": "app/posts"})).await?["count"], 4);
    node.check_no_panic()
}

#[tokio::test]
async fn an_older_migration_uses_an_old_name_and_a_reference_that_the_same_push_drops() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "several").await?;
    project.write("commons.toml", format!("{BEFORE}references.legacy = \"posts unset\""))?;
    project.done("push")?;
    project.call("db.Create", json!({"table": "app/posts", "record": {"id": "a", "zip": "1", "legacy": "a"}})).await?;
    let migration = r#"export async function migrate() {
        const { records, versions } = await commons.call("db", "Read", { table: "app/posts", expand: ["legacy"] });
        const { _expand, ...record } = records[0];
        await commons.call("db", "Update", { table: "app/posts", record: { ...record, zip: _expand.legacy.zip + 0 }, if_version: versions[0] });
    }"#;
    project.write("migrations/1-zip.js", migration)?;
    project.write("commons.toml", [AFTER, CHANGES].concat())?;
    project.done("push")?;
    let exported = project.call("db.ExportDatabase", json!({"database": "app"})).await?;
    assert_eq!(exported["records"], json!([{"id": "a", "code": "10", "state": "open"}]));
    node.check_no_panic()
}

#[tokio::test]
async fn going_back_neither_repeats_a_drop_nor_switches_to_a_name_that_is_gone() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "reused").await?;
    let file = |keys: &str| project.write("commons.toml", format!("[databases.app.tables.posts]\n{keys}"));
    for keys in ["dropped = ['fax']", "rules.read = 'true'"] {
        file(keys)?;
        project.done("push")?;
    }
    project.post(json!({"fax": "new"})).await?;
    project.done("rollback")?;
    assert_eq!(project.call("db.Read", json!({"table": "app/posts"})).await?["records"][0]["fax"], "new");

    file("renamed.user = 'owner'")?;
    project.done("push")?;
    for keys in ["rules.read = 'user == $user'", "indexes = [{ fields = ['user desc'] }]", "search = ['user']"] {
        file(keys)?;
        assert_has(&project.refused("push")?, &["user is the old name of owner", "nothing was changed"]);
    }
    file("rules.read = 'owner == $user and role == \"user\"'")?;
    project.done("push")?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_rollback_neither_opens_a_backfilled_field_nor_fills_later_records() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "filled").await?;
    let push = |keys: &str| {
        let closed = "schema.additionalProperties = false\nschema.properties.title = {}";
        let file = format!("[databases.app.tables.posts]\n{closed}\n{keys}");
        project.write("commons.toml", file).and_then(|()| project.done("push"))
    };
    let role = "schema.properties.role = {}\nfields.role = 'server'";
    push("")?;
    project.post(json!({"title": "early"})).await?;
    push(&format!("{role}\nbackfill.role = 'founder'"))?;
    project.done("rollback")?;
    let schema = project.call("db.DescribeDatabase", json!({"database": "app"})).await?;
    assert_eq!(schema["tables"]["posts"]["fields"], json!({"role": "server"}));

    push(&format!("{role}\nbackfill.role = 'founder'"))?;
    push(role)?;
    project.done("rollback --dry-run")?;
    project.post(json!({"title": "late"})).await?;
    assert_has(&project.refused("rollback")?, &["would fill every record that lacks role"]);
    node.check_no_panic()
}

#[tokio::test]
async fn a_rollback_does_not_expose_a_field_that_came_with_a_stricter_rule() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "stricter").await?;
    let table = "[databases.app.tables.posts]\nschema.properties.title = {}\nschema.properties.owner = {}";
    for keys in ["rules.read = 'true'", "rules.read = 'owner == $user'\nschema.properties.note = {}"] {
        project.write("commons.toml", format!("{table}\n{keys}"))?;
        project.done("push")?;
    }
    project.post(json!({"title": "public"})).await?;
    project.done("rollback --dry-run")?;
    project.post(json!({"note": "private"})).await?;
    assert_has(&project.refused("rollback")?, &["read rule `true`", "newer field note"]);
    project.done("rollback --force")?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_rollback_does_not_expose_a_field_that_came_with_a_stricter_lookup() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "lookup").await?;
    for (condition, keys) in [("", ""), (" and admin == true", "schema.properties.note = {}")] {
        let lookup = format!("[databases.app]\nlookups.own = 'members.team where user == $user{condition}'");
        let tables = "tables.members = {}\n[databases.app.tables.posts]\nrules.read = 'team in $own'";
        project.write("commons.toml", format!("{lookup}\n{tables}\nschema.properties.team = {{}}\n{keys}"))?;
        project.done("push")?;
    }
    project.post(json!({"note": "private"})).await?;
    assert_has(&project.refused("rollback")?, &["read rule `team in $own`", "newer field note"]);
    node.check_no_panic()
}

/// Waits until the function `log` has handled its events.
async fn handled(project: &Project) -> Result<()> {
    let is_idle = || async {
        Ok(project.call("function.Backlog", json!({"name": "log"})).await?["oldest"].is_null().then_some(()))
    };
    tests::wait::until("no event waits", std::time::Duration::from_secs(120), is_idle).await
}

#[tokio::test]
async fn a_consumer_does_not_start_to_use_a_field_that_its_waiting_events_lack() -> Result<()> {
    let node = node().await?;
    let fill = "export const table = 'app/posts', fills = ['fee'], convert = () => ({ fee: 0 })";
    for (account, keys, is_older) in [
        ("renamed", "renamed.price = 'fee'", true),
        ("filled", "", true),
        ("backfilled", "backfill.fee = 0", true),
        ("newer", "backfill.fee = 0", false),
    ] {
        let project = Project::new(&node, account).await?;
        let edit = |keys: &str, field: &str| {
            project.write("f.js", format!("// A fee.\nexport default () => {{ throw new Error('{field}') }}"))?;
            let consumer = "[functions.log]\nfile = 'f.js'\ntopic = 'posts'";
            project.write("commons.toml", format!("[databases.app.tables.posts]\ntopic = 'posts'\n{keys}\n{consumer}"))
        };
        for keys in ["", if is_older { "" } else { keys }] {
            edit(keys, "price")?;
            project.done("push")?;
        }
        for _ in 0..5 {
            project.call("event.Publish", json!({"topic": "posts", "message": {"record": {"price": 1}}})).await?;
        }
        if account == "filled" {
            project.write("migrations/1.js", fill)?;
        }
        for keys in [keys, ""] {
            edit(keys, "price")?;
            project.done("push")?;
        }
        edit("", "fee")?;
        // Waiting events get a renamed or backfilled field on delivery.
        if account == "filled" {
            assert_has(
                &project.refused("push")?,
                &["functions.log changes a line that may use `fee` of app/posts", "still waits"],
            );
        } else {
            project.done("push")?;
        }
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_push_warns_of_dead_letters_that_lack_a_filled_field() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "letters").await?;
    let consumer = "[functions.log]\nfile = 'f.js'\ntopic = 'posts'\nmax_attempts = 1";
    project.write("commons.toml", format!("[databases.app.tables.posts]\ntopic = 'posts'\n{consumer}"))?;
    project.write("f.js", "export default () => { throw new Error('down') }")?;
    project.done("push")?;
    project.call("event.Publish", json!({"topic": "posts", "message": {"record": {"price": 1}}})).await?;
    handled(&project).await?;
    let fill = "export const table = 'app/posts', fills = ['fee'], convert = () => ({ fee: 0 })";
    project.write("migrations/1.js", fill)?;
    project.done("push")?;
    project.write("f.js", "export default ({ body }) => ({ value: body.record.fee })")?;
    assert_has(&project.refused("push")?, &["a dead letter may lack it", "pass --force"]);
    node.check_no_panic()
}

#[tokio::test]
async fn a_consumer_does_not_change_together_with_the_records_in_its_events() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "waiting").await?;
    let edit = |keys: &str, field: &str| {
        project.write("f.js", format!("export default ({{ body }}) => ({{ value: body.record.{field} }})"))?;
        let consumer = "[functions.log]\nfile = 'f.js'\ntopic = 'posts'";
        project.write("commons.toml", format!("[databases.app.tables.posts]\ntopic = 'posts'\n{keys}\n{consumer}"))
    };
    edit("", "price")?;
    project.done("push")?;
    project.call("event.Publish", json!({"topic": "posts", "message": {"record": {"price": 1}}})).await?;
    for keys in ["renamed.price = 'fee'", "backfill.fee = 0"] {
        edit(keys, "fee")?;
        let printed = project.run("push --dry-run")?.err;
        assert!(printed.contains("would make 2 changes") && !printed.contains("--force"), "{printed}");
    }
    handled(&project).await?;
    for (keys, field) in [("renamed.price = 'fee'", "price"), ("", "fee")] {
        edit(keys, field)?;
        project.done("push")?;
    }
    project.done("rollback --dry-run")?;
    project.post(json!({"fee": 1})).await?;
    project.write(
        "migrations/1.js",
        "export const table = 'app/posts', fills = ['cents'], convert = () => ({ cents: 0 })",
    )?;
    edit("", "cents")?;
    assert_has(&project.refused("push")?, &["keep their old form", "functions.log changes together with app/posts"]);
    project.done("push --force")?;

    project.done("rollback")?;
    project.write(
        "migrations/1.js",
        "export const table = 'app/posts', fills = ['cents'], convert = () => ({ cents: 1 })",
    )?;
    assert_has(&project.run("push --dry-run")?.err, &["keep their old form", "was edited after it began"]);
    edit("dropped = ['fee']", "cents")?;
    assert_has(&project.refused("push")?, &["would delete the values of fee", "keep their old form"]);
    edit("dropped = ['fee']", "fee")?;
    for printed in [project.run("push --dry-run")?.err, project.refused("push")?, project.run("push --force")?.err] {
        assert_has(&printed, &["would delete the values of fee", "was edited after it had converted records"]);
    }
    node.check_no_panic()
}

#[tokio::test]
async fn dead_letters_are_replayed_with_a_renamed_field_and_repeat_no_write() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "replayed").await?;
    let gate = "await commons.secret.get({ key: 'open' })";
    let save =
        |table: &str, record: &str| format!("await commons.db.create({{ table: 'out/{table}', record: {record} }})");
    let handler = |body: String| format!("export default async ({{ body }}) => {{ {body}; return {{}} }}");
    // This function has written the whole record before it fails, so its retry must make the same write.
    let copier = handler(format!("{}; {gate}; {}", save("copies", "{ of: body.record }"), save("ends", "{ n: 1 }")));
    project.write("copy.js", copier)?;
    let push = |keys: &str, field: &str| {
        let value = format!("{{ id: 'a', value: body.record.{field} }}");
        project.write("log.js", handler(format!("{gate}; {}", save("logs", &value))))?;
        let settings = "topic = 'posts'\nmax_attempts = 1\nscopes = ['db', 'secret']";
        let consumers = ["log", "copy"].map(|name| format!("[functions.{name}]\nfile = '{name}.js'\n{settings}\n"));
        let table = format!("[databases.app.tables.posts]\ntopic = 'posts'\n{keys}\n");
        let table = table + "[databases.out.tables]\nlogs = {}\ncopies = {}\nends = {}\n";
        project.write("commons.toml", table + &consumers.concat())?;
        project.done("push")
    };
    let until_listed = async |endpoint: &str, request: Value, list: &str, count: usize| {
        let listed = || async {
            let found = project.call(endpoint, request.clone()).await?[list].take();
            Ok(found.get(count - 1).is_some().then_some(found))
        };
        tests::wait::until(list, std::time::Duration::from_secs(120), listed).await
    };
    push("", "price")?;
    project.post(json!({"price": 7})).await?;
    until_listed("event.DeadLetters", json!({"topic": "posts"}), "dead_letters", 2).await?;
    push("renamed.price = 'fee'", "fee")?;
    project.call("secret.Set", json!({"key": "open", "value": "yes"})).await?;
    for group in ["function:log", "function:copy"] {
        project.call("event.ReplayDeadLetters", json!({"topic": "posts", "group": group, "all": true})).await?;
    }
    assert_eq!(until_listed("db.Read", json!({"table": "out/logs"}), "records", 1).await?[0]["value"], 7);
    until_listed("db.Read", json!({"table": "out/ends"}), "records", 1).await?;
    assert_eq!(project.call("db.Count", json!({"table": "out/copies"})).await?["count"], 1);
    node.check_no_panic()
}

#[test]
fn the_types_leave_out_a_global_that_the_project_declares() -> Result<()> {
    let setup = Setup::new(Verb::Start)?;
    let path = setup.folder().display().to_string();
    std::fs::write(setup.folder().join("commons.toml"), "")?;
    for (own, has_client) in [
        ("", true),
        ("declare const commons: any;\nexport default () => 1;", true),
        ("declare const commons: any;", false),
        ("export {};\ndeclare global {\n  var commons: any;\n}", false),
    ] {
        std::fs::write(setup.folder().join("own.ts"), own)?;
        let types = commons_in(vec![], ["types", path.as_str()])?.out;
        assert_eq!((types.contains("ServerClient"), types.contains("ServerError")), (has_client, true), "{own}");
        std::fs::write(setup.folder().join("commons.d.ts"), types)?;
    }
    Ok(())
}

#[test]
fn the_types_return_integer_ids_as_text_and_take_numbers() -> Result<()> {
    let setup = Setup::new(Verb::Start)?;
    let project = r#"
        [databases.shop.tables.staff]
        schema.properties = { id = { type = "integer" }, boss = { type = "integer" } }
        references.boss = "staff""#;
    std::fs::write(setup.folder().join("commons.toml"), project)?;
    let types = commons_in(vec![], ["types", setup.folder().display().to_string().as_str()])?.out;
    assert_has(&types, &["id: string", "boss?: string", "boss?: (number | string)"]);
    Ok(())
}
