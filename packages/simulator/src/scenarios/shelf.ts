/** The client of scenarios with ordered buckets. */
import { Collections, type Asked, type ItemChange } from "../workload/ordered/collections.js";
import type { OrderedBucket } from "../world/ordered.js";
import { start, stop } from "./registers.js";
import type { Scene } from "./scene.js";

/** Healers would bring an owner what the scenario keeps from it. */
export const shape = { ordered: true, healers: { hints: false, readRepair: false, antiEntropy: false } };

/** The items of the key `a`. Each call runs to its end. */
export class Shelf {
  readonly collections: Collections;
  /** The first is the proposer while it runs. */
  readonly owners: readonly [string, string, string];

  constructor(
    readonly scene: Scene,
    readonly bucket: OrderedBucket,
  ) {
    this.collections = new Collections(scene.world, scene.judge.ends);
    this.collections.createBuckets();
    const { partition } = this.collections.keyOf({ bucket, key: "a", sort: "" });
    this.owners = scene.world.node("n1")?.placement(partition).reads as Shelf["owners"];
  }

  write(node: string, change: ItemChange, ...sorts: string[]): void {
    const { collections } = this;
    for (const sort of sorts)
      this.#wait((done) => collections.write(node, collections.item(this.bucket, "a", sort), change, done));
  }

  /** Returns whether the read was answered. */
  read(node: string, asked: Partial<Asked>): boolean {
    const query = { bucket: this.bucket, limit: 100, ...asked };
    const failure = this.#wait((done) => this.collections.read([node], query, done));
    this.collections.judge(this.scene.report);
    return failure === undefined;
  }

  demand(node: string, asked: Partial<Asked>): void {
    if (!this.read(node, asked)) this.scene.report("ranges-recover", `${JSON.stringify(asked)} fails through ${node}`);
  }

  without(name: string, step: () => void): void {
    stop(this.scene, name);
    step();
    start(this.scene, name);
  }

  #wait(begin: (done: (result: unknown) => void) => void): unknown {
    const results: unknown[] = [];
    begin((result) => results.push(result));
    this.scene.until("an answer", () => results.length > 0);
    return results[0];
  }
}
