// tier: more
/** `kvorum dev`: what it prints, how it ends, and what it keeps. test/packages/manual follows the README with it. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Dev } from "./support/dev.js";
import { Http, kv } from "./support/http.js";
import { freePortBase } from "./support/node.js";

async function portsAreFree(base: number): Promise<void> {
  for (const port of [base, base + 10, base + 20]) {
    await expect(new Http("127.0.0.1", port).get("/health/live")).rejects.toThrow("ECONNREFUSED");
  }
}

describe("dev", () => {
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

  it("killing one node leaves the others serving; stopping dev stops them all", async () => {
    process.kill(dev.pidOf("n2"), "SIGKILL");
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
