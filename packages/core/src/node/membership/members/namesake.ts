/**
 * Notices that another cluster looks for one of its members at this node's address, under this node's name (I1160). That
 * member has usually lost its disk, was started without seeds, and has bootstrapped a cluster of its own. While that
 * cluster is empty, the node serves nothing: it would report keys as missing, and take writes that the others never see.
 */
import { advice } from "../../../base/advice.js";
import { fail, type Outcome } from "../../../base/failure.js";
import type { Hello } from "../../../wire/messages.js";
import type { Environment } from "../../environment.js";

/** Members dial one that is down about once in a round of gossip, and pause for up to a second after a refusal. */
const SILENT_ROUNDS = 20;
const ROUND_MIN_MS = 1_000;
const TELL_AGAIN_MS = 60_000;

const REJOIN = advice.rejoin(false);
const STAY = advice.stayApart;

export interface NamesakeOptions {
  readonly environment: Environment;
  readonly isOnlyMember: () => boolean;
  /** Undefined while the keys are not counted. */
  readonly hasKeys: () => boolean | undefined;
}

export class Namesake {
  readonly #options: NamesakeOptions;
  #aside: { readonly refusal: Outcome<never>; readonly untilMs: number } | undefined;
  #told = { text: "", atMs: 0 };

  constructor(options: NamesakeOptions) {
    this.#options = options;
  }

  /** The error for all requests, while this node stands aside. */
  get refusal(): Outcome<never> | undefined {
    if (this.#aside === undefined) return undefined;
    const { clock, log } = this.#options.environment;
    if (clock.monotonicMs() < this.#aside.untilMs) return this.#aside.refusal;
    this.#aside = undefined;
    log("info", "the other cluster no longer looks for a member at this address; serving again", {});
    return undefined;
  }

  /**
   * Takes the greeting of a member of another cluster. Returns the reason for its log, if it is not the usual one: after
   * that one, a member that has just started and has this node as a seed would doubt its own folder, and end.
   */
  greeted({ name: from, sought }: Hello): string | undefined {
    const { environment, isOnlyMember, hasKeys } = this.#options;
    const { self, clock, settings } = environment;
    if (sought !== self) return undefined;
    const cause = `another cluster has a member ${self} at this address, but this node has bootstrapped a new cluster`;
    const isAlone = isOnlyMember();
    const keys = hasKeys();
    this.#aside = undefined;
    if (isAlone && keys === false) {
      const text = `${cause}, which is empty, so it serves no requests. If it has lost its disk, ${REJOIN}. ${STAY}`;
      const untilMs = clock.monotonicMs() + SILENT_ROUNDS * Math.max(ROUND_MIN_MS, settings.gossipIntervalMs);
      this.#aside = { refusal: fail("stopping", text), untilMs };
      this.#tell(text, from);
    } else if (keys !== undefined) {
      this.#tell(`${cause}, and goes on serving it. If it has lost its disk, ${advice.rejoin(true)}. ${STAY}`, from);
    }
    return isAlone ? `${self} has bootstrapped a new cluster at this address; its log says what to do` : undefined;
  }

  #tell(text: string, from: string): void {
    const { clock, log } = this.#options.environment;
    const atMs = clock.monotonicMs();
    if (text === this.#told.text && atMs - this.#told.atMs < TELL_AGAIN_MS) return;
    this.#told = { text, atMs };
    log("warn", text, { from });
  }
}
