/**
 * Puts the modules of a command into few files, since Node.js takes longer to find and open hundreds of modules than to run them: a node starts with half the
 * processor time. Packages that a node needs stay outside, and so exist once for the command and the library.
 *
 * With `--one-file` (`npm run bundle`) it makes `dist/kvorum.mjs`: the command with everything that it needs, the console included. It runs wherever
 * Node.js does.
 */
import { appendFileSync, readFileSync, rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { collectLicences, commentOf, recordedPackages, recordPackages } from "./licences.js";

const pathOf = (name) => fileURLToPath(new URL(name, import.meta.url));
const manifest = JSON.parse(readFileSync(pathOf("package.json"), "utf8"));
const { dependencies, peerDependencies, version } = manifest;
/** Small packages of the command line: finding them would take longer than most commands run. */
const inside = ["commander", "cli-table3"];
const isOutside = (name) => !name.startsWith("@kvorum/") && !inside.includes(name);
const external = Object.keys({ ...dependencies, ...peerDependencies }).filter(isOutside);

const common = {
  bundle: true,
  format: "esm",
  platform: "node",
  target: "node26",
  logLevel: "warning",
};
/** CommonJS packages call `require` for modules of Node.js. */
const require = 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);';

/** Makes what modules read from the package's folder at run time a part of the file. */
const withoutFolder = {
  name: "without-folder",
  setup({ onLoad }) {
    onLoad({ filter: /server[\\/]dist[\\/]base[\\/]version\.js$/ }, () => ({
      contents: `export const version = ${JSON.stringify(version)};`,
    }));
    onLoad({ filter: /workers[\\/]program\.js$/ }, () => ({
      contents: "export const workerProgram = new URL(import.meta.url);",
    }));
    // Native code, which must be installed for the machine.
    const refusal = "this file has no engine lmdb: install the package kvorum for it";
    onLoad({ filter: /lmdb-storage\.js$/ }, () => ({
      contents: `export const loadLmdb = async () => { throw new Error(${JSON.stringify(refusal)}); }, openLmdb = loadLmdb;`,
    }));
    onLoad({ filter: /console\/folder\.js$/ }, async ({ path }) => {
      const { readConsole } = await import(path);
      const encoded = readConsole().map(({ path: name, plain, gzip }) => [
        name,
        plain.toString("base64"),
        gzip.toString("base64"),
      ]);
      const decode = `([path, ...parts]) => {
        const [plain, gzip] = parts.map((part) => Buffer.from(part, "base64"));
        return { path, plain, gzip };
      }`;
      return { contents: `export const readConsole = () => ${JSON.stringify(encoded)}.map(${decode});` };
    });
  },
};

/**
 * Makes all modules of the node one function. V8 compiles the variables of a function as constants. Those of a module, and imports, it loads and
 * checks at each use. The node must import its own modules statically, because esbuild assigns the variables of the others later.
 */
const nodeAsOneFunction = (plugins = []) => ({
  name: "node-as-one-function",
  setup({ onLoad }) {
    onLoad({ filter: /runtime[\\/]run-node\.js$/ }, async ({ path }) => {
      const define = { "import.meta.url": "moduleUrl" };
      const options = { ...common, entryPoints: [path], format: "cjs", external, define, plugins, write: false };
      const [{ text }] = (await build(options)).outputFiles;
      // The command imports zod too, and `require` would load a second copy.
      const body = text.replaceAll('require("zod")', "zod");
      const head = 'import * as zod from "zod"; const module = {}, moduleUrl = import.meta.url;';
      return { contents: `${head} (function () {\n${body}})(); export const { runNode } = module.exports;` };
    });
  },
});

const licences = collectLicences();
if (process.argv.includes("--one-file")) {
  const plugins = [withoutFolder, licences.plugin];
  const contents = `import { main } from "./dist/cli/main.js";
    import { WORKER_ARGUMENT } from "./dist/runtime/workers/messages.js";
    await (process.argv[2] === WORKER_ARGUMENT ? import("./dist/runtime/workers/worker-main.js") : main(process.argv));`;
  await build({
    ...common,
    stdin: { contents, resolveDir: pathOf("./") },
    banner: { js: `#!/usr/bin/env node\n${require}` },
    outfile: pathOf("dist/kvorum.mjs"),
    minify: true,
    plugins: [...plugins, nodeAsOneFunction(plugins)],
  });
  appendFileSync(pathOf("dist/kvorum.mjs"), commentOf([...licences.packages(), ...recordedPackages("console")]));
} else {
  rmSync(pathOf("dist/bundle"), { recursive: true, force: true });
  await build({
    ...common,
    entryPoints: [pathOf("dist/runtime/workers/worker-main.js")],
    banner: { js: require },
    outdir: pathOf("dist/bundle"),
    external,
    plugins: [licences.plugin],
  });
  await build({
    ...common,
    entryPoints: [pathOf("dist/cli/main.js")],
    banner: { js: require },
    outdir: pathOf("dist/bundle"),
    splitting: true,
    external,
    plugins: [licences.plugin, nodeAsOneFunction([licences.plugin])],
  });
  // CommonJS, with its few small packages inside: the thread then needs neither the loader of ES modules nor a search.
  await build({
    ...common,
    entryPoints: [pathOf("dist/testing/dynamodb-thread.js")],
    outfile: pathOf("dist/bundle/dynamodb-thread.cjs"),
    format: "cjs",
    define: { "import.meta.url": "__filename" },
    // Parsing is the largest part of the start.
    minifyWhitespace: true,
    minifySyntax: true,
    lineLimit: 200,
    plugins: [licences.plugin],
  });
  recordPackages("command", licences.packages());
}
