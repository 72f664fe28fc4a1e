/**
 * Reads and writes a follower's batches on a majority of each key's owners, so that this whole cluster acts like a
 * single replica towards another site or a worker (I646).
 */
import type { KeyId } from "../../base/key-id.js";
import { run, waitFor, type Task } from "../../base/task.js";
import { majority, readMajority } from "../../quorum/needed.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Placement } from "../../ring/placement.js";
import { NO_LINK, type OfLink, type ShownCopy } from "../../wire/link-messages.js";
import type { Message } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Parsed, States } from "../replica/states.js";
import type { NoReply } from "../rpc/calls.js";
import { problemOf, type MemberCalls } from "./member-calls.js";
import { NO_STATE, type CopyRequest } from "./own-copies.js";

export interface MajoritiesOptions {
  readonly environment: Environment;
  readonly placements: Placements;
  readonly buckets: Buckets;
  readonly states: States;
  readonly epochs: InFlightEpochs;
  readonly memberCalls: Pick<MemberCalls<CopyRequest>, "ask">;
}

interface Offered {
  readonly id: Uint8Array;
  readonly digest: bigint;
}

export interface KeyToRead {
  readonly id: Uint8Array;
  /**
   * The members whose change feeds have listed the key, each with the digest that it listed. The key's state is read
   * from these members as well as from a majority of its owners, because their writes may not have reached a majority.
   */
  readonly named: readonly { readonly member: string; readonly digest: bigint }[];
  /**
   * The digest that the key's state is expected to have. To save bandwidth, only one member is asked for the state
   * itself. The others send just their digest if it equals this one. With 0, no digest is expected, and every member
   * sends its state.
   */
  readonly expected: bigint;
}

export type KeyRead =
  /**
   * The result for a key that was read from its owners. `body` is the merged state, or empty if the key is
   * absent, and `digests` are those of the copies merged into it. `missed` names the members whose change feed listed
   * the key, but whose copy may be missing from `body`. `kept` is the digest of the state that a majority of the owners
   * have, if there is one.
   */
  | {
      readonly body: Uint8Array;
      readonly digests: readonly bigint[];
      readonly missed: readonly string[];
      readonly kept: bigint | undefined;
    }
  /**
   * A member's state was left out of its response. The key must be read again, with at least this many bytes allowed
   * and with `expected` set to 0.
   */
  | { readonly bytes: number }
  | { readonly problem: string };

/**
 * One key of a batch, which is being read from its owners or stored on them, with the responses that they have
 * given so far.
 */
interface Poll<Item, Answer> {
  readonly item: Item;
  readonly key: KeyId;
  readonly placement: Placement;
  readonly answers: Map<string, Answer>;
  problem: string;
}

interface Round<Item, Answer> {
  readonly whom: (poll: Poll<Item, Answer>) => readonly string[];
  readonly request: (polls: readonly Poll<Item, Answer>[], member: string) => CopyRequest;
  readonly answersIn: (reply: Message | NoReply) => readonly Answer[];
  /**
   * Whether the members' responses about one key, collected in `poll`, already determine the result for that key, so
   * that further responses need not be awaited.
   */
  readonly isDecided: (poll: Poll<Item, Answer>) => boolean;
}

export class Majorities {
  constructor(readonly options: MajoritiesOptions) {}

