// tier: more
/**
 * Kvorum as a user gets it: installed from a git URL and from the tarballs into empty projects. It needs the npm registry, or what `npm ci` has left in npm's
 * cache. The short form installs the tarballs, and follows the manual with them. The long form (`npm run packages`) adds git, `-g`, `npx`, other versions of npm, Node.js and TypeScript, publint and attw.
 */
import { execFile } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { count } from "../../packages/core/test/counts.js";
import { readBugs } from "../../packages/simulator/cli/src/bugs/bug.js";
import { describeManual } from "./manual/manual.js";
import { describeRuntimes } from "./runtimes/runtimes.js";
import { describeS3 } from "./s3.js";

const root = fileURLToPath(new URL("../..", import.meta.url));
const read = (...path: string[]): string => readFileSync(join(...path), "utf8");
const tool = (name: string): string => join(root, "node_modules/.bin", name);
const { version } = JSON.parse(read(root, "package.json")) as { version: string };
const isLong = count(0, 1) === 1;
/** An installation from git fetches the tools and builds everything. */
const timeout = 30 * 60_000;

const LIBRARIES = [
  "keyv@6",
  "keyv5@npm:keyv@5",
  "unstorage@1",
  "express-session@1",
  "react@18",
  "react-dom@18",
  "yjs@13",
  "y-protocols@1",
];

const work = mkdtempSync(join(tmpdir(), "kvorum-packages-"));
/** The registry for the names `@kvorum/*`, which no installation may ask for. */
const asked: string[] = [];
const registry = createServer((request, response) => {
  asked.push(String(request.url));
  response.writeHead(404).end("{}");
});
beforeAll(() => once(registry.listen(0, "127.0.0.1"), "listening"));
afterEach(() => expect(asked.splice(0)).toEqual([]));
afterAll(() => {
  registry.close();
  rmSync(work, { recursive: true, force: true });
});

async function run(cwd: string, command: string, ...args: string[]): Promise<string> {
  // `npm test` has put the checkout's programs on the path, and a user has none of them.
  const path = String(process.env["PATH"]).split(":");
  const env = {
    ...process.env,
    PATH: path.filter((folder) => !folder.endsWith("node_modules/.bin")).join(":"),
    "npm_config_@kvorum:registry": `http://127.0.0.1:${(registry.address() as AddressInfo).port}/`,
    npm_config_prefer_offline: "true",
    npm_config_audit: "false",
    npm_config_allow_git: "all",
  };
  const ended = await promisify(execFile)(command, args, { cwd, env }).catch((error: Error & { stdout: string }) => {
    throw new Error(`${error.message}\n${error.stdout}`);
  });
  return ended.stdout;
}

async function projectWith(...packages: string[]): Promise<string> {
  const project = mkdtempSync(join(work, "project-"));
  writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  await run(project, "npm", "install", ...packages);
  expect(read(project, "package-lock.json")).not.toContain("hasInstallScript");
  return project;
}

async function megabytesOf(project: string): Promise<number> {
  return Number.parseInt(await run(project, "du", "-sk", "node_modules")) / 1024;
}

/** Copies a program of this folder into a project, where it imports the client from the package `client`. */
function copyProgram(project: string, file: string, client: string): string {
  writeFileSync(join(project, file), read(root, "test/packages", file).replaceAll('"@kvorum/client', `"${client}`));
  return file;
}

async function compile(project: string, files: readonly string[], types: string, compiler = "tsc"): Promise<void> {
  const flags = ["--strict", "--noEmit", "--target", "es2022", "--skipDefaultLibCheck", "--types", types];
  const typeRoots = ["--typeRoots", join(root, "node_modules/@types")];
  // `preserve` resolves modules as bundlers do.
  for (const module of isLong ? ["nodenext", "preserve"] : ["nodenext"]) {
    await run(project, tool(compiler), ...flags, ...typeRoots, "--module", module, ...files);
  }
}

/** The command, the types, and a program with an embedded node, a cluster of `nodes` processes and its console. */
async function expectWorking(project: string, client: string, nodes: number): Promise<void> {
  expect(await run(project, "npx", "--no", "--", "kvorum", "--version")).toContain(version);
  // No page of the manual loads the carried library for certificates.
  await run(project, "node_modules/.bin/kvorum", "certs", "init", "--dir", mkdtempSync(join(project, "certs-")));
  if (isLong) await compile(project, [copyProgram(project, "program.ts", client)], "node");
  const smoke = copyProgram(project, "smoke.mjs", client);
  expect(await run(project, process.execPath, smoke, String(nodes))).toContain("works on Node");
}

