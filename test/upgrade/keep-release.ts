/**
 * `npm run keep-release [-- NAME CHECKOUT]`: stores a build for the tests of later ones, by default this one under its version.
 * `releases/NAME.json.br` gets its command (without the console and LMDB), its client, and the programs that were written for it.
 * `releases/NAME.manual.json.br` gets its manual and its packages.
 * `releases/NAME.types.json.br` gets its declarations. Its public face is added to `public-face.txt`.
 */
import { mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { brotliCompressSync, constants } from "node:zlib";
import { build, type Plugin } from "esbuild";
import { answersOf } from "./face/answers.js";
import { commandsOf } from "./face/commands.js";
import { declarationsOf } from "./face/declarations.js";
import { typesOf } from "./face/types.js";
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
    ...({ bundle: true, minify: true, format: "esm", platform: "node", target: "node20", write: false } as const),
    plugins: [withoutFolder],
  });
  return outputFiles.map(({ text }) => text).join("");
}

const programs = [
  ...readdirSync(join(root, "examples/src"))
    .filter((file) => file.endsWith(".ts"))
    .map((file) => `examples/src/${file}`),
  ...["program.ts", "client-only.ts", "smoke.mjs"].map((file) => `test/packages/${file}`),
];
const command = `import { main } from "./packages/server/dist/cli/main.js";
  import { WORKER_ARGUMENT } from "./packages/server/dist/runtime/workers/messages.js";
  if (process.argv[2] === WORKER_ARGUMENT) await import("./packages/server/dist/runtime/workers/worker-main.js");
  else await main(process.argv);`;
const files = {
  "kvorum.mjs": await bundle(command),
  "client.mjs": await bundle('export * from "./packages/client/dist/index.js";'),
  ...Object.fromEntries(programs.map((path) => [`programs/${basename(path)}`, read(path)])),
};

const scratch = mkdtempSync(join(tmpdir(), "kvorum-release-"));
writeFileSync(join(scratch, "kvorum.mjs"), files["kvorum.mjs"]);
const answers = await answersOf(join(scratch, "kvorum.mjs"), name === "b8fd16d").finally(() =>
  rmSync(scratch, { recursive: true }),
);
const list = "test/upgrade/public-face.txt";
const before = readFileSync(list, "utf8").split("\n").filter(Boolean);
const face = [...new Set([...before, ...typesOf(root), ...(await commandsOf(root)), ...answers])].toSorted();

const file = `test/upgrade/releases/${name}.json.br`;
const params = { [constants.BROTLI_PARAM_QUALITY]: 11, [constants.BROTLI_PARAM_LGWIN]: 24 };
writeFileSync(file, brotliCompressSync(JSON.stringify(files), { params }));
writeFileSync(
  `test/upgrade/releases/${name}.types.json.br`,
  brotliCompressSync(JSON.stringify(declarationsOf(root)), { params }),
);
keepManual(root, name);
writeFileSync(list, `${face.join("\n")}\n`);

const table = "test/upgrade/versions.json";
const rows = JSON.parse(readFileSync(table, "utf8")) as Version[];
const released = rows.map((row) => (row.version === version ? { ...row, release: row.release ?? name } : row));
writeFileSync(table, `${JSON.stringify(released, null, 2)}\n`);
console.log(`${file}: kvorum ${version}; ${face.length - before.length} new lines in ${list}`);
