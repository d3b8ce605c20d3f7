import { begin, write } from "../shared.js";

export default async ({ body: { n } }) => {
  await begin("welcome", n);
  await write({ n, carrier: "welcome" });
};
