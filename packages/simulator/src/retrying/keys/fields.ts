/** Clients add fields to one available key by merge patches. It keeps each field that was acknowledged, and none that was refused. */
import type { Rng } from "@kvorum/core";
import { lasting } from "../stage.js";
import { described, documentOf, type NamedWrites, patchOf, type Place } from "./named-writes.js";

export class Fields {
  constructor(
    readonly writes: NamedWrites,
    readonly place: Place,
  ) {}

  step(rng: Rng): Promise<unknown> {
    const write = this.writes.create(this.place, (name) => patchOf(this.place, { [name]: true }));
    return this.writes.send(rng, write);
  }

  async judge(rng: Rng): Promise<void> {
    const { writes, place } = this;
    const wrong = await lasting(writes.stage.world, async () => {
      const { versions } = await writes.readAll(rng, place);
      const fields = new Set(versions.flatMap((version) => Object.keys(documentOf(version))));
      return writes.all.filter(
        (write) => write.place === place && write.outcome === (fields.has(write.name) ? "not-done" : "done"),
      );
    });
    for (const write of wrong)
      writes.stage.report(
        write.outcome === "done" ? "no-acknowledged-write-lost" : "nothing-refused-takes-effect",
        described(write),
      );
  }
}
