/* global commons */

export async function pledge(req, res) {
  const user = JSON.parse(req.get("commons-user"));
  const { campaign, amount } = req.body;
  if (!Number.isInteger(amount) || amount <= 0) return res.status(400).json({ message: "Pledge a whole amount." });
  await commons.call("db", "Create", { table: "app/pledges", record: { campaign, user: user.id, amount } });
  const { records } = await commons.call("db", "Read", { table: "app/campaigns", id: campaign });
  await commons.call("db", "Update", { table: "app/campaigns", id: campaign, record: { raised: records[0].raised + amount } });
  return { thanks: user.email };
}