async function expectAdapters(project: string, client: string): Promise<void> {
  expect(await run(project, process.execPath, copyProgram(project, "adapters.mjs", client))).toBe(
    "the adapters work\n",
  );
}

// Each of these installs and builds the whole checkout again, which takes minutes.
describe.runIf(isLong)("from a git URL", { timeout }, () => {
  const repository = join(work, "kvorum.git");
  const url = `git+file://${repository}`;
  // The files as they are now, committed or not.
  beforeAll(async () => {
    await run(work, "git", "init", "--quiet", "--bare", repository);
    const git = ["--git-dir", repository, "--work-tree", root, "-c", "user.name=test", "-c", "user.email=test@test"];
    await run(root, "git", ...git, "add", "--all");
    await run(root, "git", ...git, "commit", "--quiet", "--no-gpg-sign", "--no-verify", "--message", "All files");
  });

  it("a project gets the command, the console and the library", async () => {
    const project = await projectWith(url);
    expect(await megabytesOf(project)).toBeLessThan(35);
    await run(project, "npm", "install", ...LIBRARIES);
    await expectAdapters(project, "kvorum");
    await expectWorking(project, "kvorum", 3);
    expect(existsSync(join(project, "node_modules/kvorum/packages/node_modules/@aws-sdk/client-s3"))).toBe(true);
  });

  it("-g gives the command", async () => {
    const prefix = join(work, "global");
    mkdirSync(join(prefix, "lib"), { recursive: true });
    await run(work, "npm", "install", "-g", "--prefix", prefix, url);
    expect(await run(work, join(prefix, "bin/kvorum"), "certs", "init", "--help")).toContain("certs init");
  });

  it("npx runs the command", async () => {
    expect(await run(work, "npx", "--yes", url, "--version")).toContain(version);
  });
});

