/** Sends requests of all kinds on a fixed schedule, whether or not the earlier ones were answered, and times them. */
import { KvorumError } from "@kvorum/client";
import type { Rng } from "@kvorum/core";
import { callerAt, clientOver, type Caller } from "./callers.js";
import { tellMessages } from "./messages.js";
import { fillBuckets, keyNumbered, KEYS, requestKinds, type RequestKind, type Timed } from "./requests.js";
import type { Stage } from "./stage.js";

/** One of the three callers. */
interface Schedule {
  readonly rng: Rng;
  readonly callerNow: () => Caller;
  /** All keys, in an order of its own. */
  readonly keys: readonly string[];
}

export class Load {
  readonly requests: Timed[] = [];
  readonly #running: Promise<void>[] = [];
  #isStopped = false;

  private constructor(
    readonly stage: Stage,
    readonly pauseMs: number,
    readonly schedules: readonly Schedule[],
  ) {}

  /** Fills the buckets. Then a caller at each entrance sends `rate` requests a second; the one of HTTP each to any member that `isHealthy`. */
  static async started(stage: Stage, rate: number, isHealthy = (_member: string): boolean => true): Promise<Load> {
    const { world } = stage;
    await fillBuckets(stage);
    const tcp = await clientOver(world, "tcp");
    const urls = await clientOver(world, "urls");
    const direct = new Map(world.names.map((member) => [member, callerAt(world, member)]));
    const picks = stage.rng.fork("entrances");
    const http = (): Caller => direct.get(picks.pick(world.names.filter(isHealthy))) as Caller;
    const schedules = Object.entries({ tcp: () => tcp, urls: () => urls, http }).map(([name, callerNow]) => {
      const rng = stage.rng.fork(`load/${name}`);
      return { rng, callerNow, keys: rng.shuffle(Array.from({ length: KEYS }, (_, at) => keyNumbered(at))) };
    });
    const load = new Load(stage, 1_000 / rate, schedules);
    stage.tell(`each of three callers sends ${rate} requests a second`);
    load.resume();
    return load;
  }

  /** Only after {@link stop} has resolved. */
  resume(): void {
    this.#isStopped = false;
    for (const schedule of this.schedules) this.#running.push(this.#keepSending(schedule));
  }

  /** Resolves when all requests have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  async #keepSending({ rng, callerNow, keys: all }: Schedule): Promise<void> {
    const { pauseMs } = this;
    // The client warns of a put without a context after a read. So a caller reads only values that others write.
    const keysFor = ({ bucket, isWrite }: RequestKind): readonly string[] =>
      bucket === "values" ? all.filter((_, at) => at % 2 === Number(isWrite)) : all;
    await this.stage.sleep(rng.float() * pauseMs);
    for (;;)
      for (const kind of rng.shuffle(requestKinds)) {
        if (this.#isStopped) return;
        const keys = rng.shuffle(keysFor(kind)).slice(0, kind.keys);
        this.#running.push(this.#send(kind, callerNow(), keys));
        await this.stage.sleep(pauseMs);
      }
  }

  async #send(kind: RequestKind, caller: Caller, keys: string[]): Promise<void> {
    const { stage, requests } = this;
    const { world, options, writes } = stage;
    const number = requests.length + 1;
    const timed: Timed = { number, kind, caller, keys, startMs: world.nowMs, tookMs: Infinity, error: undefined };
    requests.push(timed);
    const endTelling = number === options.request ? tellMessages(stage, timed) : undefined;
    try {
      await kind.send(caller.kv, keys as [string]);
      if (kind.isWrite) writes.acknowledged++;
    } catch (error) {
      timed.error = error instanceof KvorumError ? `${error.code}: ${error.message}` : String(error);
      if (error instanceof KvorumError && error.effect === "unknown") writes.unknown++;
    }
    timed.tookMs = world.nowMs - timed.startMs;
    endTelling?.();
  }
}
