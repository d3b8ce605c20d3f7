export interface PluginOptions {
  /** The name of the app in `commons.toml` whose publishable token the page uses. */
  app: string;
  /** The address of `commons dev`, as for `--node`. Default: `COMMONS_NODE`, or else `127.0.0.1:7070`. */
  node?: string;
  /** The token for `commons dev --require-token`. A token in the environment or in a saved context is never used. */
  token?: string;
  /** The nodes that the page calls, as for `commons push --url`. */
  urls?: string[];
}

/** While Vite serves the page, this pushes the project to `commons dev`, writes `commons.d.ts`, and serves `/commons.json` and the app's `routes`. */
export default function commons(options: PluginOptions): { name: string };
