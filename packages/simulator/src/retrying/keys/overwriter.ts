/** One client puts, patches and deletes an available key, and retries writes that it has long replaced. None of them may return. */
import type { Rng } from "@kvorum/core";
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
    const replaced = this.#replaced();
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
    for (const write of someOld(rng, this.#replaced(), 3)) {
      await this.writes.send(rng, write, 3);
      this.#check(await this.writes.readAll(rng, this.place));
    }
  }

  #check({ versions }: Read): void {
    const { world, report } = this.writes.stage;
    const shown = new Set(versions.map((version) => documentOf(version)["by"]));
    const mayRunAgain = ({ isSingle, attempts }: NamedWrite): boolean =>
      !isSingle || (attempts > 1 && mayHaveLostReceipts(world));
    for (const write of this.#replaced())
      if (shown.has(write.name) && !mayRunAgain(write))
        report("nothing-replaced-comes-back", `${described(write)} is read at ${world.nowMs.toFixed(1)} ms`);
    for (const write of this.#made)
      if (shown.has(write.name) && write.outcome === "not-done")
        report("nothing-refused-takes-effect", described(write));
    const last = this.#made.at(-1);
    if (last?.outcome !== "done" || last.command.value === undefined || shown.has(last.name)) return;
    // A late attempt of a patch replaces what it finds.
    if (!this.#made.some((write) => shown.has(write.name) && write.command.patch !== undefined && mayRunAgain(write)))
      report("no-acknowledged-write-lost", `${described(last)} is not read at ${world.nowMs.toFixed(1)} ms`);
  }

  #replaced(): NamedWrite[] {
    const done = this.#made.filter(({ outcome }) => outcome === "done");
    return done.slice(0, -1).filter(({ isSingle }) => isSingle);
  }
}
