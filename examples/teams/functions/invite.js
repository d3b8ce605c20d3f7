// Mails an invitation. It gets every change of the table `members`, and a retried event sends no second mail.

/** @type {{ commons: { email: { send(mail: object): Promise<unknown> } } }} */
const { commons } = /** @type {any} */ (globalThis);

export default {
  /** @type {(request: Request, env: { SITE: string }) => Promise<Response>} */
  async fetch(request, env) {
    const { op, record } = await request.json();
    // The event of an oversized record does not contain it, and an owner's own membership has a user from the start.
    if (op !== "create" || !record || record.user) return new Response();
    const mail = {
      from: "Teams",
      to: record.email,
      subject: `Join the team ${record.team_name.replace(/\s+/g, " ")}`,
      text_body: `You are invited to a team as ${record.role}. To accept, sign up or sign in with this address:\n\n${env.SITE}\n`,
    };
    // A failed event is retried for hours. That is of no use for a mail that was refused, or that
    // may have been sent, because `email` never sends one twice.
    await commons.email.send(mail).catch((error) => {
      if (error.code !== 400 && error.reason !== "delivery_unknown") throw error;
      console.error(`The invitation ${record.id} may not arrive: ${error.message}`);
    });
    return new Response();
  },
};
