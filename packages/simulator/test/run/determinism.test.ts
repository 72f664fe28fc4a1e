// tier: more
/** The same script always gives the same run. Replaying, shrinking and every statement about a seed depend on this. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { count } from "../../../core/test/counts.js";
import { testPrimitives } from "../../../core/test/primitives.js";
import { drawScript as draw, type Script } from "../../src/run/script.js";
import { run } from "../../src/run/runner.js";
import { Story } from "../../src/story.js";

const primitives = testPrimitives;

/** Draws short runs, which contain the same kinds of events. */
const drawScript = (seed: number): Script => draw(seed, { operations: count(80, 400), activeMs: 2_000 });

describe("a run", () => {
  afterEach(() => vi.restoreAllMocks());

  it("is the same when it is run again, event by event", async () => {
    for (let seed = 1; seed <= count(2, 50); seed++) {
      const first = await run(drawScript(seed), { primitives });
      const again = await run(drawScript(seed), { primitives });
      expect(again).toEqual(first);
    }
  });

  it("differs from every other seed's", async () => {
    const { digest } = await run(drawScript(11), { primitives });
    expect((await run(drawScript(12), { primitives })).digest).not.toBe(digest);
  });

  it("is the same after its script was saved and loaded", async () => {
    const script = drawScript(4);
    const file = JSON.parse(JSON.stringify(script)) as typeof script;
    expect((await run(file, { primitives })).digest).toBe((await run(script, { primitives })).digest);
  });

  it("is the same when its events are printed", async () => {
    const lines: string[] = [];
    const told = await run(drawScript(5), {
      primitives,
      story: new Story((line) => lines.push(line), { isDetailed: true, hasFlushes: true }),
    });
    expect(lines.length).toBeGreaterThan(100);
    expect(told.digest).toBe((await run(drawScript(5), { primitives })).digest);
  });

  it("is told for one key, if asked", async () => {
    const lines: string[] = [];
    await run(drawScript(5), { primitives, story: new Story((line) => lines.push(line), { key: "carts/hot-1" }) });
    const keys = new Set(lines.flatMap((line) => line.match(/carts\/[a-z]+-\d+/g) ?? []));
    expect([...keys]).toEqual(["carts/hot-1"]);
  });

  it("uses neither the machine's clock nor its random numbers", async () => {
    const forbidden = (name: string) => () => {
      throw new Error(`${name} was asked`);
    };
    const script = drawScript(6);
    const free = await run(script, { primitives });
    vi.spyOn(Date, "now").mockImplementation(forbidden("Date.now"));
    vi.spyOn(Math, "random").mockImplementation(forbidden("Math.random"));
    vi.spyOn(performance, "now").mockImplementation(forbidden("performance.now"));
    const result = await run(script, { primitives });
    vi.restoreAllMocks();
    expect(result.digest).toBe(free.digest);
  });
});
