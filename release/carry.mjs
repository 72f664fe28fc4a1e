/**
 * Copies our own packages into one that users install, so that npm need not ask a registry for them. The copies lie in a folder `node_modules` with their
 * manifests: Node.js finds them there under their names, and TypeScript takes two copies of one name and version for one.
 */
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

export const root = fileURLToPath(new URL("..", import.meta.url));

export const manifestOf = (folder) => JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));

/** The folders and manifests of the repository's packages. Each comes after those that it needs. */
export const workspaces = manifestOf(root).workspaces.map((place) => {
  const folder = join(root, place);
  return { folder, manifest: manifestOf(folder) };
});

/** Our packages that `workspace` needs, directly or not. */
export function neededBy({ manifest }) {
  const direct = workspaces.filter((each) => each.manifest.name in (manifest.dependencies ?? {}));
  return [...new Set(direct.flatMap((each) => [...neededBy(each), each]))];
}

/** Copies the built packages that `workspace` needs into the folder `modules`. */
export async function carryNeeded(workspace, modules) {
  for (const each of neededBy(workspace)) await copyPackage(each, join(modules, each.manifest.name));
}

/** Copies a built package, with `changes` to its manifest. */
export async function copyPackage(workspace, to, changes = {}) {
  const { folder, manifest } = workspace;
  const filter = (path) => basename(path) !== ".tsbuildinfo" && !manifest.files.includes(`!${relative(folder, path)}`);
  for (const part of manifest.files.filter((name) => !name.startsWith("!"))) {
    cpSync(join(folder, part), join(to, part), { recursive: true, filter });
  }
  // No other package carries `kvorum`.
  const exports = manifest.name === "kvorum" ? manifest.exports : await writeSharedEntries(workspace, to);
  // TypeScript takes two copies for different packages if only one has its peers beside it. `peerDependenciesMeta` still names them, as optional.
  const peerDependencies = manifest.name === "kvorum" ? manifest.peerDependencies : undefined;
  writeFileSync(
    join(to, "package.json"),
    `${JSON.stringify({ ...manifest, exports, peerDependencies, ...changes }, null, 2)}\n`,
  );
}

/**
 * A project with `kvorum` and `@kvorum/client` has two copies of the client, but `instanceof` needs one class of each error. So each entry point gets a
 * file that exports from the copy which the process has loaded first. Returns the manifest's `exports` for these files.
 */
async function writeSharedEntries(workspace, to) {
  const { folder, manifest } = workspace;
  // An adapter is named after its library, which may not be installed. It reaches the shared copy through `/internal`.
  const isAdapter = (path) => basename(path) in (manifest.peerDependencies ?? {});
  const entries = Object.entries(manifest.exports).filter(([path, entry]) => entry.default && !isAdapter(path));
  const write = (name, lines) => writeFileSync(join(to, "shared", name), `${lines.join("\n")}\n`);
  mkdirSync(join(to, "shared"));
  // In dist/, from where Node.js finds the carried packages.
  const firstCopy = "../dist/first-copy.js";
  write(firstCopy, [
    "// If a process loads several copies of this build, all use the first, so that each class exists once.",
    ...entries.map(([, entry], at) => `import * as entry${at} from ".${entry.default}";`),
    `const key = Symbol.for("${manifest.name} ${digestOf(workspace)}");`,
    `export const entries = (globalThis[key] ??= [${entries.map((_, at) => `entry${at}`).join(", ")}]);`,
  ]);
  await bundleInPlace(join(to, "shared", firstCopy));
  const exports = { ...manifest.exports };
  for (const [at, [path, { types, default: own }]] of entries.entries()) {
    const names = Object.keys(await import(pathToFileURL(join(folder, own)).href));
    write(basename(own), [
      `import { entries } from "${firstCopy}";`,
      `export const { ${names.join(", ")} } = entries[${at}];`,
    ]);
    // Only bundlers read `module`. They can leave out unused code if they get the modules themselves.
    exports[path] = { types, module: own, default: `./shared/${basename(own)}` };
  }
  return exports;
}

/** Puts the package's modules into the file that imports them all: Node.js takes longer to find hundreds of modules than to run them. */
async function bundleInPlace(file) {
  // In a fresh clone, prepare.mjs installs esbuild after it has loaded this module.
  const { build } = await import("esbuild");
  await build({
    ...{ entryPoints: [file], outdir: dirname(file), absWorkingDir: dirname(file), allowOverwrite: true },
    ...{ bundle: true, splitting: true, packages: "external", format: "esm", platform: "node", target: "node20" },
    ...{ sourcemap: true, sourcesContent: false, logLevel: "warning" },
  });
}

/** Tells builds apart, which the version does not: all commits between two releases have the same. */
function digestOf(workspace) {
  const hash = createHash("sha256");
  for (const { folder } of [...neededBy(workspace), workspace]) {
    const files = readdirSync(join(folder, "dist"), { recursive: true }).filter((name) => name.endsWith(".js"));
    for (const file of files.map(String).toSorted()) hash.update(readFileSync(join(folder, "dist", file)));
  }
  return hash.digest("hex").slice(0, 16);
}
