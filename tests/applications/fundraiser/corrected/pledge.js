/* global commons */

export async function pledge(req, res) {
  const user = JSON.parse(req.get("commons-user"));
  const { campaign, amount } = req.body;
  if (!Number.isInteger(amount) || amount <= 0) return res.status(400).json({ message: "Pledge a whole amount." });
  const writes = [
    { op: "create", table: "pledges", record: { campaign, user: user.id, amount } },
    { op: "update", table: "campaigns", id: campaign, increment: { raised: amount } },
  ];
  await commons.call("db", "Transact", { database: "app", writes });
  return { thanks: user.email };
}
