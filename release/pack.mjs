/**
 * `npm run pack`: packs `kvorum` and `@kvorum/client` into packs/, or the folder given. `npm install` takes either tarball from there into any project, and the
 * release publishes them.
 */
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { carryNeeded, copyPackage, dependenciesOf, root, workspaces } from "./carry.mjs";

export const published = workspaces.filter(({ manifest }) => manifest.private !== true);

/** The name that npm gives to the tarball of a package. */
export const tarballOf = ({ name, version }) => `${name.replace("@", "").replace("/", "-")}-${version}.tgz`;

/** Writes a package into the folder `to` as users get it: it carries our other packages and its largest dependencies. */
async function assemble(workspace, to) {
  const { folder } = workspace;
  const dependencies = dependenciesOf(workspace);
  // npm signs where a package was built only if its manifest names the repository, which a build on GitHub knows.
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: name } = process.env;
  const repository = name && { type: "git", url: `git+${server}/${name}.git`, directory: relative(root, folder) };
  await copyPackage(workspace, to, { dependencies, devDependencies: undefined, repository });
  // npm manages the `node_modules` at the top of a package, and would remove from it what no manifest asks for.
  await carryNeeded(workspace, join(to, "dist/node_modules"), to);
  copyFileSync(join(folder, "README.md"), join(to, "README.md"));
  copyFileSync(join(root, "LICENSE"), join(to, "LICENSE"));
}

/** Packs the published packages into `destination`, and returns the paths of the tarballs. */
async function pack(destination) {
  const work = mkdtempSync(join(tmpdir(), "kvorum-pack-"));
  try {
    const copies = published.map((_, at) => join(work, String(at)));
    for (const [at, workspace] of published.entries()) await assemble(workspace, copies[at]);
    mkdirSync(destination, { recursive: true });
    const args = ["pack", "--loglevel=error", "--ignore-scripts", "--pack-destination", destination, ...copies];
    const { status, error, stderr } = spawnSync("npm", args, { cwd: work, encoding: "utf8" });
    if (status !== 0) throw new Error(`npm pack ended with ${status ?? error}\n${stderr}`);
    return published.map(({ manifest }) => join(destination, tarballOf(manifest)));
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [, , folder] = process.argv;
  if (folder === undefined) rmSync(join(root, "packs"), { recursive: true, force: true });
  for (const path of await pack(resolve(folder ?? join(root, "packs")))) {
    console.log(`${relative(".", path)}  ${Math.round(statSync(path).size / 1024)} kB`);
  }
}
