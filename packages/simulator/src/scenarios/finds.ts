/** Scenarios of finds: merged documents, changed rules, builds under writes, and the order of values. */
import type { BucketChange } from "@kvorum/core";
import { Collections, type Item } from "../workload/ordered/collections.js";
import { Library, type Find } from "../workload/ordered/library.js";
import type { Listing } from "../workload/ordered/pages.js";
import { createBucket } from "../workload/create-bucket.js";
import { indexSettingsOf, type Fields } from "../world/indexed.js";
import { start, stop } from "./registers.js";
import type { Scenario } from "./scenario.js";
import type { Scene } from "./scene.js";
import { shape } from "./shelf.js";

const BUCKET = "issues";
const INDEXED = indexSettingsOf(BUCKET);
const SUM = { merge: { "/n": "sum" } } as const;

/** The client of one bucket of documents. Each call runs to its end. */
class Issues {
  readonly library: Library;

  constructor(
    readonly scene: Scene,
    settings: BucketChange,
  ) {
    this.library = new Library(new Collections(scene.world, scene.judge.ends), scene.report);
    createBucket(scene.world, BUCKET, settings);
  }

  put(key: string, n: number): void {
    this.#wait((done) => this.library.update("n1", this.#item(key), (): Fields => ({ n }), done));
  }

  race(key: string, n: number, node = "n1"): void {
    this.#wait((done) => this.library.race(node, this.#item(key), { n }, done));
  }

  /** Two clients change 10 to 9 and to 7. Their sum is 6. */
  conflict(key: string): void {
    for (const n of [10, 9]) this.put(key, n);
    this.race(key, 7);
  }

  configure(change: BucketChange): void {
    this.#wait((done) => this.library.configure("n1", BUCKET, change, done));
  }

  /** Starts a find. The returned function waits for it, judges it, and gives its results. */
  begin(asked: Partial<Find>): () => Listing {
    let listing: Listing | undefined;
    const query = { bucket: BUCKET, index: "byN", limit: 100, ...asked } as const;
    this.library.find(["n1"], query, (given) => (listing = given));
    return () => {
      this.scene.until("an answer", () => listing !== undefined);
      this.library.collections.judge(this.scene.report);
      return listing as Listing;
    };
  }

  /** Returns the number of results. */
  demand(asked: Partial<Find> = {}): number {
    const { rows, failure } = this.begin(asked)();
    if (failure !== undefined) this.scene.report("ranges-recover", `${JSON.stringify(asked)}: ${failure}`);
    return rows.length;
  }

  #item(key: string): Item {
    return this.library.collections.item(BUCKET, key, "");
  }

  #wait(begin: (done: () => void) => void): void {
    let isOver = false;
    begin(() => (isOver = true));
    this.scene.until("an answer", () => isOver);
  }
}

export const finds: readonly Scenario[] = [
  {
    name: "a find shows a document at its sum and at no sibling's place, also after its conflict is resolved",
    shape,
    play: (scene) => {
      const issues = new Issues(scene, { ...INDEXED, ...SUM });
      issues.conflict("k");
      for (const n of [6, 7, 9]) issues.demand({ equal: [n] });
      issues.put("k", 9);
      for (const n of [6, 9]) issues.demand({ equal: [n] });
    },
  },
  {
    name: "a find follows a changed merge rule, and the index of the old rule goes",
    shape,
    play: (scene) => {
      const issues = new Issues(scene, INDEXED);
      issues.conflict("k");
      issues.configure(SUM);
      issues.demand({ equal: [6] });
      issues.put("k", 1);
    },
  },
  {
    name: "a find during which a merge rule changes shows no document by the old rule",
    shape,
    play: (scene) => {
      const issues = new Issues(scene, { ...INDEXED, ...SUM });
      issues.conflict("k");
      issues.demand();
      const reads = (["fetch", "digest", "digests", "peek"] as const).map((kind) => scene.hold({ kind, from: "n1" }));
      const end = issues.begin({ equal: [6] });
      scene.until("the find reads its candidate", () => reads.some(({ count }) => count > 0));
      issues.configure({ merge: { "/n": "max" } });
      for (const read of reads) read.release();
      end();
      issues.demand({ equal: [9] });
    },
  },
  {
    name: "an index that is added to a bucket has the documents that were written during its build",
    shape: { ...shape, nodes: 1, slowReads: true },
    play: (scene) => {
      const issues = new Issues(scene, {});
      for (let at = 0; at < 20; at++) issues.put(`k${at}`, 1);
      issues.configure(INDEXED);
      for (let at = 0; scene.world.node("n1")?.order.unfinished.length !== 0; at++) issues.put(`new${at}`, 2);
      issues.demand();
    },
  },
  {
    name: "a find sorts numbers by their values, and its pages skip none of several equal ones",
    shape,
    play: (scene) => {
      const issues = new Issues(scene, INDEXED);
      for (const [at, n] of [10, 9, 9, 9, 0, -0].entries()) issues.put(`k${at}`, n);
      for (const asked of [{ limit: 1 }, { limit: 2, reverse: true }, { equal: [0] }]) issues.demand(asked);
    },
  },
  {
    name: "a find at a sibling's place brings together the siblings that different owners have",
    shape: { ...shape, healers: { ...shape.healers, readRepair: true } },
    play: (scene) => {
      const issues = new Issues(scene, { ...INDEXED, ...SUM });
      issues.put("k", 10);
      stop(scene, "n3");
      issues.put("k", 9);
      start(scene, "n3");
      stop(scene, "n1");
      issues.race("k", 7, "n3");
      start(scene, "n1");
      stop(scene, "n2");
      // The first find needs the excuse `siblings-apart`.
      for (const n of [6, 9]) issues.demand({ equal: [n] });
      scene.world.run(100);
      if (issues.demand({ equal: [6] }) === 0)
        scene.report("finds-are-exact", "the find has not repaired the document");
    },
  },
];
