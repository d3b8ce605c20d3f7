import type { Handlers } from "./commons.js";

export const Greet: Handlers["Greet"] = ({ person }, { user }) => ({ text: `${process.env.GREETING} ${user?.email ?? person}` });

// @ts-expect-error The reply lacks `text`.
export const wrongReply: Handlers["Greet"] = () => ({});
// @ts-expect-error The field is misspelt.
export const wrongField = () => commons.service("desk-api").greet({ preson: "Ann" });
