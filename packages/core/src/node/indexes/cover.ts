/**
 * Asks members for the possible matches of an index query, until a read quorum has responded for every partition
 * (I417). It starts with as few members as can achieve that, and asks all others if that is not enough, or if one of
 * them is slow.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { isRegister } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Placement } from "../../ring/placement.js";
import type { AskCandidates, CandidatesSaid, Message } from "../../wire/messages.js";
import type { Reply } from "../api/api.js";
import type { Membership } from "../membership/membership.js";
import { askHedging } from "../ranges/hedging.js";
import type { PageRead, PageReadParts } from "../ranges/page-read.js";
import type { NoReply } from "../rpc/calls.js";
import type { Deadline } from "../rpc/deadlines.js";
import type { Peers } from "../rpc/peers.js";
import { covers, type OwnIndexes } from "./own-indexes.js";

export interface CoverParts extends PageReadParts {
  readonly membership: Pick<Membership, "seemsAlive" | "seemsOf" | "memberTable">;
  readonly peers: Peers;
  readonly own: OwnIndexes;
}

export const NOT_BUILT = fail(
  "overloaded",
  "the members are still building the index, as they do after its creation, an upgrade or a restore; try again shortly",
  "none",
  { retryAfterMs: limits.sortingRetryMs },
);

/** The members' responses to an index query, keyed by member name. */
export type Answers = ReadonlyMap<string, CandidatesSaid>;

export class Cover {
  readonly #answers = new Map<string, CandidatesSaid>();
  readonly #asked = new Set<string>();
  /** One function for each request that was sent, which cancels the wait for its response. */
  readonly #cancels: (() => void)[] = [];
  /**
   * For each partition, how many more of its owners must respond. The array has holes at the partitions that the query
   * does not need.
   */
  readonly #missing: number[] = [];
  readonly #readers: (readonly string[])[] = [];
  #only: number | undefined;
  #waiting = 0;
  #isBuilding = false;
  #timer: Deadline | undefined;
  #done: Reply<Answers> | undefined;

  /** `waits` returns whether a member that is still building the index should be asked again. */
  constructor(
    readonly parts: CoverParts,
    readonly read: PageRead,
    readonly ask: AskCandidates,
    readonly waits: () => boolean,
    done: Reply<Answers>,
  ) {
    this.#done = done;
  }

  /**
   * Sends the first requests. If all items of the query are in one partition, `only` names it, and only its owners are
   * asked. With `needsAllLive`, a quorum is not enough unless the other owners are down.
   */
  start(only?: number, needsAllLive = false): void {
    const { environment, placements, deadlines, membership } = this.parts;
    const isLive = (name: string): boolean => name === environment.self || membership.seemsOf(name) !== "down";
    const { read } = this;
    const neededOf = new Map<Placement, number>();
    const chosen = new Set<string>();
    this.#only = only;
    for (let partition = only ?? 0; partition <= (only ?? environment.identity.partitions - 1); partition++) {
      const placement = placements.of(partition);
      if (!neededOf.has(placement)) {
        const needed = read.skips(placement) ? ok(0) : read.neededOf(placement);
        if (!needed.ok) return this.#end(needed);
        const count = Math.max(needed.value, needsAllLive ? placement.reads.filter(isLive).length : 0);
        neededOf.set(placement, count);
        const others = read.ranked(placement.reads).filter((owner) => !chosen.has(owner));
        const lacking = count - (placement.reads.length - others.length);
        for (const owner of others.slice(0, Math.max(0, lacking))) chosen.add(owner);
      }
      this.#readers[partition] = placement.reads;
      this.#missing[partition] = neededOf.get(placement) as number;
    }
    const { patienceMs } = read;
    const after = (ms: number, step: () => void): void => {
      if (this.#done === undefined) return;
      this.#timer = deadlines.at(Math.min(environment.clock.monotonicMs() + ms, read.deadlineAtMs), step);
    };
    after(patienceMs, () => {
      this.#askRest();
      after(patienceMs, () => {
        this.#makeDo();
        after(Infinity, () => this.#giveUp());
      });
    });
    this.#askAll([...chosen]);
  }

  #askRest(): void {
    const { membership, placements } = this.parts;
    const names =
      this.#only !== undefined
        ? placements.of(this.#only).reads
        : membership.memberTable.members().map(({ name }) => name);
    this.#askAll(names.filter((name) => !this.#asked.has(name)));
  }

  #askAll(members: readonly string[]): void {
    const { environment, own } = this.parts;
    this.#waiting += members.length;
    for (const member of members) this.#asked.add(member);
    for (const member of members) {
      const hear = (reply: Message | NoReply): void => this.#hear(member, reply);
      if (this.#done === undefined) return;
      if (member === environment.self) own.handle(this.ask, hear);
      else this.#cancels.push(askHedging(this.parts, member, this.ask, this.read.leftMs, hear, () => this.#askRest()));
    }
  }

  #hear(member: string, reply: Message | NoReply): void {
    if (this.#done === undefined) return;
    const isBuilding = reply.kind === "candidates-said" && reply.covered.length === 0;
    this.#isBuilding ||= isBuilding;
    if (reply.kind === "candidates-said" && !isBuilding) {
      this.#answers.set(member, reply);
      // Count the member's response toward a partition's read quorum only if the member serves reads for that
      // partition. While a partition moves, an old and a new owner may both have its data, and yet both have missed the
      // same write.
      this.#readers.forEach((readers, partition) => {
        if (readers.includes(member))
          this.#missing[partition] = (this.#missing[partition] as number) - covers(reply, partition);
      });
    }
    if (this.#missing.every((missing) => missing <= 0)) return this.#end(ok(this.#answers));
    if (this.#waiting === 1 || isBuilding) this.#askRest();
    // If the member is still building the index, ask it again at once. No pause is needed, because a member waits a
    // while for its build to finish before it sends such a response.
    if (isBuilding && this.waits()) this.#askAll([member]);
    if (--this.#waiting === 0) this.#giveUp();
  }

  #makeDo(): void {
    if (this.#isEachCoveredOnce && this.read.makeDo()) this.#end(ok(this.#answers));
  }

  get #isEachCoveredOnce(): boolean {
    const answers = [...this.#answers.values()];
    return this.#missing.every((_, partition) => answers.some((said) => covers(said, partition) > 0));
  }

  #giveUp(): void {
    this.#makeDo();
    const partition = this.#missing.findIndex((missing) => missing > 0);
    const advice = isRegister(this.read.order.prefix)
      ? "a consistent bucket needs a majority of them, so try again when more nodes are up"
      : this.#isEachCoveredOnce
        ? "try again, or search with r: 1 (--r 1, r=1), which the nodes that are up can serve but which may miss recent writes"
        : "some partition has no replica that is up, so try again when more nodes are";
    const detail = `too few replicas of partition ${partition} responded to the index query in time; ${advice}`;
    this.#end(this.#isBuilding ? NOT_BUILT : fail("quorum-not-met", detail));
  }

  #end(outcome: Outcome<Answers>): void {
    const done = this.#done;
    this.#done = undefined;
    this.#timer?.cancel();
    for (const cancel of this.#cancels.splice(0)) cancel();
    done?.(outcome);
  }
}
