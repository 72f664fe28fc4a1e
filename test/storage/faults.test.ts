// tier: more
/** The store on a failing disk: a full one, one whose flush fails, a slow one; and a process that is killed. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { count } from "../../packages/core/test/counts.js";

const program = fileURLToPath(new URL("store.mjs", import.meta.url));

type Result = string | number | { readonly records: number; readonly damaged: number };

/** A store in its own process, optionally started through `wrapper` (strace, prlimit). */
class Store {
  readonly #child: ChildProcess;
  readonly #waiting = new Map<number, (result: Result) => void>();
  readonly ready: Promise<Result>;
  #last = 0;
  #gone = false;

  constructor(folder: string, engine: string, wrapper: readonly string[] = []) {
    const [command, ...args] = [...wrapper, process.execPath, program, folder, engine];
    // LMDB also prints its errors to stderr. strace counts system calls by thread, so with one thread its nth flush is the store's nth flush.
    this.#child = spawn(command, args, {
      stdio: ["pipe", "pipe", "ignore"],
      env: { ...process.env, UV_THREADPOOL_SIZE: "1" },
    });
    // Writing to a killed child fails; the test does not need that error.
    this.#child.stdin?.on("error", () => undefined);
    this.ready = new Promise((resolve) => this.#waiting.set(0, resolve));
    this.#child.on("exit", () => {
      this.#gone = true;
      for (const resolve of this.#waiting.values()) resolve("gone");
    });
    createInterface({ input: this.#child.stdout as NodeJS.ReadableStream }).on("line", (line) => {
      const { id, result } = JSON.parse(line) as { id: number; result: Result };
      this.#waiting.get(id)?.(result);
      this.#waiting.delete(id);
    });
  }

  get pid(): number {
    return this.#child.pid as number;
  }

  ask(command: string, rest: object = {}): Promise<Result> {
    const id = ++this.#last;
    if (this.#gone) return Promise.resolve("gone");
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      this.#child.stdin?.write(`${JSON.stringify({ id, command, ...rest })}\n`);
    });
  }

  put(number: number, size = 1000): Promise<Result> {
    return this.ask("put", { number, size });
  }

  get(number: number): Promise<Result> {
    return this.ask("get", { number });
  }

  async end(signal?: NodeJS.Signals): Promise<number | null> {
    const exited = once(this.#child, "exit");
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return this.#child.exitCode;
    if (signal === undefined) this.#child.stdin?.end();
    else this.#child.kill(signal);
    const [code] = (await exited) as [number | null];
    return code;
  }
}

let folder: string;
let stores: Store[] = [];

async function startOn(engine: string, ...wrapper: string[]): Promise<Store> {
  const store = new Store(folder, engine, wrapper);
  stores.push(store);
  expect(await store.ready).toBe("ready");
  return store;
}

const numbers = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvorum-faults-"));
});

afterEach(async () => {
  for (const store of stores) await store.end("SIGKILL");
  stores = [];
  await rm(folder, { recursive: true });
});

