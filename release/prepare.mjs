/**
 * npm's script `prepare`. In a checkout it builds. For an installation from a git URL, npm runs it in a clone and then packs the repository's root as the
 * package `kvorum`; there it also puts all that the package needs into packages/node_modules.
 *
 * The root's manifest must name no dependencies: with `-g`, npm 10 and 11 would unpack them into a folder that they replace meanwhile (see `undoGlobalLink`).
 */
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, realpathSync, renameSync, rmSync, unlinkSync } from "node:fs";
import { join } from "node:path";
import { carryNeeded, dependenciesOf, NOTICES, root, workspaces } from "./carry.mjs";
import { copyShipped } from "./shipped.mjs";

const server = workspaces.find(({ manifest }) => manifest.name === "kvorum");
const modules = join(root, "packages/node_modules");
const { npm_command: command, npm_lifecycle_event: event, npm_config_global_prefix: prefix = "" } = process.env;
const isClone = /_cacache[\\/]tmp[\\/]git-clone/.test(root);

/** Runs npm in the repository, also if the npm that runs this script has got `-g`. The output goes to stderr, since that of `npm pack` is read by scripts. */
function npm(...args) {
  const env = { ...process.env, npm_config_global: "false", npm_config_location: "project" };
  const { status, error } = spawnSync("npm", args, { cwd: root, env, stdio: ["ignore", 2, 2] });
  if (error !== undefined)
    console.error(`npm can't be run (${error.message}). Kvorum needs Linux or macOS; on Windows, WSL.`);
  if (status !== 0) process.exit(status ?? 1);
}

/**
 * npm 10 and 11 pass `-g` on to the `npm install` that should fetch the clone's tools. That fetches none, and replaces the folder for the package by a link
 * to the clone, which is deleted soon after.
 */
function undoGlobalLink() {
  const place = join(prefix, "lib/node_modules/kvorum");
  if (!existsSync(place) || realpathSync(place) !== realpathSync(root)) return;
  unlinkSync(place);
  mkdirSync(place);
}

/**
 * Other people's packages come in the versions of package-lock.json. If a tool needs another version of one, npm keeps the server's in
 * packages/server/node_modules, and that folder is packed as it is.
 */
async function carryAll() {
  const locked = Object.entries(JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8")).packages);
  const names = new Set(Object.keys(dependenciesOf(server)));
  for (const name of names) {
    const place = `node_modules/${name}`;
    if (existsSync(join(root, place))) cpSync(join(root, place), join(modules, name), { recursive: true });
    const copies = locked.filter(([path]) => `${path}/`.replace("packages/server/", "").startsWith(`${place}/`));
    for (const [, { dependencies = {} }] of copies) for (const each of Object.keys(dependencies)) names.add(each);
  }
  await carryNeeded(server, modules, root);
}

/** Only in a clone, whose build has no other use. */
async function keepOnlyShipped() {
  const shipped = join(server.folder, "shipped");
  await copyShipped(server, shipped);
  rmSync(join(server.folder, "dist"), { recursive: true });
  renameSync(join(shipped, "dist"), join(server.folder, "dist"));
}

if (isClone) {
  // npm runs this script twice in a clone.
  if (!existsSync(modules)) {
    undoGlobalLink();
    if (!existsSync(join(root, "node_modules/.bin/tsc")))
      npm("install", "--ignore-scripts", "--no-save", "--include=dev");
    npm("run", "build");
    await carryAll();
    await keepOnlyShipped();
  }
} else if (command !== "exec") {
  // `npx kvorum` in a checkout runs this script too, and must not build. `npm pack` runs it again as `postpack`, to remove the copies.
  for (const copy of [modules, join(root, NOTICES)]) rmSync(copy, { recursive: true, force: true });
  if (event === "prepare") npm("run", "build");
  if (event === "prepare" && command === "pack") await carryAll();
}
