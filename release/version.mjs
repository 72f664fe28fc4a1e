/**
 * `npm run release -- 0.2.0`: gives all packages this version, and what stands under "Unreleased" in the changelog its heading. It changes files only, and
 * prints the commands that publish. With `--later` it only sets the version, as a change of a format needs; `--current` then releases that version.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";

const CHART = join("deploy", "helm", "Chart.yaml");
const PROTOCOL = "packages/core/src/wire/protocol.ts";
const PYTHON = "clients/python/src/kvorum/__init__.py";
/** The pages that name the tarball, which has the version in its name. */
const PAGES = ["README.md", "docs/guide/start.md", "docs/guide/tutorial.md"];
const VERSIONS = "test/upgrade/versions.json";
const { values: flags, positionals } = parseArgs({
  options: { later: { type: "boolean" }, current: { type: "boolean" } },
  allowPositionals: true,
});

const read = (path) => readFileSync(path, "utf8");
const writeJson = (path, document) => writeFileSync(path, `${JSON.stringify(document, null, 2)}\n`);
const refuse = (why) => {
  console.error(`release: ${why}`);
  process.exit(1);
};

const parts = (text) => text.split(/[.-]/).slice(0, 3).map(Number);
const isAfter = (one, other) => {
  const place = [0, 1, 2].find((at) => parts(one)[at] !== parts(other)[at]);
  return place === undefined ? one !== other && other.includes("-") : parts(one)[place] > parts(other)[place];
};

const folders = ["", ...JSON.parse(read("package.json")).workspaces];
const manifests = new Map(folders.map((folder) => [folder, JSON.parse(read(join(folder, "package.json")))]));
const names = new Set([...manifests.values()].map(({ name }) => name));
const [{ version: current }] = manifests.values();
const [version = ""] = flags.current ? [current] : positionals;

if (!/^\d+\.\d+\.\d+(-[0-9a-z.]+)?$/.test(version)) refuse("the version is missing, such as 0.2.0 or 1.0.0-rc.1");
if (!flags.current && !isAfter(version, current))
  refuse(`${version} does not come after ${current}; --current releases ${current} itself`);
const changelog = read("CHANGELOG.md");
const [, changes = ""] = /^## \[Unreleased\]\n([\s\S]*?)(?=^## \[|$(?![\s\S]))/m.exec(changelog) ?? [];
if (!flags.later && changes.trim() === "") refuse("CHANGELOG.md has nothing under Unreleased");
if (changelog.includes(`## [${version}]`)) refuse(`${version} is released already`);

/** The manifest, or its copy in package-lock.json, with the new version of each of our packages. */
function renewed(manifest) {
  const result = { ...manifest, version };
  for (const kind of ["dependencies", "devDependencies", "peerDependencies"]) {
    if (manifest[kind] === undefined) continue;
    const ranges = Object.entries(manifest[kind]);
    result[kind] = Object.fromEntries(ranges.map(([name, range]) => [name, names.has(name) ? version : range]));
  }
  return result;
}

for (const [folder, manifest] of manifests) writeJson(join(folder, "package.json"), renewed(manifest));
const lock = JSON.parse(read("package-lock.json"));
for (const folder of folders) lock.packages[folder] = renewed(lock.packages[folder]);
writeJson("package-lock.json", { ...lock, version });
if (existsSync(CHART)) {
  const chart = read(CHART).replace(/^version: .*$/m, `version: ${version}`);
  writeFileSync(CHART, chart.replace(/^appVersion: .*$/m, `appVersion: ${version}`));
}
if (existsSync(PROTOCOL)) writeFileSync(PROTOCOL, read(PROTOCOL).replace(/(?<=const RELEASE = ").*(?=")/, version));
// pip reads 1.0.0-rc.1 as its own 1.0.0rc1.
if (existsSync(PYTHON)) writeFileSync(PYTHON, read(PYTHON).replace(/(?<=^__version__ = ").*(?=")/m, version));
for (const page of PAGES.filter((each) => existsSync(each)))
  writeFileSync(page, read(page).replaceAll(`kvorum-${current}.tgz`, `kvorum-${version}.tgz`));
if (existsSync(VERSIONS)) {
  const rows = JSON.parse(read(VERSIONS));
  const { folderFormat, protocol } = rows.at(-1);
  if (version !== current) writeJson(VERSIONS, [...rows, { version, folderFormat, protocol }]);
}
if (flags.later) {
  console.log(`All packages have version ${version}. \`npm run release -- --current\` releases it.`);
  process.exit(0);
}
const heading = `## [Unreleased]\n\n## [${version}] - ${new Date().toISOString().slice(0, 10)}\n`;
writeFileSync("CHANGELOG.md", changelog.replace("## [Unreleased]\n", heading));

console.log(`All packages have version ${version}. To publish it:

  npm run keep-release        # its build, manual and data, against which later releases are tested
  git add -A && git commit -m "Release ${version}" && git tag v${version} && git push origin HEAD v${version}`);
