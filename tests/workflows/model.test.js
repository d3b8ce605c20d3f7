// Compares workflows of edition 2026 with the same code on ordinary promises, in one test for each operation.

import { check } from "./check.js";

export const nothing = check("nothing");
export const checkpoints = check("checkpoints");
export const cancel = check("cancel");
export const undo = check("undo");
export const addSteps = check("addSteps");
export const removeSteps = check("removeSteps");
export const removeParallelSteps = check("removeParallelSteps");
export const pinned = check("pinned");
export const failedStep = check("failedStep");
export const badDeploy = check("badDeploy");
export const adoption = check("adoption");