describe("from a tarball", { timeout }, () => {
  const kvorum = join(work, `kvorum-${version}.tgz`);
  const client = join(work, `kvorum-client-${version}.tgz`);
  let withKvorum: string;
  let withClient: string;
  let installedMb: number;
  beforeAll(async () => {
    await run(root, "npm", "run", "pack", "--", work);
    withKvorum = await projectWith(kvorum);
    withClient = await projectWith(client);
    installedMb = await megabytesOf(withKvorum);
    await run(withKvorum, "npm", "install", ...LIBRARIES);
  }, timeout);

  it("kvorum takes less than 35 MB, and has the licences of the packages that it carries", () => {
    expect(installedMb).toBeLessThan(35);
    const notices = read(withKvorum, "node_modules/kvorum/THIRD-PARTY-NOTICES.txt");
    expect(notices).toMatch(/^== .*@aws-sdk\/client-s3 .*==\n\nApache License/m);
    for (const name of ["preact", "@preact/signals", "@preact/signals-core", "commander", "xxhash-wasm", "zod"])
      expect(notices).toMatch(new RegExp(`^==.* ${name} \\d\\S+ \\(MIT\\).* ==\\n\\n[^]{0,200}Copyright`, "m"));
    const zod = JSON.parse(read(withKvorum, "node_modules/kvorum/dist/node_modules/zod/package.json")) as object;
    expect(zod).toMatchObject({ version: expect.stringMatching(/^\d+\./), license: "MIT" });
  });

  // Before the next test adds the client to its project.
  describeManual(kvorum, () => ({ withKvorum, withClient }));
  describeRuntimes(() => withKvorum);
  describeS3(() => withKvorum);

  it("kvorum works alone, and shares its classes and types with a client beside it", async () => {
    const project = withKvorum;
    await expectWorking(project, "kvorum", count(1, 2));
    await expectAdapters(project, "kvorum");
    const place = "node_modules/@kvorum/client";
    if (isLong) {
      await run(project, "npm", "install", client);
      await expectAdapters(project, "@kvorum/client");
      await expectWorking(project, "@kvorum/client", 1);
      await compile(project, ["program.ts"], "node", "tsc6");
    } else cpSync(join(withClient, place), join(project, place), { recursive: true });
    const programs = [
      copyProgram(project, "program.ts", "@kvorum/client"),
      copyProgram(project, "with-keyv.ts", "kvorum"),
    ];
    await compile(project, programs, "node");
    // smoke.mjs loads the client first.
    const otherOrder =
      'if (require("kvorum").KvorumError === require("@kvorum/client").KvorumError) console.log("same")';
    expect(await run(project, process.execPath, "--eval", otherOrder)).toBe("same\n");

    for (const node of isLong ? [20, 22, 24, 26] : []) {
      const name = `node-${process.platform}-${process.arch}`;
      const program = join(await projectWith(`${name}@${node}`), "node_modules", name, "bin/node");
      expect(await run(project, program, "smoke.mjs")).toContain(`works on Node v${node}.`);
    }
  });

  it("the client works alone", async () => {
    const project = withClient;
    await compile(project, [copyProgram(project, "client-only.ts", "@kvorum/client")], "");
    const program = `import { json } from "@kvorum/client"; import { openFake } from "@kvorum/client/testing";
      const bucket = (await openFake()).bucket("b", { codec: json() });
      await bucket.put("k", 7);
      console.log((await bucket.get("k")).siblings[0].value);`;
    expect(await run(project, process.execPath, "--input-type=module", "--eval", program)).toBe("7\n");
    // The libraries of the adapters are not installed with it, and only the one for sessions loads its own.
    const adapters = `await import("@kvorum/client/keyv"); await import("@kvorum/client/unstorage");
      await import("@kvorum/client/express-session").catch(({ message }) => console.log(message));`;
    expect(await run(project, process.execPath, "--input-type=module", "--eval", adapters)).toContain(
      "Cannot find package 'express-session'",
    );
    const hooks = 'await import("@kvorum/client/react").catch(({ message }) => console.log(message));';
    expect(await run(project, process.execPath, "--input-type=module", "--eval", hooks)).toContain(
      "Cannot find package 'react'",
    );
    const provider = 'await import("@kvorum/client/yjs").catch(({ message }) => console.log(message));';
    expect(await run(project, process.execPath, "--input-type=module", "--eval", provider)).toMatch(
      /Cannot find package '(yjs|y-protocols)'/,
    );
  });

  it("both have their readme and licence, and no leftovers of the build", async () => {
    for (const tarball of [kvorum, client]) {
      const files = (await run(work, "tar", "-tzf", tarball)).split("\n");
      expect(files).toEqual(expect.arrayContaining(["package/README.md", "package/LICENSE"]));
      expect(files.filter((file) => /tsbuildinfo|\.test\.|kvorum\.mjs/.test(file))).toEqual([]);
    }
  });

  it("neither has a known bug, or a switch for one", async () => {
    const words = join(work, "bug-names");
    writeFileSync(words, ["injectedBugs", ...readBugs(root).map(({ name }) => `"${name}"`)].join("\n"));
    for (const tarball of [kvorum, client]) {
      expect(await run(work, "tar", "-tzf", tarball)).not.toMatch(/\.patch$|\/bugs\//m);
      const search = `tar -xzOf '${tarball}' | grep --text --only-matching --fixed-strings --file '${words}' || true`;
      expect(await run(work, "sh", "-c", search)).toBe("");
    }
  });

  it.runIf(isLong).each([kvorum, client])("publint and attw find no mistake in the exports of %s", async (tarball) => {
    await run(root, tool("publint"), "--strict", tarball);
    await run(root, tool("attw"), "--profile", "esm-only", "--no-emoji", tarball);
  });

  it.runIf(isLong).each([11, 12])("npm %i packs them too", async (npm) => {
    const name = `node-${process.platform}-${process.arch}`;
    const tools = join(await projectWith(`npm@${npm}`, `${name}@26`), "node_modules");
    const path = [join(tools, name, "bin"), join(tools, ".bin"), process.env["PATH"]].join(":");
    await run(root, "env", `PATH=${path}`, "npm", "run", "pack", "--", tools);
    expect(statSync(join(tools, `kvorum-${version}.tgz`)).size / statSync(kvorum).size).toBeCloseTo(1, 1);
  });
});

it("the root package, which a git URL installs, has the entry points of kvorum", () => {
  const server = read(root, "packages/server/package.json").replaceAll('"./dist/', '"./packages/server/dist/');
  expect(JSON.parse(read(root, "package.json")).exports).toEqual(JSON.parse(server).exports);
});

it("npx kvorum in the checkout builds nothing", async () => {
  const built = (): number => statSync(join(root, "packages/server/dist/bundle/main.js")).mtimeMs;
  const before = built();
  expect(await run(root, "npx", "kvorum", "--version")).toContain(version);
  expect(built()).toBe(before);
});

it("the node's bundle has no module that is loaded late, whose variables V8 could not take for constants", () => {
  const folder = join(root, "packages/server/dist/bundle");
  const name = readdirSync(folder).find((each) => each.startsWith("run-node-"));
  const bundle = readFileSync(join(folder, String(name)), "utf8");
  expect(bundle.match(/^ +async function runNode\d*\(/gm)).toHaveLength(1);
  expect(bundle.match(/var init_\w+ = __esm/g)).toBeNull();
});
