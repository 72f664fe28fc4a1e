// tier: more
/** A release: the new version everywhere, and the steps of the workflow with a registry of the test. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { json, text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { count } from "../../packages/core/test/counts.js";

const root = fileURLToPath(new URL("../..", import.meta.url));
const read = (...path: string[]): string => readFileSync(join(...path), "utf8");
const versionOf = (...path: string[]): unknown => JSON.parse(read(...path, "package.json")).version;

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kvorum-release-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
});

async function run(
  command: string,
  cwd: string,
  env: Readonly<Record<string, string>> = {},
): Promise<{ status: number; said: string }> {
  const shell = spawn("bash", ["-c", `exec 2>&1\n${command}`], {
    cwd,
    env: { ...process.env, ...env },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [said, [status]] = await Promise.all([text(shell.stdout), once(shell, "exit")]);
  return { status: status as number, said };
}

/** A registry that stores what npm publishes, except the packages in `refused`. */
async function startRegistry(refused: Set<string>): Promise<{ env: Record<string, string>; uploads: string[] }> {
  const uploads: string[] = [];
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const path = decodeURIComponent(String(request.url).slice(1));
    if (request.method === "PUT") {
      const { versions } = (await json(request)) as { versions: object };
      response.statusCode = refused.has(path) ? 403 : 201;
      if (!refused.has(path)) uploads.push(`${path}/${Object.keys(versions).join()}`);
    } else if (!uploads.includes(path)) response.statusCode = 404;
    response.end("{}");
  };
  const registry = createServer((request, response) => void answer(request, response)).listen(0, "127.0.0.1");
  onTestFinished(() => void registry.close());
  await once(registry, "listening");
  const address = `127.0.0.1:${(registry.address() as AddressInfo).port}`;
  const userconfig = join(folder, "npmrc");
  writeFileSync(userconfig, `//${address}/:_authToken=secret\n`);
  return { env: { npm_config_registry: `http://${address}/`, npm_config_userconfig: userconfig }, uploads };
}

it("npm run release gives all packages one version, and the changelog a heading", async () => {
  const { workspaces } = JSON.parse(read(root, "package.json")) as { workspaces: string[] };
  for (const file of ["package.json", "package-lock.json", ...workspaces.map((each) => join(each, "package.json"))]) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    copyFileSync(join(root, file), join(folder, file));
  }
  writeFileSync(join(folder, "CHANGELOG.md"), "# Changelog\n\n## [Unreleased]\n\n### Fixed\n- A thing.\n");
  const release = (version: string): ReturnType<typeof run> =>
    run(`node ${join(root, "release/version.mjs")} ${version}`, folder);
  const before = versionOf(folder, "packages/core");
  for (const version of ["", "next", String(before), "0.0.9"]) expect((await release(version)).status).toBe(1);
  expect((await release("9.1.0")).said).toContain("git tag v9.1.0");
  for (const each of [".", ...workspaces]) expect(versionOf(folder, each)).toBe("9.1.0");
  expect(read(folder, "packages/server/package.json")).toContain('"@kvorum/client": "9.1.0"');
  expect(JSON.parse(read(folder, "package-lock.json")).packages["packages/client"]).toMatchObject({
    version: "9.1.0",
    dependencies: { "@kvorum/core": "9.1.0" },
  });
  expect(read(folder, "CHANGELOG.md")).toMatch(/## \[Unreleased\]\n\n## \[9\.1\.0\] - \d{4}-\d\d-\d\d\n\n### Fixed/);
  expect((await release("9.2.0")).said).toContain("nothing under Unreleased");

  // A change of the protocol raises the version long before the release.
  const protocol = "packages/core/src/wire/protocol.ts";
  const table = "test/upgrade/versions.json";
  const python = "clients/python/src/kvorum/__init__.py";
  expect(read(root, python)).toContain(`__version__ = "${String(before)}"`);
  for (const file of [protocol, table, python]) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    copyFileSync(join(root, file), join(folder, file));
  }
  writeFileSync(join(folder, "README.md"), "npm install kvorum-9.1.0.tgz");
  expect((await release("9.2.0 --later")).status).toBe(0);
  expect(read(folder, protocol)).toContain('RELEASE = "9.2.0"');
  expect(read(folder, python)).toContain('__version__ = "9.2.0"');
  expect(read(folder, "README.md")).toContain("kvorum-9.2.0.tgz");
  expect(JSON.parse(read(folder, table)).at(-1).version).toBe("9.2.0");
  expect(read(folder, "CHANGELOG.md")).not.toContain("9.2.0");
  writeFileSync(join(folder, "CHANGELOG.md"), "## [Unreleased]\n- Another thing.\n");
  expect((await release("--current")).said).toContain("git tag v9.2.0");
  expect((await release("--current")).status).toBe(1);
});

// It packs everything once more, which takes a minute.
it.runIf(count(0, 1) === 1)(
  "the steps of the workflow publish all packages, also if the first attempt fails halfway",
  async () => {
    const workflow = read(root, ".github/workflows/publish.yml");
    const steps = new Map(
      [...workflow.matchAll(/- name: (.*)\n(?:(?! +- ).*\n)*? +run: (.*)$/gm)].map(([, name, line]) => [name, line]),
    );
    expect([...steps.keys()]).toEqual(["test", "compare the tag with the version", "pack", "publish"]);
    const version = String(versionOf(root, "packages/server"));
    const step = (name: string, env = {}): ReturnType<typeof run> =>
      run(String(steps.get(name)), root, { GITHUB_REF_NAME: `v${version}`, ...env });
    expect((await step("compare the tag with the version")).status).toBe(0);
    expect((await step("compare the tag with the version", { GITHUB_REF_NAME: "v0.0.1" })).status).toBe(1);
    expect((await step("pack")).status).toBe(0);
    const refused = new Set(["kvorum"]);
    const { env, uploads } = await startRegistry(refused);
    expect((await step("publish", env)).status).toBe(1);
    const names = ["@kvorum/client", "kvorum"];
    const published = names.map((name) => `${name}/${version}`);
    expect(uploads).toEqual(published.slice(0, 1));
    refused.clear();
    const { status, said } = await step("publish", env);
    expect(status, said).toBe(0);
    expect(uploads).toEqual(published);
  },
);

it("an installation from git gets each library, also one that npm has put beside a package instead of at the root", () => {
  const { files } = JSON.parse(read(root, "package.json"));
  const { packages } = JSON.parse(read(root, "package-lock.json"));
  const nested = Object.keys(packages).filter((place) => /^packages\/.*\/node_modules\//.test(place));
  const isPacked = (place: string) => files.some((folder: string) => place.startsWith(`${folder}/`));
  expect(nested.filter((place) => !packages[place].dev && !isPacked(place))).toEqual([]);
});
