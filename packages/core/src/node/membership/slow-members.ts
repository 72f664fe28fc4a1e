/**
 * This node's view of which members are slow (decision 99). It measures their response times in the same way as a
 * client (base/slow-peers.ts). In addition, members tell each other whom they find slow. So all of them check that
 * member at about the same time, and the member itself learns that it is slow, and hands over its roles, such as being
 * a proposer.
 */
import { NO_REPORT, SILENT_MS, type PeerReport, type Promptness } from "../../base/promptness.js";
import { SlowPeers } from "../../base/slow-peers.js";
import type { Clock } from "../../ports/clock.js";
import type { Message } from "../../wire/messages.js";
import type { Peers } from "../rpc/peers.js";
import type { Membership } from "./membership.js";

export interface SlowMembersOptions {
  readonly self: string;
  readonly clock: Clock;
  readonly peers: Pick<Peers, "askWithin" | "tell">;
  readonly membership: Pick<Membership, "memberTable" | "seemsAlive">;
  /** How long an fsync or a read takes on this node's disk at present, in milliseconds. */
  readonly diskMs: () => number;
}

/**
 * A member that seems slow is told so every `everyMs`. It treats each such message as valid for the longer `validMs`,
 * because its process may stall between two of them.
 */
const TELL = { everyMs: 500, validMs: 2_000 };
/**
 * While a member is slow and the cluster is serving requests, one of the members that notice it tells all others again
 * at about this interval.
 */
const REMIND_MS = 3_000;

/**
 * Response times of members are measured by request id. Gossip messages have no id, so a gossip exchange is measured
 * under this one, which no real request has.
 */
const GOSSIP_ID = -1;

interface Known {
  readonly name: string;
  readonly promptness: Promptness;
  /**
   * `toldAtMs` is when this node last told the member that it seems slow. `accusedAtMs` is when the member last told
   * this node that this node seems slow.
   */
  toldAtMs: number;
  accusedAtMs: number;
  /**
   * When this node last sent or received an announcement, addressed to all members, that the member `name` seems slow.
   */
  announcedAtMs: number;
}

export class SlowMembers {
  readonly judge: SlowPeers;
  /** Called a few times a second for each other member that is slow. */
  onSlow: (name: string) => void = () => {};
  readonly #options: SlowMembersOptions;
  readonly #byName = new Map<string, Known>();
  readonly #byInstance = new Map<number, Promptness>();
  #accusedAtMs = -Infinity;
  #announcedAtMs = -Infinity;
  #stalledAtMs = -Infinity;

  constructor(options: SlowMembersOptions) {
    this.#options = options;
    this.judge = new SlowPeers({
      clock: options.clock,
      peers: () => this.#others().map((name) => this.of(name)),
    });
  }

  /** Returns the object that tracks how promptly another member responds. */
  of(name: string): Promptness {
    return this.#knownOf(name).promptness;
  }

