/** A test cluster with the available bucket `b` and the consistent one `c`, which counts what its first member reads. */
import type { Outcome } from "../../../src/base/failure.js";
import type { ConflictQuery, ConflictViews } from "../../../src/node/api/api.js";
import { spanUnder } from "../../../src/ordering/span.js";
import type { PutCommand } from "../../../src/wire/messages.js";
import { RegisterCluster, valueOf } from "../consensus/register-cluster.js";

export class Metered extends RegisterCluster {
  readonly storage = this.cluster.member("n1").storage;
  readonly timeline = this.cluster.timeline;
  #reads = { records: 0, entries: 0 };

  constructor(members = 1, hints = false) {
    super(members, { gossipIntervalMs: 1_000, lwwHistoryMs: 0, hints });
    const { storage } = this;
    const get = storage.get.bind(storage);
    const scan = storage.scan.bind(storage);
    const range = storage.range.bind(storage);
    storage.get = (key, done) => (this.#reads.records++, get(key, done));
    storage.scan = (partition, from, to, visit, ...rest) =>
      scan(partition, from, to, (record) => (this.#reads.records++, visit(record)), ...rest);
    storage.range = (span, limit, done) =>
      range(span, limit, (entries) => ((this.#reads.entries += entries?.length ?? 0), done(entries)));
  }

  get node() {
    return this.cluster.node("n1");
  }

  get stored(): number {
    return [...this.storage.disk.partitions.values()].flat().length;
  }

  entriesIn(space: number): readonly Uint8Array[] {
    return this.storage.disk.order.take(spanUnder(Uint8Array.of(space)), Infinity);
  }

  readsOf(work: () => unknown): { records: number; entries: number } {
    this.#reads = { records: 0, entries: 0 };
    work();
    return { ...this.#reads };
  }

  /** Writes the keys `prefix0`, `prefix1` and so on. */
  fill(bucket: string, prefix: string, count: number, more: Partial<PutCommand> = {}): void {
    let open = 0;
    for (let i = 0; i < count; i++) {
      const { id } = this.node.keyOf(bucket, prefix + i);
      open++;
      this.cluster.begin("n1", "", "v", (outcome) => (valueOf(outcome), open--), { id, ...more });
      if (open === 100 || i === count - 1) this.timeline.until(() => open === 0, 5_000, "written");
    }
  }

  /** 7 × `count` records: 5 × `count` of them are live, and `count` in conflict. */
  fillWithAllKinds(count: number): void {
    for (const bucket of ["b", "c"]) {
      this.fill(bucket, "lasting", count);
      this.fill(bucket, "expiring", count, { ttlSeconds: 86_400 });
    }
    for (const prefix of ["twice", "twice", "deleted"]) this.fill("b", prefix, count);
    this.fill("b", "deleted", count, { value: undefined, contentType: "" });
    this.fill("b", "expired", count, { ttlSeconds: 1 });
    this.timeline.run(1_500);
  }

  restart(runMs: number): void {
    this.cluster.stop("n1");
    this.cluster.restart("n1");
    this.timeline.run(runMs);
  }

  deleteBucket(bucket: string): void {
    valueOf(this.cluster.wait<Outcome<unknown>>((done) => this.node.deleteBucket(bucket, done)));
    this.timeline.run(1_000);
  }

  conflicts(query: ConflictQuery): ConflictViews {
    return valueOf(this.cluster.wait<Outcome<ConflictViews>>((done) => this.node.listConflicts(query, 2_000, done)));
  }

  /** Loses the order, and refuses its build as a full disk does, until the returned function is called. */
  withoutOrder(): () => void {
    const apply = this.storage.apply.bind(this.storage);
    this.storage.apply = (batch, done) => (batch.entries?.isBulk === true ? done("full") : apply(batch, done));
    this.storage.loseOrder();
    return () => void (this.storage.apply = apply);
  }
}
