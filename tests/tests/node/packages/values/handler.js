import { holding } from "./kinds.mjs";

export default ({ body }, res) => (body.returns ? holding(body.kind) : res.json(holding(body.kind)));
