// tier: short
/**
 * Tests of the checks that the tests with failures use (support/operations.ts): each check finds its own kind of violation, and accepts correct
 * histories.
 */
import { describe, expect, it } from "vitest";
import { History, type Outcome, type Write } from "./support/operations.js";
import { until } from "./support/until.js";
import { tagOf, valueOf } from "./support/values.js";

/** Several clients that write and read one key. */
class Clients {
  readonly history = new History();

  put(outcome: Outcome, ...saw: readonly Write[]): Write {
    return this.#write("put", outcome, saw);
  }

  delete(outcome: Outcome, ...saw: readonly Write[]): Write {
    return this.#write("delete", outcome, saw);
  }

  lost(...found: readonly Write[]): number {
    return this.history.lost("k", found.map(tag)).length;
  }

  returned(...found: readonly Write[]): number {
    return this.history.returned("k", found.map(tag)).length;
  }

  phantoms(...found: readonly string[]): number {
    return this.history.phantoms("k", found).length;
  }

  #write(kind: Write["kind"], outcome: Outcome, saw: readonly Write[]): Write {
    const write = this.history.begin(kind, "k", saw.map(tag));
    this.history.end(write, outcome);
    return write;
  }
}

function tag(write: Write): string {
  return write.tag;
}

describe("lost acknowledged writes", () => {
  it("include a write that no version at the owners covers", () => {
    const clients = new Clients();
    const a = clients.put("done");
    const b = clients.put("done");
    expect([clients.lost(), clients.lost(a), clients.lost(b), clients.lost(a, b)]).toEqual([2, 1, 1, 0]);
  });

  it("do not include one that a present version has seen, directly or through other writes, successful or not", () => {
    const clients = new Clients();
    const a = clients.put("done");
    const c = clients.put("done", clients.put("unknown", a));
    expect(clients.lost(c)).toBe(0);
  });

  it("do not include one that a delete had seen, if the delete succeeded or may have", () => {
    for (const [outcome, lost] of [
      ["done", 0],
      ["unknown", 0],
      ["not-done", 1],
    ] as const) {
      const clients = new Clients();
      clients.delete(outcome, clients.put("done"));
      expect([outcome, clients.lost()]).toEqual([outcome, lost]);
    }
    const clients = new Clients();
    clients.put("done");
    clients.delete("done");
    expect(clients.lost()).toBe(1);
  });

  it("do not include one that was never acknowledged", () => {
    const clients = new Clients();
    clients.put("unknown");
    clients.put("not-done");
    expect(clients.lost()).toBe(0);
  });
});

describe("replaced values that return", () => {
  it("include a value that a successful write or delete had seen", () => {
    const clients = new Clients();
    const a = clients.put("done");
    const b = clients.put("done", a);
    expect([clients.returned(b), clients.returned(a)]).toEqual([0, 1]);
    const others = new Clients();
    const c = others.put("done");
    others.delete("done", c);
    expect(others.returned(c)).toBe(1);
  });

  it("include a sibling that another sibling had seen, even if that one's write was never acknowledged", () => {
    const clients = new Clients();
    const a = clients.put("done");
    const b = clients.put("unknown", a);
    expect([clients.returned(a, b), clients.returned(a), clients.returned(b)]).toEqual([1, 0, 0]);
  });
});

describe("phantom values", () => {
  it("are values that no client wrote to this key, that were refused, or that carry the tag of a delete", () => {
    const clients = new Clients();
    const done = clients.put("done");
    const refused = clients.put("not-done");
    const unknown = clients.put("unknown");
    const removal = clients.delete("done", done);
    const elsewhere = clients.history.begin("put", "other", []);
    expect(clients.phantoms(done.tag, unknown.tag)).toBe(0);
    expect(clients.phantoms("never written", refused.tag, removal.tag, elsewhere.tag)).toBe(4);
  });
});

describe("stale reads", () => {
  const later = async (): Promise<void> => {
    const nowMs = performance.now();
    await until("the clock goes on", () => performance.now() > nowMs + 1);
  };

  it("are reads that miss a write which was acknowledged before they began", async () => {
    const clients = new Clients();
    const a = clients.put("done");
    await later();
    clients.history.read("k", performance.now(), []);
    expect(clients.history.stale().length).toBe(1);
    clients.history.read("k", performance.now(), [a.tag]);
    expect(clients.history.stale().length).toBe(1);
  });

  it("are not reads that began earlier, or whose result is explained by a delete that was sent before they ended", async () => {
    const clients = new Clients();
    const startMs = performance.now();
    await later();
    const a = clients.put("done");
    clients.history.read("k", startMs, []);
    clients.delete("unknown", a);
    await later();
    clients.history.read("k", performance.now(), []);
    expect(clients.history.stale()).toEqual([]);
  });
});

describe("values that contain their own checksum", () => {
  it("give back their tag, at any size", () => {
    for (const size of [0, 50, 51, 1000, 65_536]) {
      const value = valueOf("put 7 of k", size);
      expect(value.length).toBe(Math.max(size, "put 7 of k||".length + 32));
      expect(tagOf(value)).toBe("put 7 of k");
    }
    expect(valueOf("a", 100)).not.toEqual(valueOf("b", 100));
  });

  it("throw when one byte differs or some are missing", () => {
    const value = valueOf("put 7 of k", 200);
    for (let i = 0; i < value.length; i++) {
      const changed = Buffer.from(value);
      changed[i] = (changed[i] as number) ^ 1;
      expect(() => tagOf(changed)).toThrow("corrupt");
    }
    for (const cut of [value.subarray(0, -1), value.subarray(1), value.subarray(0, 40), Buffer.alloc(0)]) {
      expect(() => tagOf(cut)).toThrow("corrupt");
    }
  });
});
