/**
 * Builds an owner's response to a range query, scan or list. It reads this node's records in the order of their
 * positions, and packs their digests or states into one page for each partition.
 */
import { isItem, isRegister, type KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { repeat } from "../../base/repeat.js";
import { ballotIn, hasIntent } from "../../consensus/register.js";
import { itemEntries } from "../../ordering/item-entries.js";
import { behindKey, groupAt, keyAt, partitionOfGroup, spanOfPart } from "../../ordering/item-positions.js";
import { PagePacker, type Holding, type PackedPage } from "../../ordering/owner-page.js";
import { compareIn, cutBehind, isBeforeCut, isEmpty, restOf, within, type Span } from "../../ordering/span.js";
import { isAbsent } from "../../ports/storage.js";
import { bodyIn, digestIn, unlistedIn, votedIn } from "../../replication/record.js";
import { STABLE } from "../../ring/assignment.js";
import type { AskPage } from "../../wire/messages.js";
import type { Registers } from "../consensus/registers.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { OwnOrder } from "../order/own-order.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import type { Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import { ONE_VALUE, type States } from "../replica/states.js";
import type { ChosenTombstones } from "./chosen-tombstones.js";
import type { ExpiredValues } from "./expired-values.js";
import { namedPositions, OwnPositions, type Positions, type Stretch } from "./own-positions.js";

export interface PageWriterParts {
  readonly environment: Environment;
  readonly membership: Pick<Membership, "clockDoubt">;
  readonly placements: Placements;
  readonly replica: Pick<Replica, "glance" | "read">;
  readonly states: States;
  readonly deleted: Pick<DeletedBuckets, "isUnswept">;
  readonly registers: Pick<Registers, "isFlushed">;
  readonly order: OwnOrder;
  readonly tombstones: Pick<ChosenTombstones, "hurry">;
  readonly expired: ExpiredValues;
}

type Part = AskPage["parts"][number];

const READS_AT_ONCE = { first: 4, max: 32 };
/**
 * A response ends when it has skipped this many deleted or expired records, read this many bytes, or taken this long.
 */
const ANSWER_MAX = { dead: 2_048, bytes: 2 * limits.pageBytesMax, ms: limits.fallbackAfterMs / 2 };
/**
 * The buffers in which a response is encoded (its `PagePacker`) are reused for the next response, unless they have
 * grown beyond this size.
 */
const PACKER_BYTES_MAX = 256 * 1024;

export class PageWriter {
  static #spare: PagePacker | undefined;
  readonly #packer = PageWriter.#spare ?? new PagePacker();
  readonly #pages: PackedPage[] = [];
  readonly #partitions: ReadonlySet<number>;
  readonly #areRegisters: boolean;
  readonly #jumps: boolean;
  readonly #untilMs: number;
  readonly #fromDisk = new Map<Uint8Array, { readonly held: Held; readonly isFlushed: boolean }>();
  /** How many more items the response may take. */
  #items: number;
  /** How many more bytes the response may take. */
  #bytes: number;
  #dead = 0;
  #deadInRow = 0;
  #bytesRead = 0;
  #largestBytes = 0;
  /**
   * Used when the request wants only one item of each key (`#jumps`). It is the position just after all items of the
   * key that was last added to the response. Items before that position are skipped.
   */
  #jumpedTo: Uint8Array | undefined;

  /** `served` are the requested partitions that this node can serve, in ascending order. There must be at least one. */
  constructor(
    readonly parts: PageWriterParts,
    readonly ask: AskPage,
    readonly served: readonly Part[],
  ) {
    PageWriter.#spare = undefined;
    this.#partitions = new Set(served.map(({ partition }) => partition));
    this.#areRegisters = isRegister(ask.prefix);
    this.#jumps = ask.kind === "names" && ask.jumps && isItem(ask.prefix);
    this.#untilMs = parts.environment.clock.monotonicMs() + ANSWER_MAX.ms;
    this.#items = ask.limit;
    this.#bytes = Math.max(1, Math.min(ask.bytesMax, limits.pageBytesMax));
  }

  /**
   * Reads the records, and passes `done` one page for each partition that it got to before the response was full.
   * `done` gets undefined if the sorted index was lost meanwhile.
   */
  write(done: (pages: readonly PackedPage[] | undefined) => void): void {
    const { ask, served } = this;
    const { environment, order } = this.parts;
    const read = order.read.bind(order, order.base);
    const { primitives } = environment;
    const own: Positions =
      ask.kind === "items"
        ? namedPositions(primitives, ask.prefix, ask.ids)
        : new OwnPositions(primitives, read, ask.prefix, this.#jumps);
    let rest = within(ask, { from: this.#spanOf(served[0] as Part).from, to: this.#spanOf(served.at(-1) as Part).to });
    if (isEmpty(rest)) return done(this.#finish(rest));
    repeat((again) =>
      // Ask the sorted index for more positions than the response has room for. The extra one shows whether any item
      // follows this response.
      own.next(rest, this.#items + this.#dead + 1, (stretch) => {
        if (stretch === undefined) return done(undefined);
        this.#take(stretch, (cut) => {
          rest = restOf(restOf(rest, cut), this.#jumpedTo ?? cut);
          if (!isEmpty(rest)) rest = within(rest, { from: this.#spanOf(this.#turnTo(rest.from)).from, to: rest.to });
          if (isEmpty(rest) || this.#isFull || this.#isLate || own.isSpent) done(this.#finish(rest));
          else again();
        });
      }),
    );
  }

  get #isFull(): boolean {
    return this.#items <= 0 || this.#bytes <= 0 || this.#dead >= ANSWER_MAX.dead || this.#bytesRead >= ANSWER_MAX.bytes;
  }

  get #isLate(): boolean {
    return this.parts.environment.clock.monotonicMs() > this.#untilMs;
  }

  #spanOf({ partition }: Part): Span {
    return spanOfPart(partition, this.parts.environment.identity.partitions);
  }

  #partitionAt(position: Uint8Array): number {
    return partitionOfGroup(groupAt(position), this.parts.environment.identity.partitions);
  }

  #keyAt(position: Uint8Array): KeyId {
    const { primitives, identity } = this.parts.environment;
    return keyAt(primitives, identity.partitions, position);
  }

  /**
   * An owner's response to a scan has a separate page of items for each requested partition, in ascending order. Given
   * the `position` in the sorted index that the read has reached, this completes the pages of all earlier partitions,
   * and returns the partition whose page is filled next.
   */
  #turnTo(position: Uint8Array): Part {
    const pages = this.#pages;
    const partition = this.#partitionAt(position);
    while (pages.length < this.served.length - 1 && (this.served[pages.length] as Part).partition < partition)
      pages.push(this.#packer.take(undefined));
    return this.served[pages.length] as Part;
  }

  #finish(rest: Span): PackedPage[] {
    const pages = this.#pages;
    const packer = this.#packer;
    if (isEmpty(rest)) while (pages.length < this.served.length) pages.push(packer.take(undefined));
    else if (rest.reverse) pages.push(packer.take(rest.to));
    else if (compareIn(rest, this.#spanOf(this.#turnTo(rest.from)).from, rest.from) < 0)
      pages.push(packer.take(rest.from));
    if (packer.capacity <= PACKER_BYTES_MAX) PageWriter.#spare = packer;
    return pages;
  }

  /**
   * Adds the records at the given positions of the sorted index to the response, in order, until the response is full
   * or has taken too long. `done` gets the boundary up to which the positions were processed.
   */
  #take({ positions: all, cut }: Stretch, done: (cut: Uint8Array) => void): void {
    const positions = all.filter((position) => this.#partitions.has(this.#partitionAt(position)));
    let at = 0;
    const stop = (): void => done(cutBehind(this.ask, positions[at - 1] as Uint8Array));
    this.#fromDisk.clear();
    repeat((again) => {
      for (; at < positions.length; at++) {
        const position = positions[at] as Uint8Array;
        if (this.#jumpedTo !== undefined && isBeforeCut(this.ask, position, this.#jumpedTo)) continue;
        if (this.#isFull) return stop();
        if (!this.#addKnown(position)) return at > 0 && this.#isLate ? stop() : this.#load(positions, at, again);
      }
      done(cut);
    });
  }

  /**
   * Reads records from disk in parallel, starting at `positions[first]`. It reads as many as the response will probably
   * need.
   */
  #load(positions: readonly Uint8Array[], first: number, done: () => void): void {
    const { replica, registers } = this.parts;
    const fitting = this.#largestBytes === 0 ? READS_AT_ONCE.first : Math.ceil(this.#bytes / this.#largestBytes);
    let left = Math.min(READS_AT_ONCE.max, fitting, this.#items + this.#deadInRow);
    let jumpedTo: Uint8Array | undefined;
    let open = 1;
    for (let at = first; at < positions.length && left > 0; at++) {
      const position = positions[at] as Uint8Array;
      if (jumpedTo !== undefined && isBeforeCut(this.ask, position, jumpedTo)) continue;
      if (this.#jumps && this.#deadInRow === 0) jumpedTo = behindKey(position);
      left--;
      if (this.#fromDisk.has(position)) continue;
      open++;
      const key = this.#keyAt(position);
      // For a register, the response must say whether this node's vote for the state is on disk. A read from disk
      // returns the record as it was when the read began, and by the time it completes, a vote that was then awaiting
      // its fsync may have become durable or been rolled back. So the state counts as durable only if no vote for the
      // key awaits its fsync, either before or after the read.
      const wasFlushed = registers.isFlushed(key);
      replica.read(key, (held) => {
        this.#fromDisk.set(position, { held, isFlushed: wasFlushed && registers.isFlushed(key) });
        if (--open === 0) done();
      });
    }
    if (--open === 0) done();
  }

  /**
   * Adds the record at this position of the sorted index to the response, if the store has it in memory or `#load` has
   * already read it. Returns false if it must be read from disk first.
   */
  #addKnown(position: Uint8Array): boolean {
    const { replica, registers } = this.parts;
    const key = this.#keyAt(position);
    const read = this.#fromDisk.size === 0 ? undefined : this.#fromDisk.get(position);
    if (read === undefined) {
      const record = replica.glance(key);
      if (record === undefined) return false;
      if (isAbsent(record) || unlistedIn(record)) this.#passStale(key);
      else this.#add(position, key, bodyIn(record), digestIn(record), votedIn(record) && registers.isFlushed(key));
      return true;
    }
    const { held, isFlushed } = read;
    this.#fromDisk.delete(position);
    if (held.kind === "unknown") this.#pack(position, "doubt", 0n, held.record?.body);
    else if (held.kind === "absent" || held.record.unlisted === true) this.#passStale(key);
    else this.#add(position, key, held.record.body, held.record.digest, held.record.voted === true && isFlushed);
    return true;
  }

  /**
   * Adds one record to this owner's response to a range query, scan or list, or skips it if it has no live value. It is
   * listed as a `value`, as a register's `tombstone`, or as a `doubt`, which tells the coordinator to read the key
   * individually. For a register, `isVote` says that this node has voted for the state, and that the vote is on disk.
   */
  #add(position: Uint8Array, key: KeyId, body: Uint8Array, digest: bigint, isVote: boolean): void {
    const { states, tombstones, expired } = this.parts;
    const outline = states.outline(body);
    const life = outline === ONE_VALUE ? "live" : this.#lifeOf(body);
    this.#bytesRead += body.length;
    this.#largestBytes = Math.max(this.#largestBytes, body.length);
    if (this.#areRegisters) {
      // The coordinator may rely on a register's state only if it is this node's durable vote from the partition's
      // current epoch, as in a read of that key (I343). Any other state is listed as a `doubt`, which makes the
      // coordinator read the key individually. So is a state with an intent or an expired value.
      const needsRound = outline !== ONE_VALUE && (hasIntent(body) || (outline.valued > 0 && life !== "live"));
      if (outline.valued === 0 && !needsRound) tombstones.hurry();
      if (needsRound || !this.#counts(key, body, isVote)) this.#pack(position, "doubt", 0n, body);
      else this.#pack(position, outline.valued === 0 ? "tombstone" : "value", digest, body);
    } else if (outline.valued === 0) this.#passStale(key);
    else if (life !== "dead") this.#pack(position, life === "live" ? "value" : "doubt", digest, body);
    else {
      this.#pass();
      expired.met(key, outline, body.length);
    }
  }

  /**
   * Whether a state still has a value that has not expired. The result is `unclear` if that depends on which member's
   * clock is right, or if the value seems expired but this node knows no other clock. The coordinator then reads the
   * item individually.
   */
  #lifeOf(body: Uint8Array): "live" | "dead" | "unclear" {
    const { environment, membership, states } = this.parts;
    const nowMs = environment.clock.wallMs();
    const doubt = membership.clockDoubt;
    if (states.liveCount(body, Math.max(nowMs, doubt?.latestMs ?? 0)) > 0) return "live";
    if (doubt === undefined) return "dead";
    return doubt.isAlone || states.liveCount(body, Math.min(nowMs, doubt.earliestMs)) > 0 ? "unclear" : "dead";
  }

  #counts({ partition }: KeyId, body: Uint8Array, isVote: boolean): boolean {
    const { phase, epoch } = this.parts.placements.of(partition);
    return isVote && phase === STABLE && ballotIn(body).epoch === epoch;
  }

  #pack(position: Uint8Array, holding: Holding, digest: bigint, body: Uint8Array | undefined): void {
    const { withStates } = this.#turnTo(position);
    this.#packer.add(position, holding, digest, withStates && holding === "value" ? body : undefined);
    this.#bytes -= position.length;
    if (holding === "tombstone") return this.#pass();
    if (this.ask.kind !== "names") this.#bytes -= body?.length ?? 0;
    this.#items--;
    this.#deadInRow = 0;
    if (this.#jumps) this.#jumpedTo = behindKey(position);
  }

  /**
   * Skips a key that the sorted index lists although its record is absent or should not be listed, and has the key's
   * index entries repaired.
   *
   * Either the record has changed since the index was read, or the entries are left over from a damaged record. A write
   * finds the entries to remove by computing them from the record that it replaces, which is impossible if that record
   * is damaged.
   */
  #passStale(key: KeyId): void {
    const { deleted, order } = this.parts;
    if (this.ask.kind !== "items" && !deleted.isUnswept(key.id)) order.mend(key, itemEntries(key));
    this.#pass();
  }

  #pass(): void {
    this.#dead++;
    this.#deadInRow++;
  }
}
