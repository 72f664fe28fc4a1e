/** What a node does when its worker process fails (I512). Small programs stand in for the worker. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { ampleMemory, limits, ok, planMemory, type Clock } from "@kvorum/core";
import { expect, it, onTestFinished } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { APPLY_WRITE } from "../../src/dynamodb/model/items/write-function.js";
import { version } from "../../src/base/version.js";
import { computations } from "../../src/runtime/workers/computations.js";
import { createWorkers } from "../../src/runtime/workers/worker.js";

const programOf = (release: string): string => `
  process.on("message", ({ input }) => {
    if (input === "dies") process.kill(process.pid, "SIGKILL");
    if (input === "fills its heap") return process.kill(process.pid, "SIGTRAP");
    if (input !== "hangs") process.send({ outcome: { ok: true, value: "there" }, residentBytes: 1 });
  });
  process.send({ version: "${release}" });`;

function start(source: string | undefined, memory = ampleMemory) {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-worker-"));
  const program = pathToFileURL(join(folder, "worker.mjs"));
  if (source !== undefined) writeFileSync(program, source);
  const timers = new Map<number, () => void>();
  const clock: Clock = {
    monotonicMs: () => 0,
    wallMs: () => 0,
    after: (ms, run) => (timers.set(ms, run), () => timers.delete(ms)),
  };
  const workers = createWorkers({ program, primitives, clock, log: () => {}, memory });
  onTestFinished(() => {
    workers.close();
    rmSync(folder, { recursive: true });
  });
  const computation = { name: "test", weightOf: () => 1, run: () => ok("here") };
  const ask = (input: string) =>
    new Promise((resolve) =>
      workers.offload(computation, input, (outcome) => resolve(outcome.ok ? outcome.value : outcome.failure.code)),
    );
  return { ask, timers, workers };
}

it("work that ends its process, or takes too long, fails alone", async () => {
  const { ask, timers } = start(programOf(version));
  expect(await Promise.all([ask("dies"), ask("")])).toEqual(["overloaded", "there"]);
  const answers = Promise.all([ask("hangs"), ask("")]);
  timers.get(limits.workerTimeoutMs)?.();
  expect(await answers).toEqual(["too-large", "there"]);
});

it("a second process starts only when a write would wait for other work", async () => {
  const { ask, workers } = start(programOf(version));
  const input = { weight: 1 };
  const write = () => new Promise((resolve) => workers.offload(APPLY_WRITE, input, resolve));
  await ask("");
  await write();
  expect(workers.memoryBytes()).toBe(1);
  void ask("hangs");
  await write();
  expect(workers.memoryBytes()).toBe(2);
});

it("I582: work that a small budget has no heap for is refused with the flag's name", async () => {
  const { workers } = start(programOf(version), planMemory(2 ** 29).limits);
  const patch = { name: "patch", weightOf: () => 1, run: () => ok("here") };
  const outcome = await new Promise((resolve) => workers.offload(patch, "fills its heap", resolve));
  expect(outcome.failure.detail).toContain("128 MB that this node's --memory allows");
});

it.each([
  ["is missing", undefined],
  ["does not start", "process.exit(1)"],
  ["is of another release", programOf("99.0.0")],
])("the node computes by itself if the program %s", async (_, source) => {
  const { ask } = start(source);
  expect(await Promise.all([ask(""), ask("")])).toEqual(["here", "here"]);
});

it("each computation has a name of its own", () => {
  expect(new Set(computations.map(({ name }) => name)).size).toBe(computations.length);
});
