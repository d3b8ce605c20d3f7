//! PocketBase's file brings field types, relations and users.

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
        create table posts (id text primary key, owner text, editor text, fans json, state text, done, cover text, updated);
        insert into posts values ('a', 'kim', 'kim', '["lee"]', 'draft', 1, 'a.png', '2022-01-01 10:00:00.123Z'),
            ('b', '', 'kim', '[]', '', 0, '', '2022-01-01 10:00:00.123Z');"#
    )
}

#[tokio::test]
async fn both_forms_of_the_file_bring_types_relations_and_passwords() -> Result<()> {
    for is_old in [false, true] {
        let site = Site::start().await?;
        site.sqlite(&file(is_old))?;
        site.call("user/Import", json!({"users": [{"id": "other", "username": "other", "email": "kim@example.com"}]}))
            .await?;
        mentions(&site.run("db import d data.db", 2)?, &["another user with the email"]);
        site.call("user/Update", json!({"id": "other", "email": "other@example.com"})).await?;

        let output = site.run("db import d data.db", 0)?;
        mentions(
            &output,
            &["listRule owner = @request.auth.id", "storage/P/", "relation of fans", "_params", "guests"],
        );
        site.call("user/Login", json!({"email": "kim@example.com", "password": "a long password"})).await?;
        assert_eq!(site.records("d/users")?[0], json!({"id": "kim", "name": "Kim"}));
        assert_eq!(site.records("d/clients")?, json!([{"id": "c", "email": "kim@example.com", "verified": 1}]));
        let at = "2022-01-01T10:00:00.123Z";
        let posts = json!([
            {"id": "a", "owner": "kim", "editor": "kim", "fans": ["lee"], "state": "draft", "done": true, "cover": "a.png",
                "updated": at},
            {"id": "b", "owner": null, "editor": "kim", "fans": [], "state": null, "done": false, "cover": "", "updated": at},
        ]);
        assert_eq!(site.records("d/posts")?, posts);
        let tables = site.tables("d").await?;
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
