/* global commons */

export async function topup(req, res) {
  const user = JSON.parse(req.get("commons-user"));
  const { order, amount } = req.body;
  const response = await fetch("https://payments.example/charges", {
    method: "POST",
    headers: { Authorization: `Bearer ${process.env.PAYMENTS_KEY}` },
    body: JSON.stringify({ customer: user.id, amount }),
  });
  if (!response.ok) return res.status(402).json({ message: "Your card was declined." });
  return commons.call("wallet", "Credit", { id: user.id, amount, reference: `top-up ${order}` });
}
