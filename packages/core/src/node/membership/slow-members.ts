/**
 * This node's view of which members are slow (decision 99). It judges them as a client does (base/slow-peers.ts). Beyond
 * that, members tell each other their suspicions. So all of them check a member at about the same time, and a slow member
 * learns that it is slow, and hands over its roles.
 */
import { NO_REPORT, SILENT_MS, type PeerReport, type Promptness } from "../../base/promptness.js";
import { SlowPeers } from "../../base/slow-peers.js";
import type { Clock } from "../../ports/clock.js";
import type { Hello, Message } from "../../wire/messages.js";
import type { Peers } from "../rpc/peers.js";
import type { Membership } from "./membership.js";
import type { Releases } from "./members/releases.js";

export interface SlowMembersOptions {
  readonly self: string;
  readonly clock: Clock;
  readonly peers: Pick<Peers, "askWithin" | "tell">;
  readonly membership: Pick<Membership, "memberTable" | "seemsAlive">;
  readonly releases: Pick<Releases, "protocolOf">;
  /** How long this node's disk takes at present. */
  readonly diskMs: () => number;
}

/** The protocol from which on peers know the messages `status` and `seems-slow`. */
const PROTOCOL = 6;
/** A slow member is told so at this interval, and believes it for longer, because it may stand still in between. */
const TELL = { everyMs: 500, validMs: 2_000 };
/** While a member is slow and requests flow, one of those that notice it reminds all others at about this interval. */
const REMIND_MS = 3_000;

/** Gossip has no request id, and no request has this one. */
const GOSSIP_ID = -1;

interface Known {
  readonly name: string;
  readonly promptness: Promptness;
  /** When this node last told it that it is slow, and when it last told this node the same. */
  toldAtMs: number;
  accusedAtMs: number;
  /** When this node last told or heard that all should check it. */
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

  constructor(options: SlowMembersOptions) {
    this.#options = options;
    this.judge = new SlowPeers({
      clock: options.clock,
      peers: () => this.#others().map((name) => this.of(name)),
    });
  }

  /** The record of another member. */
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

  /** Whether the member should not have a role. This node is slow if most other members say so. */
  isSlow(name: string): boolean {
    return name === this.#options.self ? this.#isAccused() : this.#byName.get(name)?.promptness.isSlow === true;
  }

  isSilent(name: string): boolean {
    return this.#byName.get(name)?.promptness.isSilent === true;
  }

  /** Members with a lower rank are asked first. It is 0 for a prompt one. */
  rankOf(name: string): number {
    return name === this.#options.self ? Number(this.#isAccused()) : (this.#byName.get(name)?.promptness.rank ?? 0);
  }

  /** Keeps the order among equals. */
  promptFirst(names: readonly string[]): readonly string[] {
    return names.every((name) => this.rankOf(name) === 0)
      ? names
      : names.toSorted((a, b) => this.rankOf(a) - this.rankOf(b));
  }

  /** The order in which the members take a role. Unlike {@link promptFirst}, a member that is only late keeps its place. */
  slowLast(names: readonly string[]): readonly string[] {
    return names.some((name) => this.isSlow(name))
      ? names.toSorted((a, b) => Number(this.isSlow(a)) - Number(this.isSlow(b)))
      : names;
  }

  /** Calls `run` if the member falls further behind than it is now, unless the result is called before. */
  whenBehind(name: string, run: () => void): () => void {
    if (name === this.#options.self) return () => {};
    const promptness = this.of(name);
    const { rank } = promptness;
    return promptness.until(() => promptness.rank > rank, run);
  }

  /** Calls `run` if the member falls silent or seems down, unless the result is called before. */
  whenSilent(name: string, run: () => void): () => void {
    const promptness = this.of(name);
    return promptness.until(() => promptness.isSilent || promptness.line.isDown(), run);
  }

  /**
   * Whether a request that cannot be hedged must wait for a verdict on the member. If so, `chooseAgain` is called soon.
   * `hasRole`: no other member should take the request while this one is only late.
   */
  defers(name: string, hasRole: boolean, chooseAgain: () => void): boolean {
    const { clock } = this.#options;
    const promptness = this.of(name);
    const isClear = (): boolean =>
      promptness.isChecked(clock.monotonicMs()) && !(hasRole && promptness.isLate && !promptness.isSlow);
    if (isClear()) return false;
    promptness.until(isClear, chooseAgain);
    return true;
  }

  /** The answer to a ping. */
  reportTo({ role, name, process }: Hello): Message {
    const { releases, diskMs } = this.#options;
    const protocol = role === "client" ? process : releases.protocolOf(name);
    if (protocol < PROTOCOL) return { kind: "pong" };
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

  /** Gossip is timed like a request, so that an idle cluster notices a slow member too, without further messages. */
  gossiped(name: string, step: "asked" | "heard"): void {
    if (step === "asked") this.of(name).expect(GOSSIP_ID);
    else this.#byName.get(name)?.promptness.answered(GOSSIP_ID);
  }

  /** This process has stood still. The others would notice that only by their requests, which come too late for the first ones. */
  suspectSelf(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#announcedAtMs < REMIND_MS) return;
    this.#announcedAtMs = nowMs;
    this.#tell(this.#others(), this.#options.self);
  }

  #whileSlow(known: Known): void {
    const { name, promptness } = known;
    const nowMs = this.#options.clock.monotonicMs();
    if (!promptness.isSlow || nowMs - known.toldAtMs < TELL.everyMs) return;
    known.toldAtMs = nowMs;
    // What a member says of itself is not said back to it, or the verdict would keep itself alive.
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
      if (this.#understands(member)) this.#options.peers.tell(member, { kind: "seems-slow", name });
  }

  /** One accuser is not enough: the trouble may be its own, or that of the line between the two. */
  #isAccused(): boolean {
    if (this.#accusedAtMs === -Infinity) return false;
    const sinceMs = this.#options.clock.monotonicMs() - TELL.validMs;
    if (this.#accusedAtMs < sinceMs) this.#accusedAtMs = -Infinity;
    const judges = this.#others().filter((name) => this.#understands(name));
    const accusers = judges.filter((name) => this.#knownOf(name).accusedAtMs >= sinceMs);
    return accusers.length >= 2 && 2 * accusers.length > judges.length;
  }

  #understands(name: string): boolean {
    return this.#options.membership.seemsAlive(name) && this.#options.releases.protocolOf(name) >= PROTOCOL;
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
