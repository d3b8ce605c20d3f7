//! Users come from Supabase with what fits, and move between accounts through an export.

use super::*;

#[tokio::test]
async fn users_are_imported_with_what_fits_and_an_export_imports_as_the_same_users() -> Result<()> {
    let site = Site::start().await?;
    let run = |verb: &str, name: &str, flags: &[&str]| {
        run_cli(&site.node, &[&["user", verb, &site.path(name), "-o", "json"], flags].concat())
    };
    let exported = || run_cli(&site.node, &["user", "export", "--format", "json"])?.json();
    let metadata = json!({"picture": "x".repeat(1025), "name": "=Kim", "bio": ""});
    let dump = json!([
        {"id": "1", "email": "kim@example.com", "encrypted_password": HASH, "raw_user_meta_data": metadata},
        {"id": "2", "email": "b@example.com", "banned_until": "infinity", "email_confirmed_at": "2024-01-01T00:00:00Z"},
        {"id": "3", "email": "c@example.com", "banned_until": "9999-12-31T23:59:59+00:00", "created_at": 1_600_000_000},
        {"id": "4", "email": null, "is_anonymous": true},
        {"id": "5", "email": null, "phone": "4917", "encrypted_password": HASH},
    ]);
    std::fs::write(site.path("dump.json"), dump.to_string())?;
    let first = run("import", "dump.json", &[])?;
    assert!(first.code == Some(0) && first.err.contains("profile.picture") && first.err.contains("guest"), "{first:?}");
    let users = exported()?;
    assert_eq!(users[0]["profile"], json!({"name": "=Kim", "bio": ""}));
    assert_eq!([&users[1]["suspended"], &users[2]["suspended"], &users[3]["guest"]], [true; 3]);
    assert_eq!(users[4]["profile"]["phone"], "4917");

    for name in ["users.csv", "users.jsonl"] {
        assert_eq!(run("export", name, &[])?.json()?, json!({"exported": 5}));
        for id in 1..=5 {
            site.call("user/Delete", json!({"id": id.to_string()})).await?;
        }
        let skipped = run("import", name, &[])?;
        assert!(skipped.json()?["imported"] == 0 && skipped.err.contains("--restore-deleted"), "{skipped:?}");
        assert_eq!(run("import", name, &["--restore-deleted"])?.json()?["imported"], 5);
        assert_eq!(exported()?, users, "{name}");
    }
    site.call("user/Login", json!({"email": "kim@example.com", "password": "a long password"})).await?;

    let reader =
        site.call("account/CreateToken", json!({"scopes": ["*", "user:write", "user:ExportPasswords"]})).await?;
    let (node, token) = (site.node.listen().to_string(), reader["secret"].as_str().unwrap_or_default());
    let refused =
        Command::new(binary::commons()?).args(["--node", &node, "--token", token, "user", "export"]).output()?;
    assert!(
        refused.stdout.is_empty() && String::from_utf8_lossy(&refused.stderr).contains("the scope admin"),
        "{refused:?}"
    );
    site.node.check_no_panic()
}
