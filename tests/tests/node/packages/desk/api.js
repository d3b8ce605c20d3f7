/* global commons, Refusal */

export async function Book({ slot }, { user }) {
  await commons.db.create({ table: "main/slots", record: { id: slot, by: user?.id } }).catch((error) => {
    throw error.reason === "already_exists" ? new Refusal("taken") : error;
  });
  await commons.call("host.wallet", "Credit", { amount: 1, reference: slot });
  return { place: process.env.PLACE, key: process.env.KEY };
}

export async function Try({ service, endpoint, request, url }) {
  try {
    await (url ? fetch(url) : commons.call(service, endpoint, request ?? {}));
    return { result: "ok" };
  } catch (error) {
    return { result: url ? "failed" : String(error.code) };
  }
}
