/**
 * Turns keys of a leader's backlog into changes for a worker. It drops the keys whose states were delivered already,
 * and reads the others. A result is at least as new as the copies that the feeds have listed, and a majority of the
 * owners has it, so the loss of one member cannot take it back (I1787).
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { isRegister, namesOf, type KeyId } from "../../base/key-id.js";
import { all, waitFor, type Task } from "../../base/task.js";
import { FeedReading, type Backlog, type WaitingKey } from "../../feeds/backlog.js";
import { numberAfter } from "../../feeds/feed.js";
import { feedLimits } from "../../feeds/limits.js";
import { majority } from "../../quorum/needed.js";
import { identityOf, type AskPlaces, type Place } from "../../wire/leader-messages.js";
import type { Got } from "../../wire/messages.js";
import type { KeyChange } from "../../wire/watch-messages.js";
import type { KeyRead, KeyToRead, Majorities } from "../feeds/majorities.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Subscription } from "../membership/subscription-facts.js";
import { versionDigest, type FeedNumbers } from "../replica/feed-numbers.js";
import type { States } from "../replica/states.js";
import type { Coordinator } from "../requests/coordinator.js";
import type { KeyRead as RegisterRead, KeyReader } from "../watch/key-reader.js";
import { asNews, isRepeat, type MemberFeeds, type MemberFeedsOptions } from "./member-feeds.js";
import type { Ticket } from "./tickets.js";

export interface ChangeReaderOptions extends MemberFeedsOptions {
  readonly placements: Placements;
  readonly states: States;
  readonly feedNumbers: FeedNumbers;
  readonly majorities: Majorities;
  readonly keyReader: Pick<KeyReader, "readRegister">;
  readonly coordinator: Pick<Coordinator, "show">;
}

export interface ReadChange {
  readonly waiting: WaitingKey;
  readonly change: KeyChange;
  readonly identity: bigint;
  /** The identities of the copies that the change includes. Once it is handled, they need no delivery. */
  readonly includes: readonly bigint[];
}

interface Located {
  readonly key: KeyId;
  readonly owners: readonly string[];
  /** The copies of the owners, and of the members that have listed the key, as far as they have responded. */
  readonly places: Map<string, Place>;
}

type Listed = Located & { readonly waiting: WaitingKey };

const PLACES_MS = 1_500;
const REGISTERS_AT_ONCE = 32;
const NOWHERE = { instance: 0, bucket: "", pass: 0, reached: 0n, end: 0n, mark: 0, count: 0 };

export class ChangeReader {
  /** A stand-in for a member's feed, which lists the keys that must be delivered although no member has them. */
  readonly #absent = new FeedReading(NOWHERE);

  constructor(
    readonly options: ChangeReaderOptions,
    readonly subscription: Subscription,
    readonly feeds: MemberFeeds,
    readonly backlog: Backlog,
  ) {}

