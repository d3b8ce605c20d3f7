/* global workflow */

import { holding } from "./kinds.mjs";

export const pass = workflow((flow, { kind, inStep }) => (inStep ? flow.step("make", () => holding(kind), { retries: 0 }) : holding(kind)));
