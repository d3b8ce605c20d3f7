export const twoLargeMailsStartTogether = (t) =>
  t.withoutFaults(async () => {
    const to = ["ann@example.com", "bob@example.com"];
    await t.owner.function.call({ name: "report", request: { to, bytes: 6_500_000 } });
    await t.settle();
    t.equal((await t.owner.email.outbox()).mails.map((mail) => mail.to).sort(), to);
  });
