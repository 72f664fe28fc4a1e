/** A cluster in virtual time with two consistent buckets, and short words for transactions on them. */
import type { Outcome } from "../../../src/base/failure.js";
import type { Operation } from "../../../src/base/transaction.js";
import type { NodeSettings } from "../../../src/node/api/settings.js";
import type { TransactionStats } from "../../../src/node/api/transaction-stats.js";
import type { Transacted } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";

const encoder = new TextEncoder();

export const get = (key: string): Operation => ({ op: "get", bucket: "a", key });
export const put = (key: string, value: string | number, more: Partial<Operation> = {}): Operation => ({
  op: "put",
  bucket: "a",
  key,
  value: encoder.encode(String(value)),
  ...more,
});

export function valuesOf(outcome: Outcome<Transacted>): (string | undefined)[] {
  return committed(outcome).results.map(({ value }) => value && new TextDecoder().decode(value));
}

export function committed(outcome: Outcome<Transacted>): Transacted {
  if (!outcome.ok) throw new Error(`${outcome.failure.code}: ${outcome.failure.detail}`);
  if (outcome.value.failed.length > 0) throw new Error(`failed: ${outcome.value.failed.join()}`);
  return outcome.value;
}

export class Bank {
  readonly cluster: TestCluster;

  constructor(members = 3, seed = 1, settings: Partial<NodeSettings> = {}, more: TestCluster["more"] = {}) {
    this.cluster = TestCluster.of(members, seed, settings, more);
    for (const bucket of ["a", "other"]) {
      const made = this.cluster.wait<Outcome<unknown>>((done) =>
        this.cluster.node("n1").setBucketConfig(bucket, { consistency: "consistent" }, done),
      );
      if (!made.ok) throw new Error(made.failure.detail);
    }
  }

  begin(
    name: string,
    operations: Operation[],
    done: (outcome: Outcome<Transacted>) => void,
    idempotencyKey?: string,
  ): void {
    this.cluster
      .node(name)
      .transact({ kind: "transact", operations, idempotencyKey }, { via: "http", timeoutMs: 5_000 }, done);
  }

  run(name: string, operations: Operation[], idempotencyKey?: string): Outcome<Transacted> {
    return this.cluster.wait((done) => this.begin(name, operations, done, idempotencyKey));
  }

  /** A single write, without a transaction. */
  write(name: string, key: string, value: string, done: (outcome: Outcome<unknown>) => void): void {
    this.cluster.begin(name, key, value, done, { id: this.cluster.node(name).keyOf("a", key).id });
  }

  total(counter: keyof TransactionStats): number {
    const alive = [...this.cluster.members.values()].filter((member) => member.alive);
    return alive.reduce((sum, { name }) => sum + this.cluster.node(name).stats().transactions[counter], 0);
  }
}