  /**
   * For each key that the other site has offered: whether a majority of the key's owners at this site have exactly the
   * offered state on disk.
   */
  *have(of: OfLink, keys: readonly Offered[]): Task<boolean[]> {
    const has = (poll: Poll<Offered, ShownCopy>): boolean => isKept(poll, poll.item.digest);
    const round: Round<Offered, ShownCopy> = {
      whom: ({ item, placement }) => (item.digest === 0n ? [] : placement.all),
      request: (polls) => ({ kind: "link-copies", ...of, keys: polls.map((poll) => asked(poll, 0n)), bytesMax: 0 }),
      answersIn: copiesIn,
      isDecided: (poll) =>
        poll.item.digest === 0n || has(poll) || isOnMajority(poll, ({ digest }) => digest !== poll.item.digest),
    };
    return (yield* this.#run(keys, round)).map(has);
  }

  /**
   * Stores the states on their owners. Returns for each state why it is not on a majority of their disks, or an empty
   * text if it is.
   */
  *store(of: OfLink, states: readonly { id: Uint8Array; body: Uint8Array }[]): Task<string[]> {
    const round: Round<(typeof states)[number], string> = {
      whom: ({ placement }) => placement.all,
      request: (polls) => ({
        kind: "link-store",
        ...of,
        states: polls.map(({ item: { id, body }, placement: { epoch } }) => ({ id, epoch, body })),
      }),
      answersIn: (reply) => (reply.kind === "link-stored" ? reply.problems : []),
      isDecided: (poll) => isOnMajority(poll, (problem) => problem === ""),
    };
    const why = ({ answers, problem }: Poll<unknown, string>): string =>
      `too few replicas have stored it: ${[...answers].find(([, said]) => said !== "")?.join(" ") ?? problem}`;
    const polls = yield* this.#run(states, round);
    return polls.map((poll) => (round.isDecided(poll) ? "" : why(poll)));
  }

  /**
   * Reads each key from a majority of its owners, and merges their copies. Expired versions and tombstones are
   * included. With `mustLast`, a result is first stored on a majority, unless it is there already.
   *
   * The read counts as in flight, which delays reaping. Otherwise it could get an old copy from one owner, then find the
   * key absent at the others because they have just reaped its tombstone, and return the deleted value.
   */
  *read(keys: readonly KeyToRead[], bytesMax: number, mustLast: boolean, of = NO_LINK): Task<KeyRead[]> {
    const { epochs } = this.options;
    const epoch = epochs.enter();
    try {
      const reads = yield* this.#read(of, keys, bytesMax);
      if (!mustLast) return reads;
      // The writes continue even if the reader is stopped, so they need their own registration as in flight.
      const storing = epochs.enter();
      return yield* waitFor<KeyRead[]>("a majority of the owners to store what it sends", (done) => {
        run(this.#settle(of, keys, reads), (settled) => {
          epochs.leave(storing);
          done(settled);
        });
      });
    } finally {
      epochs.leave(epoch);
    }
  }

  *#read(of: OfLink, keys: readonly KeyToRead[], bytesMax: number): Task<KeyRead[]> {
    const { self } = this.options.environment;
    const sourceOf = ({ item: { named } }: Poll<KeyToRead, ShownCopy>): string | undefined =>
      (named.find(({ member }) => member === self) ?? named[0])?.member;
    const round: Round<KeyToRead, ShownCopy> = {
      whom: ({ item, placement: { reads } }) => [...new Set([...reads, ...item.named.map(({ member }) => member)])],
      request: (polls, member) => ({
        kind: "link-copies",
        ...of,
        bytesMax,
        keys: polls.map((poll) => asked(poll, member === sourceOf(poll) ? 0n : poll.item.expected)),
      }),
      answersIn: copiesIn,
      isDecided: (poll) => isReadByMajority(poll) && missedBy(poll).length === 0 && !lacksState(poll),
    };
    return (yield* this.#run(keys, round)).map((poll) => this.#merged(poll));
  }

