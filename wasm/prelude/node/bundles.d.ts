// `bundle:NAME` is the file `wasm/data/NAME.bundle`. The packages' own types are not installed.

declare module "bundle:*";
