/**
 * Runs a *quiescence check*, which proves that no older state of some partitions is still in flight anywhere. The check
 * has several *rounds*. In each, it keeps asking the reachable members until every one has finished all work that it
 * had begun before that round. The rules for the rounds are in replication/quiescence-check.ts (decision 23).
 */
import { limits } from "../../base/limits.js";
import { all, sleep, type Task } from "../../base/task.js";
import { EVERYONE } from "../../replication/copy-notes.js";
import { QuiescenceCheck } from "../../replication/quiescence-check.js";
import type { AwayMember } from "../../replication/reaping.js";
import type { AskQuiescence, QuiescenceScope } from "../../wire/reap-messages.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Peers } from "../rpc/peers.js";
import { gather } from "../rpc/waits.js";
import type { Notes } from "./notes.js";
import type { QuiescenceService } from "./quiescence-service.js";

/**
 * The shortest and longest pause before a quiescence check asks members again that still have older states in flight.
 * The pause grows with the time waited.
 */
const PAUSE_MIN_MS = 10;
const PAUSE_MAX_MS = 2_000;
/**
 * A quiescence check keeps asking the members until each confirms that its earlier work has ended. It continues without
 * a member that seems up if this many consecutive requests to that member got no response, and it has been waiting for
 * the confirmations for longer than `reapStepMs`.
 */
const SILENCES_MAX = 2;
/**
 * A quiescence check keeps asking the members until each confirms that its earlier work has ended. If a member responds
 * but does not confirm, the check waits for the maximum lifetime of a message plus this time, and then continues
 * without that member.
 */
const PATIENCE_MS = 60_000;

export interface QuiescenceOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly notes: Notes;
  readonly service: QuiescenceService;
}

/** For each member, the number of consecutive requests in a quiescence check to which it has not responded. */
type Silences = Map<string, number>;

export class Quiescence {
  readonly #options: QuiescenceOptions;

  constructor(options: QuiescenceOptions) {
    this.#options = options;
  }

