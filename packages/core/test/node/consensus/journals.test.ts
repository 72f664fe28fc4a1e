// tier: more
/** Retries of writes whose receipts have left their register's state. */
import { afterEach, describe, expect, it, vi } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { ReceiptService } from "../../../src/node/receipts/receipt-service.js";
import type { RiskView } from "../../../src/replication/risk.js";
import type { OperationTag, PutDone } from "../../../src/wire/messages.js";
import { AS_PATCH, codeOf, INCREMENT, RegisterCluster, tag, valueOf } from "./register-cluster.js";

/** A counter whose value is too long for a receipt. */
class Counter extends RegisterCluster {
  readonly first: Outcome<PutDone>;
  #sent = 0;

  constructor(settings = {}) {
    super(3, settings);
    valueOf(this.put("n1", "k", JSON.stringify({ text: "x".repeat(100) })));
    this.first = this.increment("n1", tag(this.#sent++));
    this.busy(300);
  }

  increment(name: string, operation: OperationTag): Outcome<PutDone> {
    return this.put(name, "k", INCREMENT, { ...AS_PATCH, operation });
  }

  busy(writes: number): void {
    let left = writes;
    for (let n = 0; n < writes; n++)
      this.begin("n1", "k", INCREMENT, { ...AS_PATCH, operation: tag(this.#sent++) }, () => left--);
    this.cluster.timeline.until(() => left === 0, 2_000, "the increments");
  }

  restart(...names: string[]): void {
    for (const name of names) this.cluster.kill(name);
    for (const name of names) this.cluster.restart(name);
    this.cluster.timeline.run(2_000);
  }

  /** Neither attempt says how old it is, as over HTTP. */
  expectOnce(name = "n1"): void {
    expect(this.increment(name, tag(0, "unknown"))).toEqual(this.first);
    expect(codeOf(this.increment(name, tag(this.#sent++, "unknown")))).toBe("ok");
    expect(this.read(name, "k")?.value).toContain(`"n":${this.#sent}`);
  }
}

afterEach(() => vi.restoreAllMocks());

describe("I597, I598: a retry gets its first answer, and a new write runs", () => {
  it("after a rolling restart, after all owners were killed, and while one is down", () => {
    const r = new Counter();
    for (const name of r.owners("k")) r.restart(name);
    r.expectOnce();
    r.restart(...r.owners("k"));
    r.expectOnce();
    const [first, second] = r.owners("k");
    r.cluster.kill(first);
    r.expectOnce(second);
    expect(codeOf(r.increment(second, { ...tag(0, 500), check: 1n }))).toBe("idempotency-mismatch");
  });

  it("after all owners were replaced by new members", () => {
    const r = new Counter();
    for (const name of ["n4", "n5", "n6"]) r.cluster.start(name);
    r.cluster.settle();
    for (const name of ["n1", "n2", "n3"]) r.cluster.leave(name, "n4");
    r.cluster.settle();
    r.expectOnce("n4");
  });

  it("if the journal's pages are not in memory", () => {
    const r = new Counter({ journalMemoryBytes: 100_000 });
    r.expectOnce();
    expect(r.increment("n2", tag(200)).ok).toBe(true);
    r.expectOnce();
  });
});

describe("a flood of writes to other keys", () => {
  function flooded(settings: object) {
    const r = new Counter(settings);
    let left = 4_000;
    for (let n = 0; n < 4_000; n += 100) {
      for (let at = 0; at < 100; at++) r.begin("n1", `other ${n % 300}`, "1", {}, () => left--);
      r.cluster.timeline.until(() => left === 3_900 - n, 2_000, "the writes");
    }
    return r;
  }
  const riskOf = ({ cluster }: Counter) =>
    valueOf(cluster.wait<Outcome<RiskView>>((done) => cluster.node("n2").risk(2_000, done)));

  it("I951: costs no receipt, however little memory the journal has", () => {
    const r = flooded({ journalMemoryBytes: 40_000 });
    r.expectOnce();
    r.restart("n1", "n2", "n3");
    r.expectOnce();
    expect(r.cluster.node("n1").stats().journalKeptMs).toBe(600_000);
  });

  it("I953: is reported while it costs receipts for lack of disk", () => {
    const r = flooded({ journalBytesMax: 40_000, gossipIntervalMs: 1_000 });
    expect(r.cluster.node("n1").stats().journalKeptMs).toBeLessThan(60_000);
    expect(riskOf(r).ok).toBe(false);
    expect(riskOf(r).lines.join()).toMatch(/the journal of n1 keeps .* instead of ten minutes.*a larger disk/);
    r.cluster.timeline.run(600_000);
    expect(riskOf(r).lines.join()).not.toContain("journal");
  });
});

describe("a proposer", () => {
  it("asks the other owners only about earlier terms, and for a first attempt only during a minute", () => {
    const searches = vi.spyOn(ReceiptService.prototype, "find");
    const r = new Counter({ gossipIntervalMs: 1_000 });
    r.expectOnce();
    expect(searches).toHaveBeenCalledTimes(0);
    r.restart(r.owners("k")[0]);
    r.busy(1);
    expect(searches).toHaveBeenCalledTimes(3);
    r.cluster.timeline.run(63_000);
    r.busy(50);
    expect(searches).toHaveBeenCalledTimes(3);
  });

  it("does not run a first attempt again that reaches a new proposer, which has missed its retry a minute before", () => {
    const r = new RegisterCluster(3, { gossipIntervalMs: 1_000, receiptsMax: 8 });
    const [away, other] = r.owners("k");
    r.cluster.stop(away);
    const retried = valueOf(r.put(other, "k", "first", { operation: tag(0, 500) }));
    for (let n = 1; n <= 20; n++) valueOf(r.put(other, "k", "later", { operation: tag(n) }));
    r.cluster.timeline.run(70_000);
    r.cluster.restart(away);
    r.cluster.settle();
    r.cluster.stop(other);
    expect(valueOf(r.put(away, "k", "first", { operation: tag(0) })).context).toEqual(retried.context);
    expect(r.read(away, "k")?.value).toBe("later");
  });

  it("I598: tells a retry with a TTL the expiry that its first attempt has set", () => {
    const r = new RegisterCluster();
    const first = valueOf(r.put("n1", "k", "a", { ttlSeconds: 60, operation: tag(1) }));
    valueOf(r.put("n1", "k", "b"));
    r.cluster.timeline.run(3_000);
    expect(valueOf(r.put("n2", "k", "a", { ttlSeconds: 60, operation: tag(1, 3_000) }))).toEqual(first);
  });
});
