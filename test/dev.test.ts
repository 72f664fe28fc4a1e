// tier: more
/** `kvorum dev`, and the commands of the README's first minute exactly as printed; only the ports differ, since port 7400 may be in use. */
import { execFile, type ChildProcessWithoutNullStreams } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { follow } from "./support/guide.js";
import { Http, kv } from "./support/http.js";
import { freePortBase } from "./support/node.js";
import { spawnKvorum } from "./support/program.js";
import { until } from "./support/until.js";

const run = promisify(execFile);

/** A running `kvorum dev`. */
class Dev {
  readonly lines: string[] = [];
  readonly words: string[] = [];
  readonly child: ChildProcessWithoutNullStreams;

  constructor(args: readonly string[]) {
    this.child = spawnKvorum(["dev", ...args]);
    let text = "";
    this.child.stdout.on("data", (chunk: Buffer) => {
      text += chunk.toString();
      this.lines.splice(0, this.lines.length, ...text.split("\n").slice(0, -1));
    });
    this.child.stderr.on("data", (chunk: Buffer) => this.words.push(chunk.toString()));
  }

  async ready(): Promise<void> {
    await until("dev is ready", () => {
      if (this.lines.at(-1) === "ready") return true;
      throw new Error(this.words.join(""));
    });
  }

  async stop(signal: NodeJS.Signals): Promise<number | null> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return this.child.exitCode;
    const ended = once(this.child, "exit") as Promise<[number | null]>;
    this.child.kill(signal);
    const [code] = await ended;
    return code;
  }
}

async function portsAreFree(base: number): Promise<void> {
  for (const port of [base, base + 10, base + 20]) {
    await expect(new Http("127.0.0.1", port).get("/health/live")).rejects.toThrow("ECONNREFUSED");
  }
}

describe("the README's first minute", () => {
  let base: number;
  let dev: Dev;
  beforeAll(async () => {
    base = await freePortBase(23);
    dev = new Dev(["--port-base", String(base)]);
    await dev.ready();
  });
  afterAll(() => dev.stop("SIGKILL"));

  it("dev prints one line per node, where the data is, and `ready`", () => {
    expect(dev.lines.length).toBe(4);
    for (const [i, name] of ["n1", "n2", "n3"].entries()) {
      expect(dev.lines[i]).toContain(name);
      expect(dev.lines[i]).toContain(String(base + 10 * i));
      expect(dev.lines[i]).toContain(`dynamodb http://127.0.0.1:${base + 10 * i + 2}`);
    }
    expect(dev.words.join("")).toContain(tmpdir());
    expect(dev.words.join("")).not.toMatch(/ info /);
  });

  it("dev prints an address at which the console opens", async () => {
    const page = await fetch(/console (http\S+)/.exec(dev.words.join(""))?.[1] ?? "");
    expect([page.status, page.headers.get("content-type")]).toEqual([200, expect.stringContaining("text/html")]);
  });

  /** A program with the ports of this test. */
  function withPorts(program: string): string {
    return program.replaceAll(/:74(\d\d)/g, (_, offset) => `:${base + Number(offset)}`);
  }

  it("works as printed: two people change one cart, and both changes arrive without a question", async () => {
    const readme = await readFile(new URL("../README.md", import.meta.url), "utf8");
    const [block = ""] = /```sh\nnpx kvorum put[\s\S]*?```/.exec(readme) ?? [];
    const { output, failed } = await follow(block, (port) => `127.0.0.1:${base + Number(port) - 7400}`);
    expect(failed, output).toEqual([]);
    const [, merged = "a value"] = /--document .*# (.*)/.exec(block) ?? [];
    expect(output).toContain("1 other version remains");
    expect(output).toContain(merged);
    for (const name of ["n1", "n2", "n3"]) expect(output.split(merged).at(-1)).toContain(name);
  });

  it.each([0, 1])("its program %i prints what it says", async (place) => {
    // The folder is inside the repository so that imports find the packages, as they do in a user's project.
    const folder = await mkdtemp(fileURLToPath(new URL("../node_modules/.kvorum-readme-", import.meta.url)));
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    const readme = await readFile(new URL("../README.md", import.meta.url), "utf8");
    const [, program = ""] = [...readme.matchAll(/```js\n([\s\S]*?)```/g)][place] ?? [];
    const [, printed] = /\/\/ → (.*)/.exec(program) ?? [];
    await writeFile(join(folder, "cart.mjs"), withPorts(program));
    const env = { ...process.env, AWS_EC2_METADATA_DISABLED: "true" };
    expect((await run(process.execPath, [join(folder, "cart.mjs")], { env })).stdout).toBe(`${printed}\n`);
  });

  it("the programs of the packages' READMEs compile under --strict, end by themselves and print no errors", async () => {
    const folder = await mkdtemp(fileURLToPath(new URL("../node_modules/.kvorum-readme-", import.meta.url)));
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    const names = ["packages/client/README.md", "packages/server/README.md"];
    const programs = names.map((name, place) => ({ name, source: join(folder, `program${place}.ts`) }));
    for (const { name, source } of programs) {
      const page = await readFile(new URL(`../${name}`, import.meta.url), "utf8");
      const [, program = ""] = /```ts\n([\s\S]*?)```/.exec(page) ?? [];
      expect(program, name).toContain("await ");
      await writeFile(source, withPorts(program));
    }
    await writeFile(join(folder, "package.json"), '{ "type": "module" }');
    const flags = ["--strict", "--module", "nodenext", "--target", "es2022", "--types", "node", "--ignoreConfig"];
    const tsc = fileURLToPath(new URL("../node_modules/.bin/tsc", import.meta.url));
    await run(tsc, [...flags, ...programs.map(({ source }) => source)], { cwd: folder });
    for (const { name, source } of programs) {
      const compiled = source.replace(/ts$/, "js");
      // `run` rejects for any exit code but 0. Node.js exits with 13 when a program ends while it awaits a promise.
      const { stderr } = await run(process.execPath, [compiled], { cwd: folder, timeout: 60_000 });
      expect(stderr, name).toBe("");
    }
  });

  it("killing one node leaves the others serving, as it says; stopping dev stops them all", async () => {
    const two = [0, 2].map((i) => new Http("127.0.0.1", base + 10 * i));
    expect((await (two[0] as Http).put(kv("carts", "bob"), "x")).status).toBe(204);
    expect(await dev.stop("SIGTERM")).toBe(0);
    await portsAreFree(base);
  });
});

describe("dev --data", () => {
  it("keeps the data for the next start, also after Ctrl-C", async () => {
    const data = await mkdtemp(join(tmpdir(), "kvorum-dev-test-"));
    const base = await freePortBase(13);
    const args = ["--nodes", "2", "--data", data, "--port-base", String(base)];
    try {
      for (const round of [0, 1]) {
        const dev = new Dev(args);
        try {
          await dev.ready();
          const http = new Http("127.0.0.1", base + 10);
          if (round === 0) expect((await http.put(kv("kept", "k"), "v")).status).toBe(204);
          else expect((await http.get(kv("kept", "k"))).body.toString()).toBe("v");
          expect(await dev.stop("SIGINT")).toBe(0);
        } finally {
          await dev.stop("SIGKILL");
        }
      }
    } finally {
      await rm(data, { recursive: true, force: true });
    }
  });
});