  /** Returns up to `limit` changes. The other keys go back to the backlog, or leave it if they need no delivery. */
  *read(keys: readonly WaitingKey[], limit: number): Task<ReadChange[]> {
    const located = yield* this.#locate(
      keys.map(({ id }) => ({ id })),
      (at) => this.#namersOf(keys[at] as WaitingKey),
    );
    const needed: Listed[] = [];
    for (const [at, waiting] of keys.entries()) {
      const listed = { ...(located[at] as Located), waiting };
      if (!this.#isNeeded(listed)) {
        this.#readAgainUnless(listed, (member) => listed.places.has(member));
        this.backlog.crossed(waiting, []);
      } else if (needed.length < limit) needed.push(listed);
      else this.backlog.retry(waiting, this.#nowMs);
    }
    const registers = needed.filter(({ key }) => isRegister(key.id)).map((each) => this.#readRegister(each));
    const states = this.#readStates(needed.filter(({ key }) => !isRegister(key.id)));
    return (yield* all([all(registers, REGISTERS_AT_ONCE), states])).flat(2);
  }

  /**
   * Handles tickets on which a worker has reported after their leases had ended. Another worker may have handled a newer
   * state meanwhile, and this one may have overwritten that. So a key that has changed since is delivered again (I1789).
   */
  *repeatChanged(tickets: readonly Ticket[]): Task<Outcome<true>> {
    const located = yield* this.#locate(tickets.map(({ id, identity }) => ({ id, repeatUnless: identity })));
    if (located.some(({ owners, places }) => places.size < majority(owners.length)))
      return fail("quorum-not-met", "too few replicas of a key have responded; report again");
    for (const { key, places } of located) {
      if (places.values().some(({ digest }) => digest !== 0n)) continue;
      const number = numberAfter(this.#absent.read.reached, "repeat");
      this.backlog.add(
        this.#absent,
        [asNews({ number, id: key.id, digest: 0n, bytes: 0 })],
        { ...NOWHERE, reached: number },
        0,
      );
    }
    return ok(true);
  }

  /** Asks the keys' owners, and the members that `others` names for a key, where their feeds list them. */
  *#locate(keys: AskPlaces["keys"], others: (at: number) => string[] = () => []): Task<Located[]> {
    const { placements, calls } = this.options;
    const { bucket, name, pass } = this.subscription;
    const byMember = new Map<string, number[]>();
    const located = keys.map(({ id }, at): Located => {
      const key = placements.keyOf(id);
      const owners = placements.of(key.partition).all;
      for (const member of new Set([...owners, ...others(at)]))
        if (byMember.get(member)?.push(at) === undefined) byMember.set(member, [at]);
      return { key, owners, places: new Map() };
    });
    const asked = [...byMember].filter(([member]) => this.feeds.isResponding(member));
    const request = (own: number[]): AskPlaces => ({
      kind: "feed-places",
      bucket,
      name,
      pass,
      keys: own.flatMap((at) => keys[at] ?? []),
    });
    const replies = yield* all(asked.map(([member, own]) => calls.reply(member, request(own), PLACES_MS)));
    for (const [index, [member, own]] of asked.entries()) {
      const reply = replies[index];
      if (reply?.kind !== "feed-places-said" || reply.places.length !== own.length) continue;
      own.forEach((at, place) => located[at]?.places.set(member, reply.places[place] as Place));
    }
    return located;
  }

  #namersOf({ namings }: WaitingKey): string[] {
    return namings.flatMap((naming) => this.feeds.namerOf(naming) ?? []);
  }

