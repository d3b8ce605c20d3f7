// Compares workflows with the oracle, in one test for each operation.

import { check } from "./check.js";

export const nothing = check("nothing");
export const checkpoints = check("checkpoints");
export const cancel = check("cancel");
export const undo = check("undo");
export const unmarked = check("unmarked");
export const allow = check("allow");
export const skip = check("skip");
export const markedSkip = check("markedSkip");
export const secondUndo = check("secondUndo");
export const undoAfterFailure = check("undoAfterFailure");
export const removeSteps = check("removeSteps");
export const badDeploy = check("badDeploy");
export const upgrade = check("upgrade");
export const addSteps = check("addSteps");
export const failedStep = check("failedStep");
