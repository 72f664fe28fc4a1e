/**
 * Vitest's global setup for the tests on real processes: prepares a program that starts a node in half of the time, and starts the hosts (node-host.ts).
 *
 * The tests start many hundreds of nodes, and each would find and compile the same code. So the built
 * bundle and the packages that a node loads are joined into one script, for which a first cluster records V8's code cache.
 * The commands that load neither a node nor a store, the nodes that the product itself starts, and all nodes of the long run use the program as it is shipped.
 */
import { rmSync } from "node:fs";
import { copyFile, mkdtemp, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build, type Plugin } from "esbuild";
import { isLong } from "../../packages/core/test/counts.js";
import { Cluster } from "./cluster.js";
import { kv } from "./http.js";
import { startHosts } from "./node-host.js";
import { bin } from "./program.js";

const bundle = new URL("../../packages/server/dist/bundle/main.js", import.meta.url);
/** What every node loads. Other packages are loaded from their folders when they are needed. */
const INSIDE = ["zod", "smol-toml", "prom-client", "@opentelemetry/api", "tdigest", "bintrees", "big.js"];

const withPackages: Plugin = {
  name: "with-packages",
  setup(plugin) {
    plugin.onResolve({ filter: /^[^./]/ }, ({ path }) =>
      INSIDE.includes(path) ? undefined : { path, external: true },
    );
    // The bundle has a `require` of its own, whose calls esbuild would not follow.
    plugin.onLoad({ filter: /dist\/bundle\// }, async ({ path }) => ({
      contents: (await readFile(path, "utf8"))
        .replace(/^import \{ createRequire \}.*/, "")
        .replaceAll('__require("', 'require("'),
    }));
  },
};

async function writeScript(outfile: string): Promise<void> {
  await build({
    entryPoints: [fileURLToPath(bundle)],
    outfile,
    bundle: true,
    format: "cjs",
    platform: "node",
    target: "node26",
    minifyWhitespace: true,
    lineLimit: 200,
    legalComments: "none",
    // Code from a cache cannot call `import()`.
    supported: { "dynamic-import": false },
    define: { "import.meta.url": JSON.stringify(bundle.href) },
    banner: { js: '(function (module, require) { "use strict";' },
    footer: { js: "})" },
    plugins: [withPackages],
  });
}

/** The cache contains the functions that have run. */
async function recordCache(program: string): Promise<void> {
  const cluster = await Cluster.start({ count: 2, program, env: () => ({ KVORUM_TEST_RECORD: "1" }) });
  try {
    for (const { http } of cluster.nodes) await http.put(kv("bucket", "key"), "value");
    for (const { http } of cluster.nodes) await http.get(kv("bucket", "key"));
    await cluster.node(0).stop();
  } finally {
    await cluster.destroy();
  }
}

export async function setup(): Promise<void> {
  // Two projects of one run share it.
  if (isLong || process.env["KVORUM_TEST_QUICK_NODE"] !== undefined) return;
  const folder = await mkdtemp(join(tmpdir(), "kvorum-quick-node-"));
  // Vitest runs no teardown after Ctrl-C.
  process.once("exit", () => rmSync(folder, { recursive: true }));
  const program = join(folder, "start.cjs");
  await copyFile(new URL("quick-node-start.cjs", import.meta.url), program);
  await writeFile(join(folder, "shipped.json"), JSON.stringify({ bin, bundle }));
  await writeScript(join(folder, "script.js"));
  await recordCache(program);
  process.env["KVORUM_TEST_QUICK_NODE"] = program;
  await startHosts(folder);
}
