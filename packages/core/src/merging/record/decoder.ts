/**
 * Decodes the tree of a change record from its bytes. A write encodes its record before it has a dot and a timestamp,
 * so the entries for its own changes have placeholders for both. The decoder replaces those by the dot and the
 * timestamp of the version that stores the record.
 */
import { MalformedError, type Reader } from "../../base/bytes.js";
import { sharedLimits } from "../../base/limits.js";
import { ChainActor, compareActors, type Actor, type Dot } from "../../versions/actor.js";
import { decimalIn, type Decimal } from "../values/decimal.js";
import type { Shape } from "../values/shapes.js";
import type { MergeVersion } from "../types.js";
import { assignedTally, tallyOfStored } from "./assignments.js";
import {
  CHILDREN,
  EARLIER,
  ENTRY,
  EXACT,
  KINDS,
  OTHER_REMOVALS,
  PLACEHOLDERS,
  REMOVALS,
  REMOVED,
  TALLY,
} from "./layout.js";
import { NO_MARKS, type Marks } from "./marks.js";
import { withStandIns } from "./old-starts.js";
import { NO_RECEIPTS, nameIn } from "./receipts.js";
import { ABSENT, NO_EARLIER } from "./record.js";
import type { ChangeNode, Copy, Earlier, PathEntry, Kept, KeptValue, Tally, Total } from "./record.js";
import { DIGEST_BYTES } from "./sealing.js";
import { withOwnCounted } from "./tally.js";
import { kindOfPut } from "../../versions/creation-stamp.js";

const PAST_MARKS_MAX = 256;

export class Decoder {
  readonly actors: Actor[] = [];
  /** For each of `actors`, its counter in the version's vector clock. It is filled in on first use. */
  readonly #seen: number[] = [];
  #isCovered = true;
  readonly #instances: number[] = [];
  readonly own: Marks;
  readonly newest: number;
  #past: Marks | undefined;
  /**
   * Counts the lists of marks that could not be decoded exactly, because the version's vector clock was pruned and no
   * longer covers one of their dots. Each was replaced by later dots, as an upper bound.
   */
  forgotten = 0;

  constructor(
    protected readonly reader: Reader,
    private readonly version: MergeVersion,
    /**
     * The receipts of the record's increments that have not been decoded yet. The receipts of all counters are stored
     * in one list, in the same order as the counters' running totals. So decoding a total removes its receipts from the
     * front of these bytes.
     */
    private receipts: Uint8Array,
    newest = reader.uvarint(),
  ) {
    this.own = [version.dot];
    this.newest = newest;
  }

  node(depth: number): ChangeNode {
    const { reader } = this;
    check(depth <= sharedLimits.jsonDepthMax + 1);
    const flags = reader.u8();
    const entry = flags & ENTRY ? this.entry(flags) : undefined;
    if (!(flags & CHILDREN)) return { entry, shape: undefined, children: undefined };
    const shape = this.shape();
    const children = new Map<string, ChangeNode>();
    for (let left = reader.count(2); left > 0; left--) children.set(reader.string(), this.node(depth + 1));
    return { entry, shape, children };
  }

  shape(): Shape {
    const shape = this.reader.string();
    check(shape === "{}" || shape === "[]" || shape.startsWith("="));
    return shape as Shape;
  }

  entry(flags: number): PathEntry {
    const forgotten = this.forgotten;
    const marks = this.marks();
    const isExact = (flags & EXACT) !== 0 && forgotten === this.forgotten;
    const removals = flags & OTHER_REMOVALS ? this.marks() : flags & REMOVALS ? marks : NO_MARKS;
    const stamp = this.stamp();
    const tally = flags & TALLY ? this.#tally() : undefined;
    const read = flags & EARLIER ? this.#allEarlier() : NO_EARLIER;
    const earlier = forgotten === this.forgotten ? read : NO_EARLIER;
    const entry = {
      marks,
      removals,
      isExact,
      isAbsent: (flags & REMOVED) !== 0,
      stamp,
      earlier,
      tally,
      provenance: undefined,
    };
    return (flags & (REMOVALS | OTHER_REMOVALS)) === OTHER_REMOVALS ? Object.assign(entry, { isShallow: true }) : entry;
  }

