/**
 * Puts the modules of a command into few files, since Node.js takes longer to find and open hundreds of modules than to run them: a node starts with half the
 * processor time. Packages that a node needs stay outside, so that an installation can update them.
 *
 * With `--one-file` (`npm run bundle`) it makes `dist/kvorum.mjs`: the command with everything that it needs, the console included. It runs wherever
 * Node.js does.
 */
import { readFileSync, rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const pathOf = (name) => fileURLToPath(new URL(name, import.meta.url));
const manifest = JSON.parse(readFileSync(pathOf("package.json"), "utf8"));
const { dependencies, optionalDependencies, peerDependencies, version } = manifest;
/** Small packages of the command line: finding them would take longer than most commands run. */
const inside = ["commander", "picocolors", "cli-table3"];
const isOutside = (name) => !name.startsWith("@kvorum/") && !inside.includes(name);

const common = {
  bundle: true,
  format: "esm",
  platform: "node",
  target: "node20",
  logLevel: "warning",
};
/** CommonJS packages call `require` for modules of Node.js. */
const require = 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);';

/** Makes what modules read from the package's folder at run time a part of the file. */
const withoutFolder = {
  name: "without-folder",
  setup({ onLoad }) {
    onLoad({ filter: /server[\\/]dist[\\/]version\.js$/ }, () => ({
      contents: `export const version = ${JSON.stringify(version)};`,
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
 * The node gets a file of its own, in which all its modules are one function. V8 compiles the variables of a function as constants. Those of a
 * module, and imports, it loads and checks at each use, which a request pays for hundreds of times. The node must import its own modules
 * statically, because esbuild assigns the variables of the others later.
 */
const asOneFunction = {
  format: "cjs",
  define: { "import.meta.url": "moduleUrl" },
  banner: {
    // The command has imported zod already, and `require` would load a second copy.
    js: `import { createRequire } from "node:module"; import * as zod from "zod";
const moduleUrl = import.meta.url, module = {}, load = createRequire(moduleUrl), require = (name) => (name === "zod" ? zod : load(name));
(function () {`,
  },
  footer: { js: "})();\nexport const { runNode } = module.exports;" },
};
const nodeApart = {
  name: "node-apart",
  setup({ onResolve }) {
    onResolve({ filter: /\/run-node\.js$/ }, () => ({ path: "./node.js", external: true }));
  },
};

if (process.argv.includes("--one-file")) {
  const contents = 'import { main } from "./dist/cli/main.js"; await main(process.argv);';
  await build({
    ...common,
    stdin: { contents, resolveDir: pathOf("./") },
    banner: { js: `#!/usr/bin/env node\n${require}` },
    outfile: pathOf("dist/kvorum.mjs"),
    minify: true,
    plugins: [withoutFolder],
  });
} else {
  rmSync(pathOf("dist/bundle"), { recursive: true, force: true });
  const external = Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies }).filter(isOutside);
  await build({
    ...common,
    ...asOneFunction,
    entryPoints: [pathOf("dist/runtime/run-node.js")],
    outfile: pathOf("dist/bundle/node.js"),
    external,
  });
  await build({
    ...common,
    entryPoints: [pathOf("dist/cli/main.js")],
    banner: { js: require },
    outdir: pathOf("dist/bundle"),
    splitting: true,
    external,
    plugins: [nodeApart],
  });
}
