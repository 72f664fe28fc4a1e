/**
 * Turns keys of a leader's backlog into changes for a worker. It drops the keys whose states were delivered already,
 * and reads the others. A result is at least as new as the copies that the feeds have listed, and a majority of the
 * owners has it, so the loss of one member cannot take it back (I1787).
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { isRegister, namesOf } from "../../base/key-id.js";
import { all, waitFor, type Task } from "../../base/task.js";
import { FeedReading, type Backlog, type WaitingKey } from "../../feeds/backlog.js";
import { causeOf, numberAfter } from "../../feeds/feed.js";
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
import { isNews, locate, type Located } from "./located.js";
import { asNews, isRepeat, type MemberFeeds, type MemberFeedsOptions } from "./member-feeds.js";
import { hasMark, markOf, type Ticket } from "./tickets.js";

export interface ChangeReaderOptions extends MemberFeedsOptions {
  readonly placements: Placements;
  readonly states: States;
  readonly feedNumbers: FeedNumbers;
  readonly majorities: Majorities;
  readonly keyReader: Pick<KeyReader, "readRegister" | "readRegisterInDoubt">;
  readonly coordinator: Pick<Coordinator, "show">;
}

export interface ReadChange {
  readonly waiting: WaitingKey;
  readonly change: KeyChange;
  readonly identity: bigint;
  /** The identities of the copies that the change includes. Once it is handled, they need no delivery. */
  readonly includes: readonly bigint[];
  /** For its ticket. */
  readonly mark: number;
}

type Listed = Located & { readonly waiting: WaitingKey };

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
   * Returns the tickets whose deliveries are still the latest that their keys need. Those in `done` finish them (I2750).
   */
  *settleLate(done: readonly Ticket[], failed: readonly Ticket[]): Task<Outcome<Ticket[]>> {
    const tickets = [...done, ...failed];
    const located = yield* this.#locate(tickets.map(({ id, identity }) => ({ id, repeatUnless: identity })));
    if (located.some(({ owners, places }) => places.size < majority(owners.length)))
      return fail("quorum-not-met", "too few replicas of a key have responded; report again");
    const current = tickets.filter((ticket, at) => this.#isCurrent(ticket, located[at] as Located, at < done.length));
    return ok(current);
  }

  #isCurrent(ticket: Ticket, located: Located, isDone: boolean): boolean {
    const same = [...located.places].filter(([, place]) => identityOf(place) === ticket.identity);
    const isAbsent = located.places.values().every(({ digest }) => digest === 0n);
    if (isAbsent && ticket.identity !== 0n) this.#repeatAbsent(located);
    // Another mark means that an older report has asked for a repetition since this delivery, or that a new pass has
    // begun. The work of this handler may then be lost.
    if (same.length === 0 || !hasMark(ticket, this.#markOf(located))) return false;
    if (!isDone) return true;
    const entries = same.flatMap(([member, { digest, number }]) => [digest, this.feeds.newsDigestOf(member, number)]);
    this.backlog.know([ticket.identity, ...entries, ...(isAbsent ? this.#absentRepeats(located) : [])]);
    return true;
  }

  #repeatAbsent({ key }: Located): void {
    const number = numberAfter(this.#absent.read.reached, "repeat");
    const entry = asNews(NOWHERE.instance, { number, id: key.id, digest: 0n, bytes: 0 });
    this.backlog.add(this.#absent, [entry], { ...NOWHERE, reached: number }, 0);
  }

  #absentRepeats({ key }: Located, waiting = this.backlog.find(key.id)): bigint[] {
    return waiting?.namings.flatMap(({ feed, digest }) => (feed === this.#absent ? digest : [])) ?? [];
  }

  #markOf(located: Located, waiting?: WaitingKey): number {
    const repeats = [...located.places].flatMap(([member, { number }]) =>
      located.owners.includes(member) && number !== undefined && causeOf(number) === "repeat"
        ? this.feeds.newsDigestOf(member, number)
        : [],
    );
    const { primitives } = this.options.environment;
    return markOf(primitives, this.subscription, [...repeats, ...this.#absentRepeats(located, waiting)]);
  }

  /** Asks the keys' owners, and the members that `others` names for a key, where their feeds list them. */
  #locate(keys: AskPlaces["keys"], others: (at: number) => string[] = () => []): Task<Located[]> {
    return locate(this.options, this.subscription, keys, (owners, at) =>
      [...owners, ...others(at)].filter((member) => this.feeds.isResponding(member)),
    );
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
    const { backlog, feeds, subscription } = this;
    const isDelivered = feeds.isDelivered.bind(feeds);
    return (
      listed.waiting.namings.some((naming) => isRepeat(naming) && !backlog.isKnown(naming.digest)) ||
      this.#namedPlaces(listed).some(
        ([, copy]) => !backlog.isKnown(identityOf(copy)) && isNews(subscription, listed, copy, isDelivered),
      )
    );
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
    const included = [...places.values()].filter((each) => read.digests.includes(each.digest));
    // A member whose clock is ahead will not list an expiry again, so the leader shows the value as expired too.
    const { sinceMs } = this.subscription;
    const lastMs = Math.max(
      sinceMs,
      copy ? feedNumbers.expiredAtMs(copy.body) : 0,
      ...included.map((each) => each.expiredAtMs),
    );
    const needed = majority(owners.length);
    const got = coordinator.show(key, copy, { needed, received: needed, fallbacks: 0 }, lastMs);
    // The owners tell no place for the purge of a key that never existed.
    const digest = places.values().some((each) => each.digest !== 0n) ? (copy?.digest ?? 0n) : 0n;
    const identity = identityOf({ digest, expiredAtMs: lastMs > sinceMs ? lastMs : 0 });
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
    let read = yield* waitFor<Outcome<RegisterRead>>("a register", (done) =>
      keyReader.readRegister(key.id, notices, done),
    );
    if (!read.ok && read.failure.code === "clock-skew")
      read = yield* waitFor<Outcome<RegisterRead>>("a register", (done) => keyReader.readRegisterInDoubt(key.id, done));
    const got = read.ok ? read.value.got : undefined;
    if (!read.ok || got === undefined) return this.#retry(waiting, read.ok ? "it cannot be read" : read.failure.detail);
    this.#readAgainUnless(listed, (member) => places.has(member));
    // A read does not tell the version of a delete.
    const { version } = read.value;
    const deletes = named.filter(({ hasValue }) => !hasValue).map(({ digest }) => digest);
    const includes = version === undefined ? deletes : [versionDigest(environment.primitives, key, version)];
    return this.#change(listed, got, includes[0] ?? 0n, includes);
  }

  #change(listed: Listed, got: Got, identity: bigint, includes: readonly bigint[]): ReadChange[] {
    const { waiting } = listed;
    const { key, sort } = namesOf(this.options.environment.primitives, listed.key.id);
    const mark = this.#markOf(listed, waiting);
    return [{ waiting, change: { key, sort, got }, identity, includes: [identity, ...includes], mark }];
  }

  #retry(waiting: WaitingKey, problem: string | undefined): [] {
    this.backlog.retry(waiting, this.#nowMs, problem);
    return [];
  }

  get #nowMs(): number {
    return this.options.environment.clock.monotonicMs();
  }
}
