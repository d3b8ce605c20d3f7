// Runs a program as a workflow. The variable `CODE` selects one of its versions, so that a deploy can change it.

/* global workflow */

import { runProgram } from "./context.js";

/** @param {any} flow @param {import("./context.js").Input} input */
function body(flow, input) {
  const code = process.env.CODE ?? "plain";
  if (code === "broken") throw new Error("this version is broken");
  return runProgram(input, {
    flow,
    code,
    now: () => Date.now(),
    send: (effect) => fetch(`https://effects.example/${input.id}`, { method: "POST", body: JSON.stringify(effect) }),
    delay: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
  });
}

export const model = workflow(body);