/** The engine's name, and how many flushes it makes before the first write: the log flushes its first segment and its manifest. */
describe.each([
  ["log", 3],
  ["lmdb", 0],
])("the engine %s", (engine, flushesToOpen) => {
  const start = (...wrapper: string[]): Promise<Store> => startOn(engine, ...wrapper);

  it("refuses writes on a full disk without changing data, keeps serving reads, and accepts writes again when there is space", async () => {
    // A tmpfs that only the child sees, with a large file that the child can delete to make space.
    const mount = `mount -t tmpfs -o size=8m kvorum ${folder} && head -c 4000000 /dev/zero > ${folder}/ballast && exec "$@"`;
    const store = await start("unshare", "--map-root-user", "--mount", "sh", "-c", mount, "sh");
    const held = new Set<number>();
    const refused = new Set<number>();
    for (let round = 0; refused.size < 200; round++) {
      const batch = numbers(round * 20, round * 20 + 20);
      const results = await Promise.all(batch.map((number) => store.put(number, 100 + (number % 3000))));
      results.forEach((result, i) => (result === "durable" ? held : refused).add(batch[i] as number));
      for (const result of results) expect(["durable", "full"]).toContain(result);
    }
    expect(held.size).toBeGreaterThan(100);
    const check = async (): Promise<void> => {
      for (const number of held) expect(await store.get(number)).toBe(100 + (number % 3000));
      for (const number of refused) expect(await store.get(number)).toBe("absent");
    };
    await check();

    await store.ask("throwBallast");
    // Writes every refused record, and rewrites every other one: the refused writes must not have cost space for good.
    for (const number of refused) {
      expect(await store.put(number, 100 + (number % 3000))).toBe("durable");
      held.add(number);
    }
    refused.clear();
    for (const number of held) expect(await store.put(number, 100 + (number % 3000))).toBe("durable");
    await check();
    expect(await store.ask("reopen")).toBe("reopened");
    await check();
  });

  it("refuses writes after a failed flush, reports the records in that flush as damaged, and keeps every acknowledged record", async () => {
    const trace = ["strace", "--seccomp-bpf", "-f", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync"];
    const store = await start(...trace, "-e", `inject=fdatasync:error=EIO:when=${flushesToOpen + 2}`);
    expect(await store.put(1)).toBe("durable");
    expect(await store.ask("putTogether", { numbers: [1, 2], size: 2000 })).toBe("failed");
    // The kernel reports success for a second flush although the pages are lost; the store must not flush again.
    expect(await store.put(3)).toBe("failed");
    expect(await store.get(1)).toBe("damaged");
    expect(await store.get(2)).toBe("damaged");
    // This record was written after the failure, and refused.
    expect(await store.get(3)).toBe("absent");
    expect(await store.ask("scan", { number: 1 })).toEqual({ records: 0, damaged: 1 });
    expect(await store.ask("close")).toBe("closed");
    expect(await store.end()).toBe(0);

    const again = await start();
    // The batch whose flush failed may have reached the disk, but only as a whole.
    expect([
      [1000, "absent"],
      [2000, 2000],
    ]).toContainEqual([await again.get(1), await again.get(2)]);
    expect(await again.get(3)).toBe("absent");
    expect(await again.put(3)).toBe("durable");
  });

  it("acknowledges only after the flush, which is slow here", async () => {
    const delayMs = 300;
    const trace = ["strace", "--seccomp-bpf", "-f", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync"];
    const store = await start(...trace, "-e", `inject=fdatasync:delay_exit=${delayMs * 1000}`);
    for (let number = 0; number < 3; number++) {
      const before = performance.now();
      const durable = store.put(number);
      expect(await Promise.race([store.get(number), durable])).toBe(1000);
      expect(await durable).toBe("durable");
      expect(performance.now() - before).toBeGreaterThanOrEqual(delayMs);
    }
  });

  it("has every acknowledged record after kill -9 during writes", async () => {
    const acknowledged: number[] = [];
    for (let round = 0; round < count(3, 8); round++) {
      const store = await start();
      const from = round * 10_000;
      for (const number of numbers(from, from + count(2_000, 5_000))) {
        void store.put(number, 1 + (number % 3000)).then((result) => result === "durable" && acknowledged.push(number));
      }
      await expect.poll(() => acknowledged.length, { interval: 1, timeout: 30_000 }).toBeGreaterThan(round * 100 + 300);
      await store.end("SIGKILL");
    }
    const store = await start();
    const lost: number[] = [];
    for (const number of acknowledged) if ((await store.get(number)) !== 1 + (number % 3000)) lost.push(number);
    expect(lost).toEqual([]);
  });
});

it("the log acknowledges only after the flush also when its thread for commits has taken over", async () => {
  const delayMs = 20;
  const log = join(folder, "flushes");
  const trace = ["strace", "--seccomp-bpf", "-f", "-qq", "-o", log, "-e", "trace=fdatasync"];
  const store = await startOn("log", ...trace, "-e", `inject=fdatasync:delay_exit=${delayMs * 1000}`);
  /** Each line begins with the id of its thread. The first flush is the thread pool's. */
  const flushesOfThread = async (): Promise<number> => {
    const threads = (await readFile(log, "utf8")).match(/^\d+(?= +fdatasync)/gm) ?? [];
    return threads.filter((thread) => thread !== threads[0]).length;
  };
  for (let number = 0; (await flushesOfThread()) < 10; number++) {
    expect(number, "puts until the thread has flushed ten").toBeLessThan(2_000);
    const before = performance.now();
    expect(await store.put(number)).toBe("durable");
    expect(performance.now() - before).toBeGreaterThanOrEqual(delayMs);
  }
  // The thread does not keep the process alive.
  expect(await store.end()).toBe(0);
});

it("the LMDB engine refuses everything after any error while writing the root page", async () => {
  // The calls of the flushing thread: the first page and its root page, then the second root page.
  const trace = ["strace", "-f", "-qq", "-o", "/dev/null", "-e", "trace=pwrite64"];
  const store = await startOn(
    "lmdb",
    ...trace,
    "-P",
    join(folder, "data.mdb"),
    "-e",
    "inject=pwrite64:error=ENOSPC:when=3+",
  );
  const results = [await store.put(1), await store.put(2), await store.put(3)];
  expect(results).toEqual(["durable", "failed", "failed"]);
  // Without its root page the store can't know whether a record exists, so it must not report it absent.
  expect(await Promise.all([store.get(1), store.get(2), store.get(3)])).toEqual(["damaged", "damaged", "damaged"]);
  expect(await store.ask("scan", { number: 1 })).toEqual({ records: 0, damaged: 1 });
  expect(await store.ask("close")).toBe("closed");
  expect(await store.end()).toBe(0);
});