  ofInstance(instance: number): Promptness | undefined {
    let promptness = this.#byInstance.get(instance);
    if (promptness !== undefined) return promptness;
    const name = this.#options.membership.memberTable.nameOf(instance);
    if (name === undefined || name === this.#options.self) return undefined;
    this.#byInstance.set(instance, (promptness = this.of(name)));
    return promptness;
  }

  /**
   * Whether the member is slow, and so should not have a role such as proposer. This node counts itself as slow if most
   * other members say so.
   */
  isSlow(name: string): boolean {
    return name === this.#options.self ? this.#isAccused() : this.#byName.get(name)?.promptness.isSlow === true;
  }

  /** Like {@link isSlow}, but also while so many members are slow that none gives up its documents. */
  isJudgedSlow(name: string): boolean {
    return name === this.#options.self ? this.#isAccused() : this.#byName.get(name)?.promptness.isJudgedSlow === true;
  }

  isSilent(name: string): boolean {
    return this.#byName.get(name)?.promptness.isSilent === true;
  }

  /**
   * Returns the member's rank for choosing among members: 0 if it responds promptly, and higher if it is late or slow.
   * Members with a lower rank are asked first.
   */
  rankOf(name: string): number {
    const { self, clock } = this.#options;
    if (name !== self) return this.#byName.get(name)?.promptness.rank ?? 0;
    if (!this.#isAccused()) return 0;
    return clock.monotonicMs() - this.#stalledAtMs < TELL.validMs ? 2 : 1;
  }

  /**
   * Sorts members so that those that respond promptly come first, before those with an overdue response and those that
   * were judged slow. Members that are alike in this keep their order.
   */
  promptFirst(names: readonly string[]): readonly string[] {
    return names.every((name) => this.rankOf(name) === 0)
      ? names
      : names.toSorted((a, b) => this.rankOf(a) - this.rankOf(b));
  }

  /**
   * Moves slow members to the end of the list, for choosing who takes a role such as proposer. Unlike in
   * {@link promptFirst}, a member keeps its place if a response is merely overdue and it has not been judged slow.
   */
  slowLast(names: readonly string[]): readonly string[] {
    return names.some((name) => this.isSlow(name))
      ? names.toSorted((a, b) => Number(this.isSlow(a)) - Number(this.isSlow(b)))
      : names;
  }

  /**
   * Calls `run` once if the member becomes a worse choice for requests than it is now (see {@link rankOf}). That
   * happens when one of its responses becomes overdue, or when it is judged slow from its response times. `run` is
   * also called after `latestMs`. The returned function cancels this.
   */
  whenBehind(name: string, run: () => void, latestMs = Infinity): () => void {
    const { self, clock } = this.#options;
    if (name === self) return () => {};
    const dueAtMs = clock.monotonicMs() + latestMs;
    const promptness = this.of(name);
    const { rank } = promptness;
    return promptness.until(() => promptness.rank > rank || clock.monotonicMs() >= dueAtMs, run);
  }

  /** Calls `run` once if the member stops responding or seems down. The returned function cancels this. */
  whenSilent(name: string, run: () => void): () => void {
    const promptness = this.of(name);
    return promptness.until(() => promptness.isSilent || promptness.line.isDown(), run);
  }

  /**
   * Whether a request that cannot be hedged, and so goes to only one member, should wait until it is known whether the
   * member `name` is slow. If so, `chooseAgain` is called as soon as that is known.
   *
   * `hasRole` means that `name` is the member that ought to handle the request, for example as the partition's
   * proposer. The request then also waits while a response of that member is overdue but it has not been judged slow,
   * so that the request is not sent elsewhere too early.
   */
  defers(name: string, hasRole: boolean, chooseAgain: () => void): boolean {
    const { clock } = this.#options;
    const promptness = this.of(name);
    const isUndecided = (): boolean => promptness.isLate && !promptness.isSlow && !promptness.isFoundSlow;
    const isClear = (): boolean => promptness.isChecked(clock.monotonicMs()) && !(hasRole && isUndecided());
    if (isClear()) return false;
    promptness.until(isClear, chooseAgain);
    return true;
  }

  /** Returns the response to a ping: this node's disk latency, and whether the other members find this node slow. */
  report(): Message {
    const { diskMs } = this.#options;
    return { kind: "status", diskMs: Math.round(diskMs()), isSlow: this.#isAccused() };
  }

  /** The member `from` says that `name` seems slow. */
  hear(name: string, from: string): void {
    const { self, clock, membership } = this.#options;
    const nowMs = clock.monotonicMs();
    if (!membership.memberTable.isMember(name) || !membership.memberTable.isMember(from)) return;
    if (name === self) return void (this.#knownOf(from).accusedAtMs = this.#accusedAtMs = nowMs);
    const known = this.#knownOf(name);
    known.announcedAtMs = nowMs;
    known.promptness.suspect();
  }

  /**
   * Times each gossip exchange like a request, so that even an idle cluster notices a slow member, without extra
   * messages.
   */
  gossiped(name: string, step: "asked" | "heard"): void {
    if (step === "asked") this.of(name).expect(GOSSIP_ID);
    else this.#byName.get(name)?.promptness.answered(GOSSIP_ID);
  }

  /**
   * Called after this process has stalled. Tells the other members that this node seems slow, so that they check it
   * now. Otherwise they would only find out when their next requests to it are delayed.
   */
  suspectSelf(): void {
    const nowMs = (this.#stalledAtMs = this.#options.clock.monotonicMs());
    if (nowMs - this.#announcedAtMs < REMIND_MS) return;
    this.#announcedAtMs = nowMs;
    this.#tell(this.#others(), this.#options.self);
  }

  #whileSlow(known: Known): void {
    const { name, promptness } = known;
    const nowMs = this.#options.clock.monotonicMs();
    if (!promptness.isSlow || nowMs - known.toldAtMs < TELL.everyMs) return;
    known.toldAtMs = nowMs;
    // Tell the member `name` that it seems slow, and at times tell all others too, but only if this node's own
    // measurements show that. This node may also believe it because the member has said so itself, which a member does
    // when most others tell it that it is slow. If that were sent back to it, the two nodes would keep confirming each
    // other forever.
    if (promptness.isFoundSlow) {
      const isNews = known.announcedAtMs < promptness.suspectedAtMs || nowMs - this.judge.usedAtMs < REMIND_MS;
      const isForAll = isNews && nowMs - known.announcedAtMs >= REMIND_MS;
      if (isForAll) known.announcedAtMs = nowMs;
      this.#tell(isForAll ? this.#others() : [name], name);
    }
    this.onSlow(name);
  }

  #tell(members: readonly string[], name: string): void {
    for (const member of members)
      if (this.#options.membership.seemsAlive(member)) this.#options.peers.tell(member, { kind: "seems-slow", name });
  }

  /**
   * Whether this node should consider itself slow: at least two of the other live members, and more than half of them,
   * have recently said so. One is not enough, because the problem may be on that member, or in the network between the
   * two.
   */
  #isAccused(): boolean {
    if (this.#accusedAtMs === -Infinity) return false;
    const sinceMs = this.#options.clock.monotonicMs() - TELL.validMs;
    if (this.#accusedAtMs < sinceMs) this.#accusedAtMs = -Infinity;
    const judges = this.#others().filter((name) => this.#options.membership.seemsAlive(name));
    const accusers = judges.filter((name) => this.#knownOf(name).accusedAtMs >= sinceMs);
    return accusers.length >= 2 && 2 * accusers.length > judges.length;
  }

  #others(): string[] {
    const { self, membership } = this.#options;
    return membership.memberTable.members().flatMap(({ name }) => (name === self ? [] : name));
  }

  #knownOf(name: string): Known {
    let known = this.#byName.get(name);
    if (known !== undefined) return known;
    const { membership } = this.#options;
    const promptness = this.judge.add({
      ping: (done) => this.#ping(name, done),
      isDown: () => !membership.seemsAlive(name),
      whileBehind: () => this.#whileSlow(this.#knownOf(name)),
    });
    known = { name, promptness, toldAtMs: -Infinity, accusedAtMs: -Infinity, announcedAtMs: -Infinity };
    this.#byName.set(name, known);
    return known;
  }

  #ping(name: string, done: (report: PeerReport | undefined) => void): boolean {
    this.#options.peers.askWithin(name, { kind: "ping" }, SILENT_MS, (reply) =>
      done(reply.kind === "status" ? reply : reply.kind === "pong" ? NO_REPORT : undefined),
    );
    return true;
  }
}
