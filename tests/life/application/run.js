/* global commons, workflow */
import { credit, line, read } from "./shared.js";

export const run = workflow(async (flow, { n, wait }) => {
  const record = await flow.step("read__STEP_RENAMES__", () => read(n));
  await flow.sleep("wait", wait);
  const book = () => commons.function.call({ name: "book", request: credit(line("run", record)) });
  await flow.step("book", book, { retries: 1 });
});
