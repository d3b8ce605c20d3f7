/* global commons */

export async function migrate() {
  const { records, versions } = await commons.db.read({ table: "shop/posts", query: "code == 'same'", limit: 100 });
  for (const [at, { id }] of records.entries()) {
    await commons.db.update({ table: "shop/posts", id, if_version: versions[at], record: { code: id } });
  }
}
