/**
 * `npm run keep-release [-- NAME CHECKOUT]`: stores a build for the tests of later ones, by default this one under its version.
 * `releases/NAME.json.br` gets its command (without the console and LMDB) and its client, and `releases/NAME.manual.json.br`
 * its manual and its packages. Builds that no test needs any more are deleted. Then the release writes its archives in
 * `stored/` and `histories/`.
 */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { brotliCompressSync, constants } from "node:zlib";
import { build, type Plugin } from "esbuild";
import { keepManual } from "./manual/keep.js";
import type { Version } from "./releases.js";

const root = resolve(process.argv[3] ?? ".");
const read = (path: string): string => readFileSync(join(root, path), "utf8");
const { version } = JSON.parse(read("packages/server/package.json")) as { version: string };
const name = process.argv[2] ?? version;

/** Replaces what modules read from the package's folder at run time. Fails if one of them has moved. */
const withoutFolder: Plugin = {
  name: "without-folder",
  setup(bundler) {
    const replace = (path: string, contents: string): void => {
      const file = realpathSync(join(root, "packages/server/dist", path));
      const filter = new RegExp(`${basename(path)}$`);
      bundler.onLoad({ filter }, (loaded) => (loaded.path === file ? { contents } : undefined));
    };
    replace("base/version.js", `export const version = "${version}";`);
    replace("base/package-folder.js", `export const packageFolder = new URL("./", import.meta.url);`);
    replace("runtime/workers/program.js", "export const workerProgram = new URL(import.meta.url);");
    replace("storage/lmdb-storage.js", "export const loadLmdb = undefined, openLmdb = undefined;");
    replace("api/rest/console/folder.js", "export const readConsole = () => [];");
  },
};

async function bundle(contents: string): Promise<string> {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: root },
    banner: { js: 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);' },
    ...({ bundle: true, minify: true, format: "esm", platform: "node", target: "node26", write: false } as const),
    plugins: [withoutFolder],
  });
  return outputFiles.map(({ text }) => text).join("");
}

const command = `import { main } from "./packages/server/dist/cli/main.js";
  import { WORKER_ARGUMENT } from "./packages/server/dist/runtime/workers/messages.js";
  if (process.argv[2] === WORKER_ARGUMENT) await import("./packages/server/dist/runtime/workers/worker-main.js");
  else await main(process.argv);`;
const files = {
  "kvorum.mjs": await bundle(command),
  "client.mjs": await bundle('export * from "./packages/client/dist/index.js";'),
};

const RELEASES = "test/upgrade/releases";
const params = { [constants.BROTLI_PARAM_QUALITY]: 11, [constants.BROTLI_PARAM_LGWIN]: 24 };
writeFileSync(join(RELEASES, `${name}.json.br`), brotliCompressSync(JSON.stringify(files), { params }));
keepManual(root, join(RELEASES, `${name}.manual.json.br`));

const table = "test/upgrade/versions.json";
const rows = JSON.parse(readFileSync(table, "utf8")) as Version[];
const released = rows.map((row) => (row.version === version ? { ...row, release: row.release ?? name } : row));
writeFileSync(table, `${JSON.stringify(released, null, 2)}\n`);

// Later builds must work with this release, and refuse the one before it.
const before = released.flatMap(({ release }) => release ?? []).at(-2);
const needed = [`${name}.json.br`, `${name}.manual.json.br`, `${before}.json.br`];
for (const file of readdirSync(RELEASES)) if (!needed.includes(file)) rmSync(join(RELEASES, file));

execFileSync(process.execPath, ["test/upgrade/keep-data.mjs", root, name], { stdio: "inherit" });
execFileSync(process.execPath, ["test/upgrade/keep-histories.mjs", name], { stdio: "inherit" });
console.log(`test/upgrade has the build, manual, data and histories of kvorum ${version}.`);
