/* global commons */

export async function migrate() {
  const { records } = await commons.db.read({ table: "shop/posts", query: "code == 'same'", limit: 100 });
  for (const { id } of records) await commons.db.update({ table: "shop/posts", id, record: { code: id } });
}