  #list<T>(read: () => T): T[] {
    const items: T[] = [];
    for (let left = this.reader.count(); left > 0; left--) items.push(read());
    return items;
  }

  marks(): Marks {
    const count = this.reader.uvarint() - PLACEHOLDERS;
    if (count < 0) return count === -PLACEHOLDERS ? this.own : (this.#past ??= this.#ownPast());
    if (count === 0) return NO_MARKS;
    this.#isCovered = true;
    const marks = [this.#dot(undefined)];
    while (marks.length < count) marks.push(this.#dot(marks.at(-1)));
    if (this.#isCovered) return marks;
    // The version's vector clock was pruned, and has lost one of the dots in these marks. No later version's clock
    // would cover that dot, so the path would always look changed. Use an upper bound instead. If the clock has a write
    // from a much later start of the same node, that serves, because whoever has seen it is taken to have seen the lost
    // write too (old-starts.ts). Otherwise use the version's own dot.
    this.forgotten++;
    return (marks.length <= PAST_MARKS_MAX && withStandIns(this.version.clock, marks)) || this.own;
  }

  #ownPast(): Marks {
    const marks: Dot[] = [];
    for (const [actor, n] of this.version.clock.before(this.version.dot).entries()) {
      if (marks.push({ actor, n }) > PAST_MARKS_MAX) return this.own;
    }
    return marks;
  }

  #dot(previous: Dot | undefined): Dot {
    const number = this.actorNumber();
    const actor = this.actors[number - 1] as Actor;
    check(previous === undefined || compareActors(previous.actor, actor) < 0);
    const n = this.reader.uvarint();
    this.#isCovered &&= this.covers(number, n);
    return { actor, n };
  }

  protected actorNumber(): number {
    const { reader } = this;
    const known = reader.uvarint();
    check(known <= this.actors.length);
    if (known > 0) return known;
    const instance = this.#instances[(reader.uvarint() || this.#instances.push(reader.u48())) - 1];
    check(instance !== undefined);
    return this.introduce(new ChainActor(instance, reader.uvarint(), reader.uvarint(), reader.uvarint()));
  }

  protected introduce(actor: Actor): number {
    return this.actors.push(actor);
  }

  /** Whether the version's clock covers event `n` of the actor with this number. */
  protected covers(number: number, n: number): boolean {
    return n <= (this.#seen[number - 1] ??= this.version.clock.get(this.actors[number - 1] as Actor));
  }

  protected stamp(): number {
    const age = this.reader.uvarint();
    return age === 0 ? this.version.stamp : Math.max(0, this.newest + 1 - age);
  }

  #tally(): Tally {
    const { reader } = this;
    const forgotten = this.forgotten;
    const base = this.marks();
    let last: Dot | undefined;
    const totals = this.#list((): Total => {
      const dot = (last = this.#dot(last));
      return {
        dot,
        from: reader.uvarint(),
        sum: decimalOf(reader.string()),
        stamp: this.stamp(),
        receipts: this.#receipts(),
      };
    });
    const own = reader.string();
    const receipt = nameIn(this.#receipts());
    const tally = tallyOfStored(base, totals, this.version.clock);
    if (own !== "") return withOwnCounted(tally, decimalOf(own), receipt, this.version);
    const isAssigned = base === this.own && forgotten === this.forgotten && totals.length === 0;
    return isAssigned ? assignedTally(base, this.version.stamp, kindOfPut(this.newest)) : tally;
  }

  #receipts(): Uint8Array {
    const size = this.reader.uvarint();
    if (size === 0) return NO_RECEIPTS;
    check(size <= this.receipts.length);
    const taken = this.receipts.subarray(0, size);
    this.receipts = this.receipts.subarray(size);
    return taken;
  }

  #allEarlier(): readonly Earlier[] {
    const count = this.reader.count(1, 2);
    return count === 0 ? NO_EARLIER : count === 1 ? [this.#earlier()] : [this.#earlier(), this.#earlier()];
  }

  #earlier(): Earlier {
    const since = this.marks();
    const at = this.reader.uvarint();
    return { since, kept: this.#kept(), at: at === 0 ? undefined : at - 1 };
  }

  #kept(): Kept {
    const kind = KINDS[this.reader.u8()];
    if (kind === "absent") return ABSENT;
    if (kind === "open") return { kind };
    return kind === "lines" ? { kind, lines: this.#list(() => this.#line()) } : this.#value(kind);
  }

  #line(): KeptValue | Copy {
    const kind = KINDS[this.reader.u8()];
    return kind === "copy" ? { kind, from: this.reader.uvarint(), count: this.reader.uvarint() } : this.#value(kind);
  }

  #value(kind: string | undefined): KeptValue {
    if (kind === "plain") return { kind, json: this.reader.string() };
    check(kind === "sealed");
    const digest = this.reader.raw(DIGEST_BYTES);
    const share = this.reader.blob();
    check(share.length % 4 === 0);
    return { kind, digest, share: share.length === 0 ? undefined : share };
  }
}

function decimalOf(text: string): Decimal {
  const number = decimalIn(text);
  check(number !== undefined);
  return number;
}

export function check(isRight: boolean): asserts isRight {
  if (!isRight) throw new MalformedError("a change record that no writer makes");
}
