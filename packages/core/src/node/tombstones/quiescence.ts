/** Runs quiescence checks (replication/quiescence-check.ts) among the members that can be reached. */
import { limits } from "../../base/limits.js";
import { EVERYONE } from "../../replication/copy-notes.js";
import { QuiescenceCheck } from "../../replication/quiescence-check.js";
import type { AwayMember } from "../../replication/reaping.js";
import type { Member } from "../../ring/members.js";
import type { Message } from "../../wire/messages.js";
import type { QuiescenceScope } from "../../wire/reap-messages.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Peers } from "../rpc/peers.js";
import type { Notes } from "./notes.js";
import type { QuiescenceService } from "./quiescence-service.js";

/** If members still have older states in flight, they are asked again soon, and then after longer and longer pauses. */
const PAUSE_MIN_MS = 10;
const PAUSE_MAX_MS = 2_000;
/** A member that seems up is skipped when so many questions in a row had no answer, if that has taken a while. */
const SILENCES_MAX = 2;
/** Or when a round has waited for it so much longer than messages live. */
const PATIENCE_MS = 60_000;

export interface QuiescenceOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly notes: Notes;
  readonly service: QuiescenceService;
}

export interface QuiescenceOrder {
  readonly partitions: QuiescenceScope["partitions"];
  /** Whom to ask, beside this node and the members that the answers' notes name. May include EVERYONE. */
  readonly members: readonly string[];
  /** Called from time to time with what the check waits for, as text for people. */
  readonly onWait?: (why: string) => void;
  /** Undefined if a member was removed meanwhile, or if this node has not confirmed itself. */
  readonly done: (passed: QuiescenceCheck | undefined) => void;
}

interface Run {
  readonly order: QuiescenceOrder;
  readonly check: QuiescenceCheck;
  readonly departures: number;
  /** For each member, the number of questions in a row that it has not answered. */
  readonly silences: Map<string, number>;
}

export class Quiescence {
  readonly #options: QuiescenceOptions;
  readonly #cancels = new Map<Run, () => void>();
  #isStopped = false;

  constructor(options: QuiescenceOptions) {
    this.#options = options;
  }

  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#cancels.values()) cancel();
  }

  /** The members that have not confirmed in this check. Without a check, those that seem down. */
  away(check?: QuiescenceCheck): AwayMember[] {
    const members = this.#options.membership.memberTable.members();
    const away = members.filter(({ name }) => !(check?.members.has(name) ?? this.isUp(name)));
    return away.map(({ name, instance }) => ({ name, instance, handedOverUntilMs: this.#handedOverUntilMs(name) }));
  }

  isUp(name: string): boolean {
    const { environment, membership } = this.#options;
    return name === environment.self || (membership.memberTable.isMember(name) && membership.seemsAlive(name));
  }

  /** Whether a note with this name means a member that was removed. Another unknown name is that of a new member. */
  isRemoved(name: string): boolean {
    return !this.#options.membership.memberTable.isCounted(name);
  }

  /**
   * The members that have not confirmed and may hold a copy of the partition, by the notes. Undefined if the notes name a
   * member that this node has not heard of yet.
   */
  left(check: QuiescenceCheck, partition: number): string[] | undefined {
    const noted = check.noted(partition);
    if (noted.delete(EVERYONE)) for (const { name } of this.away(check)) noted.add(name);
    const left = [...noted].filter((name) => !check.members.has(name) && !this.isRemoved(name));
    return left.every((name) => this.#options.membership.memberTable.isMember(name)) ? left : undefined;
  }

  prove(order: QuiescenceOrder): void {
    const { environment, notes } = this.#options;
    const { departures } = notes;
    const partitions = order.partitions.map(({ partition }) => partition);
    const members = this.#reachable([environment.self, ...order.members]);
    const check = new QuiescenceCheck(members, partitions, departures !== 0);
    this.#next({ order, check, departures, silences: new Map() }, environment.clock.monotonicMs());
  }

  /** A fallback keeps a hint for each write that it coordinates, and members gossip the age of their oldest hint. */
  #handedOverUntilMs(name: string): number {
    const { environment, membership } = this.#options;
    const report = membership.backlogOf(name);
    if (report === undefined || report.reportedAtMs > environment.clock.wallMs() + limits.clockSkewMaxMs) return 0;
    return Math.min(report.reportedAtMs, report.hints > 0 ? report.oldestHintMs : Infinity);
  }

  #reachable(names: readonly string[]): string[] {
    const all = names.includes(EVERYONE) ? this.#options.membership.memberTable.members().map(nameOf) : [];
    return [...new Set([...names, ...all])].filter((name) => this.isUp(name));
  }

  /** `sinceMs`: when the round began, on the monotonic clock. */
  #next(run: Run, sinceMs: number): void {
    const { environment, notes } = this.#options;
    const { order, check } = run;
    this.#cancels.delete(run);
    if (this.#isStopped) return;
    if (notes.departures !== run.departures || !check.members.has(environment.self)) return order.done(undefined);
    if (check.isPassed || check.partitions.size === 0) return order.done(check);
    const { round } = check;
    this.#ask(run, () => {
      const nowMs = environment.clock.monotonicMs();
      const waitedMs = nowMs - sinceMs;
      if (check.round === round) this.#waitLess(run, waitedMs);
      const isMoving = check.round !== round;
      if (isMoving) this.#includeNoted(check);
      const [first] = check.waitingFor;
      if (first !== undefined && !isMoving) order.onWait?.(`${first}: ${check.why(first)}`);
      const pauseMs = isMoving ? 0 : Math.min(Math.max(PAUSE_MIN_MS, waitedMs), PAUSE_MAX_MS);
      const next = (): void => this.#next(run, isMoving ? nowMs : sinceMs);
      if (!this.#isStopped) this.#cancels.set(run, environment.clock.after(pauseMs, next));
    });
  }

  /** Goes on without what keeps a round from ending: partitions that members hold, and members that do not confirm. */
  #waitLess({ check, silences }: Run, waitedMs: number): void {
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

  #includeNoted(check: QuiescenceCheck): void {
    const noted = this.#reachable([...check.partitions].flatMap((partition) => [...check.noted(partition)]));
    const further = noted.filter((name) => !check.members.has(name) && !check.skipped.has(name));
    if (further.length > 0) check.include(further);
  }

  #ask({ order, check, departures, silences }: Run, done: () => void): void {
    const { environment, peers, service } = this.#options;
    const partitions = order.partitions.filter((each) => check.partitions.has(each.partition));
    const about = { departures, partitions };
    const deadlineAtMs = environment.clock.monotonicMs() + limits.reapStepMs;
    const asked = check.waitingFor.map((name) => ({ name, mark: check.markOf(name) }));
    let waiting = asked.length;
    for (const { name, mark } of asked) {
      const message = { kind: "quiescence", ...mark, about } as const;
      const answerSelf = (answer: (reply: Message) => void): void => service.handle(message, answer);
      peers.gather([name], message, deadlineAtMs, answerSelf, (replies) => {
        const reply = replies.get(name);
        const isAnswer = reply?.kind === "quiescence-said";
        silences.set(name, isAnswer ? 0 : (silences.get(name) ?? 0) + 1);
        if (isAnswer) check.take(name, reply);
        if (--waiting === 0) done();
      });
    }
  }
}

function nameOf({ name }: Member): string {
  return name;
}
