/** One client puts, patches and deletes an available key, and retries writes that it has long replaced. None of them may return. */
import type { Rng } from "@kvorum/core";
import type { Excuse } from "../../excuses.js";
import { mayHaveLostReceipts, someOld } from "../stage.js";
import {
  described,
  documentOf,
  type NamedWrite,
  type NamedWrites,
  patchOf,
  type Place,
  putOf,
  type Read,
} from "./named-writes.js";

export class Overwriter {
  /** Each began when the client had the answer to the one before, or had given it up. */
  readonly #made: NamedWrite[] = [];

  constructor(
    readonly writes: NamedWrites,
    readonly place: Place,
  ) {}

  async step(rng: Rng): Promise<unknown> {
    const { writes, place } = this;
    const replaced = this.#toRetry();
    if (replaced.length > 0 && rng.chance(0.3)) await writes.send(rng, rng.pick(replaced));
    const read = await writes.read(rng, place);
    if (read === undefined) return undefined;
    this.#check(read);
    const { context, versions } = read;
    const write = writes.create(place, (by) => {
      if (versions.length <= 1 && rng.chance(0.4)) return patchOf(place, { by });
      return versions.length > 0 && rng.chance(0.3) ? { context } : { ...putOf({ by }), context };
    });
    this.#made.push(write);
    return writes.send(rng, write);
  }

  async judge(rng: Rng): Promise<void> {
    for (const write of someOld(rng, this.#toRetry(), 3)) {
      await this.writes.send(rng, write, 3);
      this.#check(await this.writes.readAll(rng, this.place));
    }
  }

  #check({ versions }: Read): void {
    const { world, report } = this.writes.stage;
    const shown = new Set(versions.map((version) => documentOf(version)["by"]));
    const ifRunAgain = ({ isSingle, attempts }: NamedWrite): Excuse =>
      isSingle ? attempts > 1 && mayHaveLostReceipts(world) && "retry-ran-again" : "put-with-two-dots";
    const at = `at ${world.nowMs.toFixed(1)} ms`;
    for (const write of this.#replaced())
      if (shown.has(write.name))
        report("nothing-replaced-comes-back", `${described(write)} is read ${at}`, ifRunAgain(write));
    for (const write of this.#made)
      if (shown.has(write.name) && write.outcome === "not-done")
        report("nothing-refused-takes-effect", described(write));
    const last = this.#made.at(-1);
    if (last?.outcome !== "done" || last.command.value === undefined || shown.has(last.name)) return;
    // A late attempt of a patch replaces what it finds.
    const isLate = (write: NamedWrite): boolean =>
      shown.has(write.name) && write.command.patch !== undefined && ifRunAgain(write) !== false;
    const what = `${described(last)} is not read ${at}`;
    report("no-acknowledged-write-lost", what, this.#made.some(isLate) && "retry-ran-again");
  }

  #replaced(): NamedWrite[] {
    return this.#made.filter(({ outcome }) => outcome === "done").slice(0, -1);
  }

  /** Only a write that is known to have run once shows whether its retry runs again. */
  #toRetry(): NamedWrite[] {
    return this.#replaced().filter(({ isSingle }) => isSingle);
  }
}
