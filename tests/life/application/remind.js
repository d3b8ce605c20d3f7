import { line, read, write } from "./shared.js";

export default async ({ body: { n } }) => write(line("delayed", await read(n)));
