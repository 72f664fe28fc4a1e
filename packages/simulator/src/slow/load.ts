/** Sends requests of all kinds on a fixed schedule, whether or not the earlier ones were answered, and times them. */
import { KvorumError } from "@kvorum/client";
import type { Caller } from "./callers.js";
import { tellMessages } from "./messages.js";
import { keyNumbered, KEYS, requestKinds, type RequestKind, type Timed } from "./requests.js";
import type { Stage } from "./stage.js";

export class Load {
  readonly requests: Timed[] = [];
  readonly #running: Promise<void>[] = [];
  #isStopped = false;

  constructor(
    readonly stage: Stage,
    readonly kinds: readonly RequestKind[] = requestKinds,
  ) {}

  /** Starts a schedule of `rate` requests a second. `callerNow` is asked for each. */
  add(name: string, rate: number, callerNow: () => Caller): void {
    this.#running.push(this.#keepSending(name, 1_000 / rate, callerNow));
  }

  /** Resolves when all requests have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  async #keepSending(name: string, pauseMs: number, callerNow: () => Caller): Promise<void> {
    const rng = this.stage.rng.fork(`load/${name}`);
    const all = rng.shuffle(Array.from({ length: KEYS }, (_, at) => keyNumbered(at)));
    // The client warns of a put without a context after a read. So a caller reads only values that others write.
    const keysFor = ({ bucket, isWrite }: RequestKind): string[] =>
      bucket === "values" ? all.filter((_, at) => at % 2 === Number(isWrite)) : all;
    await this.stage.sleep(rng.float() * pauseMs);
    for (;;)
      for (const kind of rng.shuffle(this.kinds)) {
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
