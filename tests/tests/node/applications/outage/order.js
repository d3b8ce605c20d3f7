import { sell } from "./sell.js";

export const order = workflow((flow, body) => flow.step("sell", () => sell({ body }), body.options), { keep: "2d" });