  /**
   * Stores each state that was read on a majority of its owners, unless it is there already. Otherwise this site could
   * pass on a version that only one owner has, and then lose that owner. Neither a subscription's worker nor the other
   * site of a read-only link sends anything back, so they would differ from this site permanently (I1076).
   */
  *#settle(of: OfLink, keys: readonly KeyToRead[], reads: readonly KeyRead[]): Task<KeyRead[]> {
    const unsettled = reads.flatMap((read, at) =>
      "body" in read && read.digests.some((digest) => digest !== read.kept)
        ? { id: (keys[at] as KeyToRead).id, body: read.body, at }
        : [],
    );
    const settled = [...reads];
    const problems = yield* this.store(of, unsettled);
    for (const [place, { at }] of unsettled.entries()) if (problems[place]) settled[at] = { problem: problems[place] };
    return settled;
  }

  #merged(poll: Poll<KeyToRead, ShownCopy>): KeyRead {
    const { states, buckets } = this.options;
    const copies = [...poll.answers.values()];
    if (!isReadByMajority(poll)) return { problem: `too few replicas can read it: ${poll.problem}` };
    if (lacksState(poll)) return { bytes: Math.max(...copies.map(({ bytes }) => bytes)) };
    const digests: bigint[] = [];
    let merged: Parsed | undefined;
    for (const { digest, body } of copies) {
      if (body.length === 0 || digests.includes(digest)) continue;
      const copy = states.receive(body);
      if (copy === undefined) return { problem: "an owner has sent an invalid state" };
      merged = merged === undefined ? copy : states.join(poll.key, merged, copy, buckets.modeOf(poll.key.id));
      digests.push(digest);
    }
    const kept = digests.find((each) => isKept(poll, each));
    return { body: merged?.body ?? NO_STATE, digests, missed: missedBy(poll), kept };
  }

  /**
   * Asks the members about a batch of keys, with one request to each member for all its keys. `round` says whom to ask
   * for a key, and when the responses about that key suffice. Waits until they suffice for every key, or all members
   * have responded.
   */
  *#run<Item extends { readonly id: Uint8Array }, Answer>(
    items: readonly Item[],
    round: Round<Item, Answer>,
  ): Task<Poll<Item, Answer>[]> {
    const { placements, memberCalls } = this.options;
    const byMember = new Map<string, Poll<Item, Answer>[]>();
    const polls = items.map((item): Poll<Item, Answer> => {
      const key = placements.keyOf(item.id);
      const placement = placements.of(key.partition);
      return { item, key, placement, answers: new Map(), problem: "they are changing or being repaired" };
    });
    for (const poll of polls)
      for (const member of round.whom(poll))
        if (byMember.get(member)?.push(poll) === undefined) byMember.set(member, [poll]);
    let open = byMember.size;
    if (open === 0) return polls;
    yield* waitFor("a majority of the owners of a batch", (done) => {
      for (const [member, own] of byMember) {
        memberCalls.ask(member, round.request(own, member), (reply) => {
          if (open === 0) return;
          const answers = round.answersIn(reply);
          if (answers.length === own.length) own.forEach((poll, at) => poll.answers.set(member, answers[at] as Answer));
          else for (const poll of own) poll.problem = problemOf(member, reply);
          if (--open > 0 && !polls.every(round.isDecided)) return;
          open = 0;
          done();
        });
      }
    });
    return polls;
  }
}

function asked(
  { key, placement }: Poll<unknown, unknown>,
  unless: bigint,
): { id: Uint8Array; epoch: number; unless: bigint } {
  return { id: key.id, epoch: placement.epoch, unless };
}

function copiesIn(reply: Message | NoReply): readonly ShownCopy[] {
  return reply.kind === "link-copies-said" ? reply.copies : [];
}

function countOf<Answer>(
  owners: readonly string[],
  answers: Map<string, Answer>,
  counts: (answer: Answer) => boolean,
): number {
  return owners.reduce((sum, owner) => sum + Number(answers.has(owner) && counts(answers.get(owner) as Answer)), 0);
}

/**
 * Whether `counts` is true for the responses of a majority of the key's owners. While the owners are changing, that
 * must hold for both the old and the new owners.
 */
function isOnMajority<Answer>(
  { placement: { writes }, answers }: Poll<unknown, Answer>,
  counts: (answer: Answer) => boolean,
): boolean {
  return writes.length > 0 && writes.every((owners) => countOf(owners, answers, counts) >= majority(owners.length));
}

function isKept(poll: Poll<unknown, ShownCopy>, wanted: bigint): boolean {
  return isOnMajority(poll, ({ status, digest }) => status === "state" && digest === wanted);
}

function isReadByMajority({ placement: { reads, readsRemoved }, answers }: Poll<unknown, ShownCopy>): boolean {
  return countOf(reads, answers, ({ status }) => status !== "unknown") >= readMajority(reads.length, readsRemoved);
}

function hasState({ answers }: Poll<unknown, ShownCopy>, wanted: bigint): boolean {
  for (const { digest, body } of answers.values()) if (digest === wanted && body.length > 0) return true;
  return false;
}

function lacksState(poll: Poll<unknown, ShownCopy>): boolean {
  return [...poll.answers.values()].some(({ digest, bytes }) => bytes > 0 && !hasState(poll, digest));
}

function missedBy(poll: Poll<KeyToRead, ShownCopy>): string[] {
  return poll.item.named.flatMap(({ member, digest }) =>
    poll.answers.has(member) || hasState(poll, digest) ? [] : member,
  );
}
