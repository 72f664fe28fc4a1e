/**
 * After `forbidden`, asks the token function whether the user's rights have changed (I1284). The client keeps its grant and its
 * connections meanwhile, and also afterwards, unless the new grant allows something else.
 */
import { isGrant } from "@kvorum/core/client";
import { PATIENCE_MS, type Tokens } from "./tokens.js";

/** The function is asked this many times in vain without a pause, and then once in each interval. */
const BURST = 3;
const INTERVAL_MS = 1_000;

/** A call that was refused. */
export interface Refused {
  /** {@link Tokens.asks} when the call began. A grant that was asked for later has the rights that the call can expect. */
  readonly asks: number;
  /** Whether it waits for the end of a pause, as a watch does, which an error would end. Other calls fail at once then. */
  readonly isPatient: boolean;
  readonly untilMs: number;
  /** Called once. {@link Tokens.generation} tells whether there is another grant. */
  readonly done: () => void;
}

export class GrantReview {
  /** Each with the function that cancels its timer. */
  readonly #waiting = new Map<Refused, () => void>();
  /** When all pauses that the asks so far have earned are over. */
  #restedMs = 0;
  /** Set while the function is asked, or a pause lasts. */
  #busy: "asking" | "pausing" | undefined;

  /** `replaced` is called when `tokens` has another grant. */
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

  /** A call has succeeded with the new grant. So a user who creates many projects in a row meets no pause. */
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
    // If the function fails or hangs, the grant that the client has is still good for other calls.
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
