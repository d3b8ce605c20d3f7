//! PocketBase's file brings field types, relations, users and files.

use super::*;

/// Returns the SQL of a file in the form of PocketBase 0.23, or in that of the releases before it.
fn file(is_old: bool) -> String {
    let mut fields = vec![
        json!({"name": "owner", "type": "relation", "collectionId": "U", "maxSelect": 1, "cascadeDelete": true}),
        json!({"name": "editor", "type": "relation", "collectionId": "U", "maxSelect": 1, "required": true}),
        json!({"name": "fans", "type": "relation", "collectionId": "U", "maxSelect": (!is_old).then_some(9)}),
        json!({"name": "state", "type": "select", "maxSelect": 1, "values": ["draft"]}),
        json!({"name": "done", "type": "bool"}),
        json!({"name": "cover", "type": "file", "maxSelect": 1}),
        json!({"name": "notes", "type": "file", "maxSelect": 3, "maxSize": 2, "mimeTypes": ["image/png"]}),
    ];
    let (list, password) = if is_old { ("schema", "passwordHash") } else { ("fields", "password") };
    if is_old {
        let old = |new: &Value| json!({"name": new["name"], "type": new["type"], "options": new});
        fields = fields.iter().map(old).collect();
    } else {
        fields.push(json!({"name": "updated", "type": "autodate", "onCreate": true, "onUpdate": true}));
    }
    let fields = Value::from(fields);
    format!(
        r#"create table _collections (id, name, type, {list}, listRule, viewRule, createRule, updateRule, deleteRule,
            options default '{{}}');
        insert into _collections (id, name, type, {list}, listRule) values ('C', 'clients', 'auth', '[]', null),
            ('U', 'users', 'auth', '[]', null), ('P', 'posts', 'base', '{fields}', 'owner = @request.auth.id');
        create table _params (secret);
        create table users (id text primary key, email text, verified, {password}, tokenKey, name text);
        insert into users values ('kim', 'kim@example.com', 1, '{HASH}', 'key', 'Kim'), ('lee', '', 0, '{HASH}', '', '');
        create table clients as select 'c' as id, email, 1 as verified, {password}, tokenKey from users where id = 'kim';
        create table posts (id text primary key, owner text, editor text, fans json, state text, done, cover text, updated,
            notes json);
        insert into posts values ('a', 'kim', 'kim', '["lee"]', 'draft', 1, 'a.txt', '2022-01-01 10:00:00.123Z',
                '["b.txt", "lost.txt"]'),
            ('b', '', 'kim', '[]', '', 0, '', '2022-01-01 10:00:00.123Z', '[]');"#
    )
}

#[tokio::test]
async fn both_forms_of_the_file_bring_types_relations_passwords_and_files() -> Result<()> {
    for is_old in [false, true] {
        let site = Site::start().await?;
        site.sqlite(&file(is_old))?;
        std::fs::create_dir_all(site.path("storage/P/a"))?;
        std::fs::write(site.path("storage/P/a/a.txt"), "hi")?;
        std::fs::write(site.path("storage/P/a/b.txt"), "bye")?;
        site.call("user/Import", json!({"users": [{"id": "other", "username": "other", "email": "kim@example.com"}]}))
            .await?;
        mentions(&site.run("db import d data.db", 2)?, &["another user with the email"]);
        site.call("user/Update", json!({"id": "other", "email": "other@example.com"})).await?;

        let output = site.run("db import d data.db", 0)?;
        mentions(
            &output,
            &[
                "listRule owner = @request.auth.id",
                "storage/P/a/lost.txt is left out",
                "relation of fans",
                "_params",
                "guests",
            ],
        );
        site.call("user/Login", json!({"email": "kim@example.com", "password": "a long password"})).await?;
        assert_eq!(site.records("d/users")?[0], json!({"id": "kim", "name": "Kim"}));
        assert_eq!(site.records("d/clients")?, json!([{"id": "c", "email": "kim@example.com", "verified": 1}]));
        let at = "2022-01-01T10:00:00.123Z";
        let found = site.records("d/posts")?;
        let (cover, note) = (&found[0]["cover"]["id"], &found[0]["notes"][0]["id"]);
        let file =
            |id: &Value, name: &str, size: u32| json!({"id": id, "name": name, "type": "text/plain", "size": size});
        let posts = json!([
            {"id": "a", "owner": "kim", "editor": "kim", "fans": ["lee"], "state": "draft", "done": true,
                "cover": file(cover, "a.txt", 2), "updated": at, "notes": [file(note, "b.txt", 3)]},
            {"id": "b", "owner": null, "editor": "kim", "fans": [], "state": null, "done": false, "cover": null, "updated": at,
                "notes": []},
        ]);
        assert_eq!(found, posts);
        assert_eq!(
            site.call("db/ReadFile", json!({"table": "d/posts", "id": "a", "file": cover})).await?["content"],
            "aGk="
        );
        let tables = site.tables("d").await?;
        let notes = json!({"max": 3, "max_bytes": 3, "types": ["image/png", "text/plain"]});
        assert_eq!(tables["posts"]["files"], json!({"cover": {"max_bytes": 5 << 20}, "notes": notes}));

        std::fs::write(site.path("storage/P/a/lost.txt"), "new")?;
        assert_eq!(site.run("db import d data.db --update", 0)?.json()?["imported"], 1);
        let post = site.records("d/posts")?[0].take();
        assert_eq!([&post["cover"]["id"], &post["notes"][0]["id"]], [cover, note]);
        assert_eq!(post["notes"][1]["name"], "lost.txt");
        assert_eq!(tables["posts"]["references"], json!({"owner": "users cascade", "editor": "users unset"}));
        assert_eq!([&tables["posts"]["rules"], &tables["_params"], &tables["clients"]["ids"]], [&Value::Null; 3]);

        site.call("user/Delete", json!({"id": "kim"})).await?;
        let is_gone =
            async || Ok((site.call("db/Count", json!({"table": "d/users"})).await?["count"] == 1).then_some(()));
        wait::until("the user's records are deleted", Duration::from_secs(60), is_gone).await?;
        let again = site.run("db import d data.db", 0)?.json()?;
        assert_eq!([&again["imported"], &again["deleted"], &again["users"]["deleted"]], [0, 2, 1]);
        site.node.check_no_panic()?;
    }
    Ok(())
}
