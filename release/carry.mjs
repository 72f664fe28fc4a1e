/**
 * Copies our own packages, and some large ones of others, into one that users install, so that npm need not ask a registry for them. The copies lie in a folder `node_modules` with their
 * manifests: Node.js finds them there under their names, and TypeScript takes two copies of one name and version for one.
 */
import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { noticesOf, recordedPackages } from "../packages/server/licences.js";
import { buildWithoutComments, COMPACT, copyShipped } from "./shipped.mjs";
import { vendor, VENDORED } from "./vendor.mjs";

export const root = fileURLToPath(new URL("..", import.meta.url));

export const NOTICES = "THIRD-PARTY-NOTICES.txt";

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

/** The packages that `workspace` and what it carries still need from a registry, with their ranges. */
export function dependenciesOf(workspace) {
  const all = [...neededBy(workspace), workspace].flatMap(({ manifest }) =>
    Object.entries(manifest.dependencies ?? {}),
  );
  return Object.fromEntries(all.filter(([name]) => !name.startsWith("@kvorum/") && !VENDORED.includes(name)));
}

/** Writes the packages that `workspace` carries into the folder `modules`, and the licences of all that it bundles into the folder `top`. */
export async function carryNeeded(workspace, modules, top) {
  const { folder, manifest } = workspace;
  for (const each of neededBy(workspace)) await copyPackage(each, join(modules, each.manifest.name));
  // The client bundles nothing of others.
  if (manifest.name !== "kvorum") return;
  const packages = ["command", "console"].flatMap(recordedPackages);
  for (const name of VENDORED) packages.push(...(await vendor(name, folder, modules)));
  const head = "Kvorum's command, node and console contain these packages, under the licences that follow their names.";
  writeFileSync(join(top, NOTICES), `${head}\n\n${noticesOf(packages)}`);
}

/** Copies a built package, with `changes` to its manifest. */
export async function copyPackage(workspace, to, changes = {}) {
  const { manifest } = workspace;
  await copyShipped(workspace, to);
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
  await bundleModules(workspace, join(to, "dist"), [
    ...entries.map(([, entry], at) => `import * as entry${at} from ".${entry.default}";`),
    `const key = Symbol.for("${manifest.name} ${digestOf(workspace)}");`,
    `export const entries = (globalThis[key] ??= [${entries.map((_, at) => `entry${at}`).join(", ")}]);`,
  ]);
  const exports = { ...manifest.exports };
  for (const [at, [path, { types, default: own }]] of entries.entries()) {
    const names = Object.keys(await import(pathToFileURL(join(folder, own)).href));
    write(basename(own), [
      `import { entries } from "${firstCopy}";`,
      `export const { ${names.join(", ")} } = entries[${at}];`,
    ]);
    // Bundlers get the modules themselves, so that they can leave out unused code and choose `#platform`.
    exports[path] = { types, module: own, workerd: own, node: `./shared/${basename(own)}`, default: own };
  }
  return exports;
}

/** Writes first-copy.js: these lines, with the modules that they import. Node.js takes longer to find hundreds of modules than to run them. */
async function bundleModules({ folder, manifest }, outdir, lines) {
  const resolveDir = join(folder, "dist");
  await buildWithoutComments({
    stdin: { contents: lines.join("\n"), resolveDir },
    absWorkingDir: resolveDir,
    outdir,
    entryNames: "first-copy",
    bundle: true,
    splitting: true,
    packages: "external",
    format: "esm",
    // Node.js prints the line that threw an uncaught error, and programs get their errors from the client.
    ...(manifest.private && COMPACT),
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
