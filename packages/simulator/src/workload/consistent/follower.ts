/** Reads one shard of the stream from its beginning, in small steps, each through another member. */
import type { StreamPosition } from "@kvorum/core";
import { changeIn, type StreamedChange } from "../../world/stream.js";
import type { World } from "../../world/world.js";

const PAUSE_MS = 250;
const LIMITS = [1, 5, 100, 100];

export class Follower {
  readonly changes: StreamedChange[] = [];
  /** When the last read began that has found the shard's end. */
  caughtUpAtMs = -Infinity;
  #position: StreamPosition = { page: 0, offset: 0 };
  #reads = 0;
  #cancel = (): void => {};

  constructor(
    readonly world: World,
    readonly shard: string,
  ) {
    this.#poll();
  }

  stop(): void {
    this.#cancel();
  }

  #poll(): void {
    this.#cancel = this.world.after(PAUSE_MS, () => this.#poll());
    const { world, shard } = this;
    const rng = world.rng(`follower/${shard}/${this.#reads++}`);
    const name = rng.pick(world.names);
    const from = this.#position;
    const limit = rng.pick(LIMITS);
    const beganAtMs = world.nowMs;
    if (!world.isUp(name)) return;
    world.node(name)?.streams.read({ shard, from, limit, bytesMax: Infinity }, (read) => {
      // A later read may have been answered first.
      if (!read.ok || from !== this.#position) return;
      const { records, next } = read.value;
      this.changes.push(...records.map(({ bytes }) => changeIn(bytes)));
      this.#position = next;
      if (records.length === 0) this.caughtUpAtMs = beganAtMs;
    });
  }
}
