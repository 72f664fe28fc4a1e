/**
 * Writes to the log when another member becomes silent, when it is back, and when it has everything that it missed. So
 * the log of any other member tells afterwards when an outage was, how long it lasted, and how many hints were kept
 * (I190).
 */
import { IDLE, sleep, type Task } from "../../base/task.js";
import type { Member } from "../../ring/members.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Hints } from "./hints.js";

/**
 * After this node's start, a member that has not been heard from at all is logged as unreachable only after this many
 * gossip rounds.
 */
const ROUNDS_TO_BE_HEARD = 30;

interface Outage {
  /** When the last message from the member arrived, on the monotonic clock. */
  readonly startedAtMs: number;
  /** The status of the unreachable member, as this node has last written it to the log. */
  status: "suspect" | "down";
  /** Whether the last log entry gave the reason why connections to the member fail. */
  isExplained: boolean;
  /** When the member answered again; undefined before. */
  backAtMs: number | undefined;
  /**
   * How many of this node's hints for the unreachable member have been delivered since its outage began, to that member
   * or to another owner in its place.
   */
  handedOver: number;
  handedOverBytes: number;
  /**
   * The number of hints that all other members held at the moment when the unreachable member came back. Members report
   * only their totals, so this may include hints for further members. When the outage ends, the log gives the decrease
   * since that moment, as an estimate of how many hints the others have delivered.
   */
  elsewhere: number;
}

export interface OutageLogOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly hints: Hints;
}

export class OutageLog {
  readonly #options: OutageLogOptions;
  /**
   * The current outages, by the member's name. They are not kept by instance id, because an outage also ends if a new,
   * empty instance replaces the member.
   */
  readonly #outages = new Map<string, Outage>();
  readonly #beganAtMs: number;

  constructor(options: OutageLogOptions) {
    this.#options = options;
    this.#beganAtMs = options.environment.clock.monotonicMs();
  }

  /**
   * Logs the members that have become unreachable, have come back, or have received all their hints. It checks for that
   * now, and then once in each gossip interval.
   */
  *run(): Task {
    const { clock, settings } = this.#options.environment;
    for (;;) {
      this.#look();
      yield* sleep(clock, settings.gossipIntervalMs, IDLE);
    }
  }

  /**
   * Counts a delivered hint for the log entry that ends the outage of the member `target`. Called when that member, or
   * another owner in its place, has stored the hinted state.
   */
  handedOver(target: string, bytes: number): void {
    const outage = this.#outages.get(target);
    if (outage === undefined) return;
    outage.handedOver++;
    outage.handedOverBytes += bytes;
  }

  #look(): void {
    const { environment, membership } = this.#options;
    const members = membership.memberTable.members();
    for (const member of members) {
      if (member.name === environment.self) continue;
      const status = membership.seemsOf(member.name);
      if (status === "suspect" || status === "down") this.#isAway(member, status);
      else if (status === "up") this.#isUp(member);
    }
    if (this.#outages.size === 0) return;
    for (const name of this.#outages.keys()) {
      if (!members.some((member) => member.name === name)) this.#outages.delete(name);
    }
  }

  #isAway({ name }: Member, status: "suspect" | "down"): void {
    const { environment, membership } = this.#options;
    const known = this.#outages.get(name);
    const isKnown = known !== undefined && known.backAtMs === undefined;
    // If the member `name` was already logged as unreachable, it is logged again only if its status has changed, or if
    // the reason why connections to it fail has become known since. An example is a member that comes back with a
    // certificate that TLS refuses.
    const isExplained = membership.obstacleTo(name) !== undefined;
    if (isKnown && known.status === status && (known.isExplained || !isExplained)) return;
    const { heardMsAgo, why } = membership.health(name);
    const nowMs = environment.clock.monotonicMs();
    // Right after this node's own start, it has not heard from any member yet, and that is no outage worth logging.
    const isEarly = nowMs - this.#beganAtMs < ROUNDS_TO_BE_HEARD * environment.settings.gossipIntervalMs;
    if (heardMsAgo === null && isEarly) return;
    const startedAtMs = nowMs - (heardMsAgo ?? nowMs - this.#beganAtMs);
    if (isKnown) Object.assign(known, { status, isExplained });
    else {
      // The member `name` may have come back from an earlier outage, and become unreachable again before all its hints
      // were delivered. That counts as the same outage, so the counts of delivered hints are carried over.
      const { handedOver = 0, handedOverBytes = 0 } = known ?? {};
      const before = { handedOver, handedOverBytes, elsewhere: 0 };
      this.#outages.set(name, { startedAtMs, status, isExplained, backAtMs: undefined, ...before });
    }
    environment.log("warn", `member ${status}`, { member: name, silentMs: heardMsAgo, why });
  }

  #isUp({ name }: Member): void {
    const { environment } = this.#options;
    const outage = this.#outages.get(name);
    if (outage === undefined) return;
    const nowMs = environment.clock.monotonicMs();
    const pending = this.#pendingFor(name);
    const elsewhere = this.#hintsElsewhere();
    if (outage.backAtMs === undefined) {
      outage.backAtMs = nowMs;
      outage.elsewhere = elsewhere;
      const awayMs = Math.round(nowMs - outage.startedAtMs);
      const owed = { hintsHere: pending + outage.handedOver, hintsElsewhere: elsewhere };
      return environment.log("info", "member back", { member: name, awayMs, ...owed });
    }
    // The outage ends when all hints for the member that is back have been delivered. But the other members report only
    // their total number of hints, which stays above zero while any further member is down. In that case only this
    // node's own hints are waited for.
    const isOtherAway = this.#outages.values().some(({ backAtMs }) => backAtMs === undefined);
    if (pending > 0 || (elsewhere > 0 && !isOtherAway)) return;
    this.#outages.delete(name);
    environment.log("info", "member has what it missed", {
      member: name,
      handedOverHere: outage.handedOver,
      bytesHere: outage.handedOverBytes,
      handedOverElsewhere: Math.max(0, outage.elsewhere - elsewhere),
      tookMs: Math.round(nowMs - outage.backAtMs),
    });
  }

  /** The number of hints that this node keeps for the member, including those for its earlier instances. */
  #pendingFor(name: string): number {
    const { queue } = this.#options.hints;
    let count = 0;
    for (const target of queue.targets) if (target.name === name) count += queue.countFor(target.instance);
    return count;
  }

  /**
   * The total number of hints that the other reachable members have reported, whichever members those hints are for.
   */
  #hintsElsewhere(): number {
    const { environment, membership } = this.#options;
    let count = 0;
    for (const { name } of membership.memberTable.members()) {
      if (name !== environment.self && membership.seemsAlive(name)) count += membership.backlogOf(name)?.hints ?? 0;
    }
    return count;
  }
}
