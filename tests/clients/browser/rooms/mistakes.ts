// What the compiler must refuse inside a package. This file is never run.

import type { Test } from "commons-client";
import type { BookReason, Handlers } from "./commons.js";

// @ts-expect-error The reply lacks a required field.
export const Book: Handlers["Book"] = () => ({ by: "ada" });
export const place: string | undefined = process.env.PLACE;
// @ts-expect-error The reason is not declared.
export const reason: BookReason = "gone";
// @ts-expect-error The endpoint is not among the needs.
void commons.service("host.event").read({ topic: "booked" });
// @ts-expect-error The service is not among the needs.
void commons.service("host.wallet");

export default async (t: Test) => {
  await t.owner.service("under-test.db").read({ table: "main/slots" });
  // @ts-expect-error A slot is text.
  await t.owner.service("under-test").book({ slot: 9 });
};