  /** The copies of the members that have listed the key. */
  #namedPlaces({ waiting, places }: Listed): [member: string, Place][] {
    const namers = this.#namersOf(waiting);
    return [...places].filter(([member, { digest }]) => namers.includes(member) && digest !== 0n);
  }

  #isNeeded(listed: Listed): boolean {
    return (
      listed.waiting.namings.some(isRepeat) || this.#namedPlaces(listed).some(([, copy]) => this.#isNews(copy, listed))
    );
  }

  #isNews(copy: Place, { owners, places }: Located): boolean {
    if (this.backlog.isKnown(identityOf(copy))) return false;
    if (copy.expiredAtMs > 0) return true;
    const same = [...places].filter(([, { digest }]) => digest === copy.digest);
    if (same.some(([member, { number }]) => this.feeds.isDelivered(member, number))) return false;
    const old = same.filter(([member, { isOld }]) => isOld && owners.includes(member)).length;
    // An old delete may be left out only if a majority had it, because a handler may otherwise have got the value.
    return this.subscription.isFromNow ? old === 0 : copy.hasValue || old < majority(owners.length);
  }

  /** Goes back in the feeds of the members whose copies of the key were not considered, so that they list it again. */
  #readAgainUnless({ waiting }: Listed, isConsidered: (member: string) => boolean): void {
    for (const naming of waiting.namings) {
      const member = this.feeds.namerOf(naming);
      if (member !== undefined && !isConsidered(member)) naming.feed.rewind();
    }
  }

  *#readStates(keys: readonly Listed[]): Task<ReadChange[]> {
    const { majorities } = this.options;
    const asked = keys.map((listed): KeyToRead => {
      const named = this.#namedPlaces(listed).map(([member, { digest }]) => ({ member, digest }));
      const digests = new Set(listed.places.values().map(({ digest }) => digest));
      return { id: listed.key.id, named, expected: digests.size === 1 && named[0] ? named[0].digest : 0n };
    });
    const reads = yield* majorities.read(asked, 2 * feedLimits.batchBytesMax, true);
    // A state was left out if it has changed since its place was told, or if it is large.
    let room = feedLimits.batchBytesMax;
    for (const [at, read] of reads.entries()) {
      if (!("bytes" in read) || room <= 0) continue;
      const again = [{ ...(asked[at] as KeyToRead), expected: 0n }];
      room -= read.bytes;
      reads[at] = (yield* majorities.read(again, 2 * read.bytes, true))[0] as KeyRead;
    }
    return keys.flatMap((listed, at) => this.#stateChange(listed, reads[at] as KeyRead));
  }

  #stateChange(listed: Listed, read: KeyRead): ReadChange[] {
    const { states, feedNumbers, coordinator } = this.options;
    const { key, waiting, owners, places } = listed;
    if ("bytes" in read) waiting.bytes = read.bytes;
    if (!("body" in read)) return this.#retry(waiting, "problem" in read ? read.problem : undefined);
    this.#readAgainUnless(listed, (member) => places.has(member) && !read.missed.includes(member));
    const copy = read.body.length === 0 ? undefined : states.copyOf(key, read.body.slice());
    const included = [...places.values()].filter(({ digest }) => read.digests.includes(digest));
    // A member whose clock is ahead will not list an expiry again, so the leader shows the value as expired too.
    const { sinceMs } = this.subscription;
    const lastMs = Math.max(
      sinceMs,
      copy ? feedNumbers.expiredAtMs(copy.body) : 0,
      ...included.map((each) => each.expiredAtMs),
    );
    const needed = majority(owners.length);
    const got = coordinator.show(key, copy, { needed, received: needed, fallbacks: 0 }, lastMs);
    const identity = identityOf({ digest: copy?.digest ?? 0n, expiredAtMs: lastMs > sinceMs ? lastMs : 0 });
    return this.#change(listed, got, identity, [...read.digests, ...included.map(identityOf)]);
  }

  *#readRegister(listed: Listed): Task<ReadChange[]> {
    const { environment, keyReader } = this.options;
    const { key, waiting, owners, places } = listed;
    const copies = [...places.values()];
    const isOnMajority = ({ digest }: Place): boolean =>
      copies.filter((each) => each.digest === digest).length >= majority(owners.length);
    const named = this.#namedPlaces(listed).map(([, copy]) => copy);
    const notices = named.map((copy) => ({ version: copy.version, isDeleted: !copy.hasValue && isOnMajority(copy) }));
    const read = yield* waitFor<Outcome<RegisterRead>>("a register", (done) =>
      keyReader.readRegister(key.id, notices, done),
    );
    const got = read.ok ? read.value.got : undefined;
    if (!read.ok || got === undefined) return this.#retry(waiting, read.ok ? "it cannot be read" : read.failure.detail);
    this.#readAgainUnless(listed, (member) => places.has(member));
    // A read does not tell the version of a delete.
    const { version } = read.value;
    const deletes = named.filter(({ hasValue }) => !hasValue).map(({ digest }) => digest);
    const includes = version === undefined ? deletes : [versionDigest(environment.primitives, key, version)];
    return this.#change(listed, got, includes[0] ?? 0n, includes);
  }

  #change({ key, waiting }: Listed, got: Got, identity: bigint, includes: readonly bigint[]): ReadChange[] {
    const names = namesOf(this.options.environment.primitives, key.id);
    return [
      { waiting, change: { key: names.key, sort: names.sort, got }, identity, includes: [identity, ...includes] },
    ];
  }

  #retry(waiting: WaitingKey, problem: string | undefined): [] {
    this.backlog.retry(waiting, this.#nowMs, problem);
    return [];
  }

  get #nowMs(): number {
    return this.options.environment.clock.monotonicMs();
  }
}
