/**
 * Tells an owner that is cut off from one that is busy, long before gossip does. A document's request must wait for a busy
 * first owner, because the next would make a sibling, and must pass a silent one within its time (I634).
 */
import { limits } from "../../base/limits.js";
import type { Clock } from "../../ports/clock.js";
import type { Membership } from "../membership/membership.js";
import type { Peers } from "../rpc/peers.js";

interface ProbeParts {
  readonly clock: Clock;
  readonly peers: Pick<Peers, "askWithin">;
  readonly membership: Pick<Membership, "seemsAlive">;
}

/** Silence is counted in steps, so that a pause of this node counts as one. */
const STEP_MS = 100;
const SILENT_STEPS = 7;

export class SilentOwners {
  /** By the owner's name, what to call if it is silent. */
  readonly #waiting = new Map<string, Set<() => void>>();
  readonly #silentUntilMs = new Map<string, number>();

  constructor(readonly node: ProbeParts) {}

  has(owner: string): boolean {
    return (this.#silentUntilMs.get(owner) ?? -Infinity) > this.node.clock.monotonicMs();
  }

  heardFrom(owner: string): void {
    this.#silentUntilMs.delete(owner);
  }

  /** Pings the owner until the returned function is called, and calls `onSilence` if it stops answering. */
  watch(owner: string, onSilence: () => void): () => void {
    let waiting = this.#waiting.get(owner);
    if (waiting === undefined) {
      this.#waiting.set(owner, (waiting = new Set()));
      this.#probe(owner, waiting);
    }
    waiting.add(onSilence);
    return () => void waiting.delete(onSilence);
  }

  /** A silent owner is still pinged, so that it gets its documents back as soon as it answers. */
  #probe(owner: string, waiting: Set<() => void>): void {
    const { clock, peers, membership } = this.node;
    let unanswered = 0;
    const step = (): void => {
      if (waiting.size > 0 && (unanswered >= SILENT_STEPS || !membership.seemsAlive(owner))) {
        this.#silentUntilMs.set(owner, clock.monotonicMs() + limits.suspectAfterMs);
        for (const onSilence of Array.from(waiting)) if (waiting.delete(onSilence)) onSilence();
      }
      if (waiting.size === 0 && !this.has(owner)) {
        this.#waiting.delete(owner);
        this.#silentUntilMs.delete(owner);
        return;
      }
      unanswered++;
      peers.askWithin(owner, { kind: "ping" }, SILENT_STEPS * STEP_MS, ({ kind }) => {
        if (kind === "lost" || kind === "unsent") return;
        unanswered = 0;
        this.#silentUntilMs.delete(owner);
      });
      clock.after(STEP_MS, step);
    };
    clock.after(STEP_MS, step);
  }
}
