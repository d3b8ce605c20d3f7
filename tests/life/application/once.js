/* global workflow */
import { line, post, read } from "./shared.js";

export const once = workflow(async (flow, { n, wait }) => {
  await flow.sleep("wait", wait);
  await flow.step("ship__STEP_RENAMES__", async () => post("ship", line("once", await read(n))), { once: true });
});
