/** Retries after members have had different times. What the members behind have stamped looks a year old to the other. */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import { recordIdOf } from "../../../src/consensus/transactions/record-id.js";
import { recordNameOf } from "../../../src/node/transactions/record-name.js";
import type { Transacted } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { committed, put } from "../transactions/bank.js";
import { RegisterCluster, tag, valueOf, versionOf } from "./register-cluster.js";

const YEAR_MS = 365 * 86_400_000;
const RECEIPTS_MAX = 4;

class TwoTimes extends RegisterCluster {
  /** The first owner of the register in question. Its clock stays right. */
  readonly right: string;
  readonly #behind: [string, string];

  constructor(id?: Uint8Array) {
    super(3, { gossipIntervalMs: 2_000, receiptsMax: RECEIPTS_MAX });
    const owners = this.cluster.node("n1").place(id ?? this.id("k")).preferenceList;
    [this.right, ...this.#behind] = owners as [string, string, string];
    // No doubt is left from the members' start.
    this.cluster.timeline.run(limits.receiptLifeMs);
  }

  create(name: string, ageMs?: number): string {
    return versionOf(this.put(name, "k", "mine", { ifAbsent: true, operation: tag(1, ageMs) }));
  }

  /** Runs `write` while the two others agree on a time that is a year behind. Then one of them dies, and the other meets `right`. */
  whileBehind<T>(write: (behind: string) => T): T {
    const { cluster } = this;
    const [first] = this.#behind;
    for (const name of this.#behind) cluster.cut(name, this.right);
    cluster.timeline.run(30_000);
    for (const name of this.#behind) cluster.member(name).skewMs = -YEAR_MS;
    cluster.timeline.run(10_000);
    const written = write(first);
    cluster.timeline.run(1_000);
    cluster.kill(first);
    for (const name of this.#behind) cluster.heal(name, this.right);
    cluster.timeline.run(20_000);
    return written;
  }

  restartWithRightClocks(): void {
    for (const name of this.#behind) {
      this.cluster.member(name).skewMs = 0;
      if (this.cluster.member(name).alive) this.cluster.kill(name);
      this.cluster.restart(name);
      this.cluster.timeline.run(5_000);
    }
  }
}

describe("after a majority's time was a year behind", () => {
  it.each([
    ["is not dropped as old", 1],
    ["goes to the journal when a busy key drops it for room", 2 * RECEIPTS_MAX],
  ])("I348: a receipt %s", (_, writes) => {
    const r = new TwoTimes();
    const version = r.whileBehind((behind) => r.create(behind));
    for (let n = 0; n < writes; n++) valueOf(r.put(r.right, "k", "other", { operation: tag(2 + n) }));
    expect(r.create(r.right, 25_000)).toBe(version);
  });

  it("I348: a deleted key is reaped only when its receipts have had their time", () => {
    const r = new TwoTimes();
    const { cluster, right } = r;
    const version = r.whileBehind((behind) => {
      const created = r.create(behind);
      valueOf(r.put(behind, "k", undefined, { operation: tag(2) }));
      return created;
    });
    r.restartWithRightClocks();
    expect(r.read(right, "k")).toBeUndefined();
    cluster.timeline.run(300_000);
    expect(r.create(right, 335_000)).toBe(version);
    const isReaped = () => cluster.node(right).stats().tombstones === 0;
    cluster.timeline.until(isReaped, limits.receiptLifeMs, "k is reaped", 10_000);
  });

  it("I373: a transaction's record expires only when it has had its time", () => {
    const name = recordNameOf({ primitives: testPrimitives } as never, "once", "transaction");
    const r = new TwoTimes(recordIdOf(testPrimitives, name));
    const { cluster, right } = r;
    const operations = [put("k", 1, { bucket: "c", ifAbsent: true })];
    const create = (at: string) =>
      cluster.wait<Outcome<Transacted>>((done) =>
        cluster
          .node(at)
          .transact({ kind: "transact", operations, idempotencyKey: "once" }, { via: "http", timeoutMs: 5_000 }, done),
      );
    const first = r.whileBehind((behind) => committed(create(behind)));
    expect(committed(create(right))).toEqual(first);
    r.restartWithRightClocks();
    cluster.timeline.run(limits.receiptLifeMs);
    expect(valueOf(create(right)).failed).toEqual([0]);
  });
});