  /**
   * Runs a quiescence check, which shows that no member can still deliver an older state of these partitions, so that
   * their tombstones may be removed. It asks this node, the `members`, and all members to which any of those has sent
   * copies of the partitions. The wildcard `EVERYONE` in `members` stands for all members.
   *
   * Returns undefined if a member was removed from the cluster meanwhile, or if this node itself has not confirmed.
   * `onWait` is told what the check is waiting for, as text for people.
   */
  *prove(
    partitions: QuiescenceScope["partitions"],
    members: readonly string[],
    onWait?: (why: string) => void,
  ): Task<QuiescenceCheck | undefined> {
    const { environment, notes } = this.#options;
    const { self, clock } = environment;
    const { departures } = notes;
    const numbers = partitions.map(({ partition }) => partition);
    const check = new QuiescenceCheck(this.#reachable([self, ...members]), numbers, departures !== 0);
    const silences: Silences = new Map();
    let roundBeganMs = clock.monotonicMs();
    while (notes.departures === departures && check.members.has(self)) {
      if (check.isPassed || check.partitions.size === 0) return check;
      const { round } = check;
      yield* this.#askUnconfirmed(check, { departures, partitions }, silences);
      const waitedMs = clock.monotonicMs() - roundBeganMs;
      if (check.round === round) this.#waitLess(check, silences, waitedMs);
      if (check.round === round) {
        const [first] = check.waitingFor;
        const why = first && `${first}: ${check.why(first)}`;
        if (why !== undefined) onWait?.(why);
        const pauseMs = Math.min(Math.max(PAUSE_MIN_MS, waitedMs), PAUSE_MAX_MS);
        yield* sleep(clock, pauseMs, `older messages to drain (${why ?? "no member is left to ask"})`);
      } else {
        roundBeganMs = clock.monotonicMs();
        this.#includeNoted(check);
        yield* sleep(clock, 0, "the next round of its quiescence check");
      }
    }
    return undefined;
  }

  /** Returns the members that have not confirmed in this quiescence check or, without a check, those that seem down. */
  away(check?: QuiescenceCheck): AwayMember[] {
    const members = this.#options.membership.memberTable.members();
    const away = members.filter(({ name }) => !(check?.members.has(name) ?? this.isUp(name)));
    return away.map(({ name, instance }) => ({ name, instance, handedOverUntilMs: this.#handedOverUntilMs(name) }));
  }

  isUp(name: string): boolean {
    const { environment, membership } = this.#options;
    return name === environment.self || (membership.memberTable.isMember(name) && membership.seemsAlive(name));
  }

  /**
   * Whether the member with this name is known to have been removed from the cluster. False for a name that this node
   * does not know at all, because that belongs to a new member whose join it has not heard of yet.
   */
  isRemoved(name: string): boolean {
    return !this.#options.membership.memberTable.isCounted(name);
  }

  /**
   * Returns the members that may still have a copy of the partition's keys after a quiescence check. These did not
   * confirm in that check, although some member has noted that it sent them a copy. Returns undefined if such a note
   * names a member that this node has not heard of yet.
   */
  left(check: QuiescenceCheck, partition: number): string[] | undefined {
    const noted = check.noted(partition);
    if (noted.delete(EVERYONE)) for (const { name } of this.away(check)) noted.add(name);
    const left = [...noted].filter((name) => !check.members.has(name) && !this.isRemoved(name));
    return left.every((name) => this.#options.membership.memberTable.isMember(name)) ? left : undefined;
  }

  /**
   * Returns the time up to which a member has passed on all writes that it has coordinated as a fallback, or 0 if that
   * is unknown. A fallback keeps a hint for each such write, and members gossip the age of their oldest hint.
   */
  #handedOverUntilMs(name: string): number {
    const { environment, membership } = this.#options;
    const report = membership.backlogOf(name);
    if (report === undefined || report.reportedAtMs > environment.clock.wallMs() + limits.clockSkewMaxMs) return 0;
    return Math.min(report.reportedAtMs, report.hints > 0 ? report.oldestHintMs : Infinity);
  }

  #reachable(names: readonly string[]): string[] {
    const members = names.includes(EVERYONE) ? this.#options.membership.memberTable.members() : [];
    return [...new Set([...names, ...members.map(({ name }) => name)])].filter((name) => this.isUp(name));
  }

  /**
   * A quiescence check asks the members, round after round, to confirm that they have no older states in flight. This
   * method lets a round continue without whatever has blocked it for too long. Partitions of which a member still has
   * older hints or copies are taken out of the check, and members that do not confirm are skipped.
   */
  #waitLess(check: QuiescenceCheck, silences: Silences, waitedMs: number): void {
    const isLate = waitedMs > this.#options.environment.settings.messageLifeMs + PATIENCE_MS;
    const isSlow = waitedMs > limits.reapStepMs;
    const { round } = check;
    if (isSlow) check.leaveOutHeld();
    for (const name of check.round === round ? check.waitingFor : []) {
      const isSilent = isSlow && (silences.get(name) ?? 0) >= SILENCES_MAX;
      if (isSilent || !this.isUp(name)) check.skip(name, "does not answer");
      else if (isLate) check.skip(name, check.why(name));
    }
  }

  /**
   * Extends a quiescence check to the reachable members that were sent copies of its partitions' keys. They may pass
   * those copies on, so they too must confirm that they have no older state in flight.
   */
  #includeNoted(check: QuiescenceCheck): void {
    const noted = this.#reachable([...check.partitions].flatMap((partition) => [...check.noted(partition)]));
    const further = noted.filter((name) => !check.members.has(name) && !check.skipped.has(name));
    if (further.length > 0) check.include(further);
  }

  #askUnconfirmed(check: QuiescenceCheck, scope: QuiescenceScope, silences: Silences): Task<unknown> {
    const { environment, peers, service } = this.#options;
    const partitions = scope.partitions.filter((each) => check.partitions.has(each.partition));
    const about = { ...scope, partitions };
    const deadlineAtMs = environment.clock.monotonicMs() + limits.reapStepMs;
    function* askOne(name: string, question: AskQuiescence): Task {
      const replies = yield* gather(peers, [name], question, deadlineAtMs, (say) => service.handle(question, say));
      const reply = replies.get(name);
      const isAnswer = reply?.kind === "quiescence-said";
      silences.set(name, isAnswer ? 0 : (silences.get(name) ?? 0) + 1);
      if (isAnswer) check.take(name, reply);
    }
    return all(check.waitingFor.map((name) => askOne(name, { kind: "quiescence", ...check.markOf(name), about })));
  }
}
