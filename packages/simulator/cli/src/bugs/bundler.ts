/** Builds the simulator from its sources and a bug's changes. That takes less time than starting it in a copy of the checkout. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { compileFunction } from "node:vm";
import type * as Simulator from "@kvorum/simulator";
import { context, type BuildContext, type BuildOptions } from "esbuild";
import { PatchError } from "./bug.js";
import type { Change } from "./patch.js";

const ENTRY = "packages/simulator/src/index.ts";

// esbuild's process inherits this. With Go's default, a quarter of its time goes into garbage collection.
process.env["GOGC"] ??= "400";

export function optionsFor(root: string, changes: () => readonly Change[]): BuildOptions {
  return {
    bundle: true,
    platform: "node",
    target: "node26",
    packages: "external",
    // Its paths lead to the sources of the workspaces.
    tsconfig: join(root, "tsconfig.test.json"),
    define: { "import.meta.url": JSON.stringify(import.meta.url) },
    logLevel: "silent",
    plugins: [
      {
        name: "bug",
        setup: (build) =>
          build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
            const change = changes().find((each) => join(root, each.path) === path);
            return change && { contents: change.after, loader: "ts" };
          }),
      },
    ],
  };
}

export class Bundler {
  /** By what they export. Each parses a file again only when it has changed. */
  readonly #contexts = new Map<string, BuildContext>();
  #changes: readonly Change[] = [];

  constructor(readonly root: string) {}

  /** Loads these exports of the simulator, with their own instances of the core and the store. */
  async load<Name extends keyof typeof Simulator>(
    changes: readonly Change[],
    names: readonly Name[],
  ): Promise<Pick<typeof Simulator, Name>> {
    this.#changes = changes;
    // V8's cache would keep every bundle, until the process does little but collect garbage.
    setFlagsFromString("--no-compilation-cache");
    try {
      const { outputFiles = [] } = await (await this.#contextFor(names.join())).rebuild();
      const module = { exports: {} };
      const require = createRequire(join(this.root, "packages/server/package.json"));
      compileFunction(outputFiles[0]?.text ?? "", ["module", "require"], { filename: "planted.js" })(module, require);
      return module.exports as Pick<typeof Simulator, Name>;
    } catch (error) {
      throw new PatchError(`the patched code does not compile or load: ${(error as Error).message}`, { cause: error });
    }
  }

  async close(): Promise<void> {
    setFlagsFromString("--compilation-cache");
    for (const each of this.#contexts.values()) await each.dispose();
  }

  async #contextFor(names: string): Promise<BuildContext> {
    const stdin = { contents: `export { ${names} } from "./${ENTRY}";`, resolveDir: this.root };
    const options = optionsFor(this.root, () => this.#changes);
    const found = this.#contexts.get(names) ?? (await context({ ...options, stdin, format: "cjs", write: false }));
    this.#contexts.set(names, found);
    return found;
  }
}
