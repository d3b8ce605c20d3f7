//! A push that changes the type or the default of a field, or reopens a closed rule.

use super::*;

const TEXT: &str = "schema.properties.opens.type = 'string'";
const TIME: &str = "schema.properties.opens = { type = 'string', format = 'date-time' }";
const OPENED: &str = "rules.read = \"opens < '2027-01-01T00:00:00Z'\"";

impl Project {
    fn write_letters(&self, keys: &[&str]) -> Result<()> {
        self.write("commons.toml", format!("[databases.post.tables.letters]\n{}", keys.join("\n")))
    }

    /// Pushes a table with these keys, and stores one record in it.
    async fn with_letter(node: &Node, name: &str, keys: &[&str], record: Value) -> Result<Project> {
        let project = Project::new(node, name).await?;
        project.write_letters(keys)?;
        project.done("push")?;
        project.call("db.Create", json!({"table": "post/letters", "id": "a", "record": record})).await?;
        Ok(project)
    }

    async fn letters_for_visitors(&self) -> Result<Value> {
        let visitor = self.visitor().await?;
        Ok(visitor.call("db.Count", json!({"table": "post/letters"})).await?["count"].take())
    }
}

#[tokio::test]
async fn a_change_of_a_field_that_a_rule_tests_needs_force() -> Result<()> {
    let node = node().await?;
    // As text this is in 2027, and as a time in 2026.
    let letter = json!({"opens": "2027-01-01T01:00:00+02:00"});
    let (shelf, with_default) = ("schema.properties.shelf = {}", "schema.properties.shelf.default = 'open'");
    let on_shelf = "rules.read = \"shelf == 'open'\"";
    let lookup = "rules.read = 'id in $open'\n[databases.post.lookups]\nopen = \"letters.id where shelf == 'open'\"";
    for (name, before, after, change) in [
        ("format", [TEXT, shelf, OPENED], [TIME, shelf, OPENED], "letters.opens, whose type changes"),
        ("default", [TEXT, shelf, on_shelf], [TEXT, with_default, on_shelf], "letters.shelf, whose new default"),
        ("lookup", [TEXT, shelf, lookup], [TEXT, with_default, lookup], "letters.shelf, whose new default"),
    ] {
        let project = Project::with_letter(&node, name, &before, letter.clone()).await?;
        project.write_letters(&after)?;
        assert_has(&project.run("push --dry-run")?.err, &[change, "would need --force"]);
        assert_has(&project.refused("push")?, &["may admit other records", change, "Nothing was changed"]);
        assert_eq!(project.letters_for_visitors().await?, 0, "{name}");
        project.done("push --force")?;
        assert_eq!(project.letters_for_visitors().await?, 1, "{name}");
        assert_has(&project.refused("rollback")?, &["may admit other records"]);
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_change_that_no_rule_depends_on_needs_no_force() -> Result<()> {
    let node = node().await?;
    let title = "schema.properties.title = {}";
    let record = json!({"opens": "2020-01-01T00:00:00Z"});
    let project = Project::with_letter(&node, "harmless", &[TEXT, title, OPENED], record).await?;
    let (limited, typed) = ("schema.properties.opens.maxLength = 40", "schema.properties.title.type = 'string'");
    let new_rule = ["schema.properties.is_public.default = false", "rules.read = 'is_public == true'"];
    for keys in [&[TEXT, limited, typed, OPENED][..], &[TEXT, typed, new_rule[0], new_rule[1]]] {
        project.write_letters(keys)?;
        project.done("push")?;
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_new_type_applies_only_if_the_migrations_have_repaired_the_values() -> Result<()> {
    let node = node().await?;
    let project = Project::with_letter(&node, "repaired", &[TEXT], json!({"opens": "yesterday"})).await?;
    let format = async || {
        let database = project.call("db.DescribeDatabase", json!({"database": "post"})).await?;
        anyhow::Ok(database["tables"]["letters"]["schema"]["properties"]["opens"]["format"].clone())
    };
    project.write_letters(&[TIME])?;
    assert_has(&project.refused("push")?, &["would not fit, such as a (opens", "Nothing was changed"]);
    project.write("migrations/1-nothing.js", "export function migrate() {}")?;
    assert_has(&project.refused("push")?, &["such as a (opens", "stopped at the stage check"]);
    assert_eq!(format().await?, Value::Null);
    let repair = "export const table = 'post/letters', convert = () => ({ opens: '2030-03-01T12:00:00Z' })";
    project.write("migrations/2-repair.js", repair)?;
    project.done("push")?;
    assert_eq!(format().await?, "date-time");
    node.check_no_panic()
}

#[tokio::test]
async fn reopening_a_rule_that_the_migration_has_closed_needs_force() -> Result<()> {
    let node = node().await?;
    let keys = ["schema.properties.level.type = 'integer'", "rules.read = \"level == '1'\""];
    let project = Project::with_letter(&node, "closed", &keys, json!({"level": 1})).await?;
    let mut tables = project.call("db.DescribeDatabase", json!({"database": "post"})).await?["tables"].take();
    tables["letters"]["rules"]["read"] = "(false)".into();
    project.call("db.SetSchema", json!({"database": "post", "tables": tables})).await?;
    for _ in 0..2 {
        assert_has(&project.refused("push")?, &["reopens tables.letters.rules.read", "Nothing was changed"]);
        assert_eq!(project.letters_for_visitors().await?, 0);
        project.done("push --force")?;
        assert_eq!(project.letters_for_visitors().await?, 1);
        project.done("rollback")?;
    }
    node.check_no_panic()
}
