/**
 * Notices that another cluster keeps connecting to this node's address, and expects one of its members there, with this
 * node's name (I1160). Usually this node is that member: it has lost its disk, was started without seeds, and has
 * bootstrapped a new cluster by mistake.
 *
 * As long as the new cluster is empty, the node then refuses all requests. Otherwise it would report keys as missing,
 * and accept writes that the real cluster never sees.
 */
import { advice } from "../../../base/advice.js";
import { fail, type Outcome } from "../../../base/failure.js";
import type { Hello } from "../../../wire/messages.js";
import type { Environment } from "../../environment.js";

/**
 * A node that has lost its disk may bootstrap a new, empty cluster by mistake. While the members of its former cluster
 * keep connecting to it, it refuses all requests. It serves them again when none has connected for this many gossip
 * rounds, of at least `ROUND_MIN_MS` each. Members try to reach one that is down about once in a round, and wait up to
 * a second after being refused.
 */
const SILENT_ROUNDS = 20;
const ROUND_MIN_MS = 1_000;
const TELL_AGAIN_MS = 60_000;

const REJOIN = advice.rejoin(false);
const STAY = advice.stayApart;

export interface NamesakeOptions {
  readonly environment: Environment;
  readonly isOnlyMember: () => boolean;
  /** Whether this node stores any key. Undefined until its keys have been counted. */
  readonly hasKeys: () => boolean | undefined;
}

export class Namesake {
  readonly #options: NamesakeOptions;
  #aside: { readonly refusal: Outcome<never>; readonly untilMs: number } | undefined;
  #told = { text: "", atMs: 0 };

  constructor(options: NamesakeOptions) {
    this.#options = options;
  }

  /**
   * The error that all requests get while this node seems to have bootstrapped a new cluster by mistake; otherwise
   * undefined. That is so if the node is alone and empty, and another cluster keeps connecting to it and expects its
   * own member there. The node is then probably that member after the loss of its disk. If it served requests, it would
   * report existing keys as missing, and accept writes that the real cluster never sees.
   */
  get refusal(): Outcome<never> | undefined {
    if (this.#aside === undefined) return undefined;
    const { clock, log } = this.#options.environment;
    if (clock.monotonicMs() < this.#aside.untilMs) return this.#aside.refusal;
    this.#aside = undefined;
    log("info", "the other cluster no longer looks for a member at this address; serving again", {});
    return undefined;
  }

  /**
   * Handles the handshake of a member of another cluster. Such a connection is always refused, normally as coming from
   * a different cluster, in which case this returns undefined.
   *
   * But this node may belong to that cluster: if it lost its disk and was started without seeds, it has bootstrapped a
   * new cluster by mistake. The normal refusal would then do harm. A member that has just started with this node as a
   * seed would conclude that its own data directory is wrong, and exit. So if the caller expects this node's name here,
   * and this node is its cluster's only member, this returns a text that explains the situation instead.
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
