// Sends one mail when it is due. All attempts of a step send under one request id, so a step sends at most once. Another
// step follows only when `email` has said that the mail was not sent.

import type { Row, ServerError } from "commons-client";

type Mail = Row<"main/mails">;
type User = Row<"main/users">;
type Result = { status: "done" } | { status: "queued"; id: string } | { status: "later" | "failed" | "unknown"; detail: string };

/** The waits between rounds double from a minute to an hour, so this is about three days. */
const ROUNDS = 78;
const DIGEST_ITEMS_MAX = 50;
/** These retries take about nine hours, and `email` remembers a request id for a day. */
const PATIENTLY = { retries: 20 };

/** The errors of `email.Send` that say what became of the mail. After any other, the step is repeated. */
const REFUSALS: Record<string, "later" | "failed" | "unknown"> = {
  allowance_used: "later",
  not_configured: "later",
  not_sent: "later",
  bad_address: "failed",
  bad_header: "failed",
  missing_field: "failed",
  recipient_suppressed: "failed",
  sender_not_allowed: "failed",
  spam: "failed",
  delivery_unknown: "unknown",
};

export const deliver = workflow(
  async (flow, { record: mail }: { record?: Mail }) => {
    if (mail?.status !== "waiting") return;
    if (mail.kind === "digest") {
      await flow.sleep("due", new Date(mail.due));
      await flow.step("close", () => closeDigest(mail), PATIENTLY);
    }

    const step = (round: number, work: () => Promise<Result>) =>
      flow.step(`round ${round}`, work, PATIENTLY).catch((error: Error): Result => ({ status: "unknown", detail: error.message }));
    // A restore forgets request ids, but fails the steps with `once` that have run since its point. The sending step cannot be
    // one of them, because it must be repeated when a node is lost.
    const sendUnlessRestored = async (round: number): Promise<Result> => {
      const isRestored = await flow.step(`begin ${round}`, () => false, { once: true }).catch((error: StepError) => error.reason === "restored");
      return isRestored ? { status: "unknown", detail: "The mail may have been sent before a restore." } : step(round, () => send(mail));
    };
    let result = await sendUnlessRestored(0);
    for (let round = 1; result.status === "queued" || (result.status === "later" && round < ROUNDS); round++) {
      await flow.sleep(`wait ${round}`, Math.min(30 * 2 ** round, 3600));
      const last: Result = result;
      result = await (last.status === "queued" ? step(round, () => poll(last.id)) : sendUnlessRestored(round));
    }
    await flow.step("finish", () => finish(mail, result), PATIENTLY);
  },
  { keep: "7d", concurrency: 16 },
);

/** Says whether this run still has the mail, which `ForgetUser` deletes and `Resend` gives to a new run. */
const isCurrent = (stored: Mail | null | undefined, mail: Mail) => stored?.status === "waiting" && stored.due === mail.due;

/** Makes later notifications go into the next digest. */
const closeDigest = (mail: Mail) =>
  commons.transaction("main", async (tx) => {
    if ((await tx.get("users", mail.user))?.digest === mail.id) tx.update("users", mail.user, {}, { unset: ["digest"] });
  });

async function send(mail: Mail): Promise<Result> {
  const stored = (await commons.db.get({ table: "main/mails", id: mail.id }).catch(allowMissing))?.record;
  const user = (await commons.db.get({ table: "main/users", id: mail.user }).catch(allowMissing))?.record;
  const content = user && isCurrent(stored, mail) && (await compose(mail, user));
  if (!content) return { status: "done" };

  const found = await commons.service("host.user").read({ id: user.id }).catch(allowMissing);
  if (!found?.account.email) return { status: "done" };
  if (!found.account.verified && process.env.MAIL_UNVERIFIED !== "true") return { status: "failed", detail: "The address is not verified." };

  try {
    const { id, status } = await commons.service("host.email").send({ from: process.env.SENDER ?? "", to: found.account.email, ...content });
    return status === "queued" ? { status, id } : { status: "done" };
  } catch (error) {
    const { reason, detail } = error as ServerError;
    if (!REFUSALS[reason]) throw error;
    console.warn(`Sending the mail ${mail.id} gave the error ${reason}.`);
    return { status: REFUSALS[reason], detail };
  }
}

async function poll(id: string): Promise<Result> {
  const { status, detail } = (await commons.service("host.email").status({ id })).message;
  if (status === "queued") return { status, id };
  if (status === "sent" || status === "stored") return { status: "done" };
  return { status: status === "failed" ? "later" : "unknown", detail };
}

const finish = (mail: Mail, result: Result) =>
  commons.transaction("main", async (tx) => {
    if (!isCurrent(await tx.get("mails", mail.id), mail)) return;
    if ("detail" in result) tx.update("mails", mail.id, { status: result.status === "unknown" ? "unknown" : "failed", detail: result.detail });
    else tx.delete("mails", mail.id);
  });

/** Writes the mail from the notifications that the user still wants, or returns null if there are none. */
async function compose({ id, kind }: Mail, user: User) {
  if (user.unsubscribed && kind !== "essential") return null;
  const isOff = (user.mail ?? process.env.DEFAULT_MAIL) === "off";
  const exceptions = Object.entries(user.categories ?? {}).flatMap(([category, mode]) => ((mode === "off") === isOff ? [] : [category]));
  const wanted = `mail == $id and ${isOff ? "" : "not "}(category in $exceptions)`;
  const query = { essential: "mail == $id", immediate: wanted, digest: `${wanted} and read == false` }[kind];
  const filter = { table: "main/notifications", query, params: kind === "essential" ? { id } : { id, exceptions } } as const;
  const { records, cursor } = await commons.db.read({ ...filter, orderBy: "created", limit: DIGEST_ITEMS_MAX });
  if (records.length === 0) return null;

  const count = cursor ? (await commons.db.count(filter)).count : records.length;
  const paragraphs = records.map(({ title, body, url }) => [title, body, url].filter(Boolean).join("\n"));
  if (count > records.length) paragraphs.push(`Your inbox has ${count - records.length} more.`);
  const subject = count > 1 ? `${count} new notifications` : records[0].title.replace(/[\s\p{Cc}]+/gu, " ");
  const text = paragraphs.join("\n\n");
  if (kind === "essential") return { subject, text_body: text };

  const { url } = (await commons.function.describe({ name: "unsubscribe" })).function;
  const link = `${url}?token=${user.token}`;
  return { subject, text_body: `${text}\n\nUnsubscribe: ${link}`, unsubscribe_url: link };
}

/** Lets a call give `undefined` for something that does not exist. */
function allowMissing(error: ServerError) {
  if (error.reason !== "not_found") throw error;
  return undefined;
}
