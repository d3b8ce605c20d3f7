// The workflow that the tests of the clients run. `project.js` checks its types against the output of `commons types`.

declare const process: { env: { LENIENT?: string } };

export const review = workflow(async (flow, post: { title: string }) => {
  const isAccepted = await flow.waitFor<boolean>("verdict", { timeout: "1h" });
  const publish = () => {
    if (!isAccepted && !process.env.LENIENT) throw new Refusal("rejected", "The post was rejected.");
    return { title: post.title.toUpperCase() };
  };
  return flow.step("publish", publish, { retries: 1 });
});
