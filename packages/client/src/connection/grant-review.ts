/**
 * After a `forbidden` error, asks the program's token function for a new grant, in case the user's permissions have
 * changed (I1284). The client keeps its current grant and its connections, unless the new grant is for the same user,
 * and has other permissions or limits, or was signed with another key.
 */
import { isGrant } from "@kvorum/core/client";
import { PATIENCE_MS, type Tokens } from "./tokens.js";

/**
 * The rate limit on calling the program's token function for a new grant after `forbidden` errors. It may be called
 * this many times without a pause, and after that once in each `INTERVAL_MS`. The limit is reset when a request
 * succeeds with a new grant.
 */
const BURST = 3;
const INTERVAL_MS = 1_000;

/** A call that has failed with `forbidden`, and waits to learn whether there is a new grant. */
export interface Refused {
  /**
   * How often the token function had been called ({@link Tokens.asks}) when the failed call began. A grant that was
   * requested after that moment is recent enough for the call, so there is no need to ask for another.
   */
  readonly asks: number;
  /**
   * Whether the failed call keeps waiting while a rate limit delays asking the token function for a new grant. The long
   * polls of watches and subscriptions do, because the `forbidden` error could end the watch or subscription. Other
   * calls fail at once in that case.
   */
  readonly isPatient: boolean;
  readonly untilMs: number;
  /**
   * Called once, when the wait for a new grant is over. The call can tell from {@link Tokens.generation} whether the
   * grant was replaced.
   */
  readonly done: () => void;
}

export class GrantReview {
  /** The calls that are waiting for a new grant, each with the function that cancels its timeout. */
  readonly #waiting = new Map<Refused, () => void>();
  /**
   * The state of the rate limit on calling the token function: the time, on the monotonic clock, from which `BURST`
   * calls in a row are allowed again. Each call of the function moves it one `INTERVAL_MS` further.
   */
  #restedMs = 0;
  /** Whether the token function is running (`asking`), or a timer waits for the rate limit (`pausing`). */
  #busy: "asking" | "pausing" | undefined;

  /**
   * `replaced` is called when the grant in `tokens` has been replaced by a new one, so that the client can reconnect
   * with it.
   */
  constructor(
    readonly tokens: Tokens,
    readonly replaced: () => void,
  ) {}

  get isAwaited(): boolean {
    return this.#waiting.size > 0;
  }

  wait(call: Refused): void {
    const { clock, current = "" } = this.tokens;
    if (!isGrant(current) || call.asks < this.tokens.answered) return call.done();
    const expire = (): void => this.#release((each) => each === call);
    this.#waiting.set(call, clock.after(call.untilMs - clock.monotonicMs(), expire));
    this.#proceed();
  }

  /**
   * Resets the rate limit on asking the token function for a new grant after `forbidden` errors, because a call has
   * succeeded with a new grant. So a user whose permissions really change often, such as one who creates many projects
   * in a row, is not delayed.
   */
  helped(): void {
    this.#restedMs = 0;
  }

  close(): void {
    this.#release(() => true);
  }

  #proceed(): void {
    if (this.#busy === "asking" || !this.isAwaited) return;
    const { clock } = this.tokens;
    const nowMs = clock.monotonicMs();
    const pauseMs = this.#restedMs - (BURST - 1) * INTERVAL_MS - nowMs;
    if (pauseMs <= 0) {
      this.#restedMs = Math.max(this.#restedMs, nowMs) + INTERVAL_MS;
      return void this.#ask();
    }
    this.#release(({ isPatient }) => !isPatient);
    if (this.#busy === "pausing" || !this.isAwaited) return;
    this.#busy = "pausing";
    clock.after(pauseMs, () => {
      if (this.#busy === "pausing") this.#busy = undefined;
      this.#proceed();
    });
  }

  async #ask(): Promise<void> {
    const { tokens } = this;
    const { generation, asks } = tokens;
    this.#busy = "asking";
    // If the token function fails or hangs, keep the current grant, which is still good for other calls.
    const grant = await new Promise<string>((resolve) => {
      const cancel = tokens.clock.after(PATIENCE_MS, () => resolve(""));
      void tokens
        .fetch()
        .then(resolve, () => resolve(""))
        .finally(cancel);
    });
    this.#busy = undefined;
    if (generation === tokens.generation && tokens.replace(grant)) this.replaced();
    this.#release((call) => call.asks <= asks || generation !== tokens.generation);
    this.#proceed();
  }

  #release(matches: (call: Refused) => boolean): void {
    for (const [call, cancel] of this.#waiting) {
      if (!matches(call)) continue;
      this.#waiting.delete(call);
      cancel();
      call.done();
    }
  }
}
