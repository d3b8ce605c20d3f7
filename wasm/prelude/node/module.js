// `node:module`, through which the CommonJS packages in an ES bundle reach Node's other modules.

import { require } from "../require.js";

export const createRequire = () => require;
