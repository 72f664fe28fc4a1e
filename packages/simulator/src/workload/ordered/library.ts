/** Writes documents, also as siblings, and searches them by their buckets' indexes. Their history is that of {@link Collections}. */
import {
  decodeRecord,
  decodeRegister,
  isConsistentKind,
  isRegisterBody,
  majority,
  recordChanges,
  valued,
} from "@kvorum/core";
import type { BucketChange, MergeRules, Node, PutCommand, Sibling } from "@kvorum/core";
import { mergesOf, placesOf, type Document, type Siblings } from "../../check/documents-at.js";
import { differences, plainFind, problemsOfResults, rowText } from "../../check/plain-find.js";
import type { FindTerms, ItemHistory } from "../../check/ranges.js";
import type { Excuse, Report } from "../../excuses.js";
import { indexedBuckets, INDEXES, type Fields, type IndexedBucket, type IndexName } from "../../world/indexed.js";
import type { SimulatedWorld } from "../../world/simulated-world.js";
import type { Collections, Item } from "./collections.js";
import { documentIn, listDocuments, type Listed, type Listing, type Wanted } from "./pages.js";

export interface Find extends Wanted {
  readonly bucket: IndexedBucket;
  readonly index: IndexName;
}

/** What a writer has read. */
interface Read {
  readonly value: Fields | undefined;
  readonly versions: readonly Sibling[];
  readonly rules: MergeRules;
  readonly context: Uint8Array;
}

interface ReadSiblings extends Siblings {
  readonly read: Read;
}

type Done = (mayGoOn: boolean) => void;

const NOT_READ: Read = { value: undefined, versions: [], rules: {}, context: new Uint8Array() };
const READ_MS = 1_000;
const CONFIGURE_MS = 3_000;
const SIBLINGS_MAX = 3;

export class Library {
  readonly world: SimulatedWorld;
  /** For each document, what its writes have made of it. */
  readonly #steps = new Map<ItemHistory, ReadSiblings[]>();
  /** The documents whose owners held different values when {@link noteUnequal} was called. */
  readonly #unequal = new Set<Item>();

  constructor(
    readonly collections: Collections,
    readonly report: Report,
  ) {
    this.world = collections.world;
  }

  configure(by: string, bucket: IndexedBucket, change: BucketChange, done: (isAcknowledged: boolean) => void): void {
    const { node, process } = this.world.member(by);
    let isOver = false;
    const end = ({ ok }: { readonly ok: boolean }): void => {
      if (!isOver) this.world.after(0, () => done(ok));
      isOver = true;
    };
    this.world.after(CONFIGURE_MS, () => end({ ok: false }));
    process?.run(() => node?.setBucketConfig(bucket, change, end));
  }

  /** Reads the document, and replaces all its siblings by an edit of their merge. Without an edit, it deletes them. */
  update(node: string, item: Item, edit: ((old?: Fields) => Fields) | undefined, done: Done, expires = false): void {
    const write = (read: Read): void => {
      if (edit === undefined) this.collections.write(node, item, "delete", done, { context: read.context });
      else this.#put(node, item, { read, base: read.value, edits: [] }, edit(read.value), done, expires);
    };
    if (item.writes.length === 0) return write(NOT_READ);
    if (isConsistent(item)) return write({ ...NOT_READ, value: this.#last(item)?.edits[0], context: item.context });
    const { id } = this.collections.keyOf(item);
    const get = { kind: "get", id, r: undefined, sloppy: false, local: false, hops: 0 } as const;
    this.world.request("finder", node, get, READ_MS, (reply) => {
      const member = this.world.node(node);
      if (reply?.kind !== "got" || member === undefined) return done(true);
      const { value, versions, rules } = documentIn(member, reply);
      // The only copy of its last write was lost.
      if (Math.max(...this.#stepsIn(versions)) !== item.writes.length) return done(false);
      write({ value: value as Fields, versions, rules, context: reply.context.slice() });
    });
  }

  /** Whether the last write has edited a single version, of which a further edit can be its sibling. */
  mayRace(item: Item): boolean {
    const last = this.#last(item);
    return last?.read.versions.length === 1 && last.edits.length < SIBLINGS_MAX;
  }

  /** Writes another edit of what the last write has read, as a client does that has missed that write. */
  race(node: string, item: Item, change: Partial<Omit<Fields, "tags">>, done: Done): void {
    const last = this.#last(item) as ReadSiblings;
    this.#put(node, item, last, { ...(last.base as Fields), ...change }, done, false);
  }

  /** Reads all pages, each through the next of these members. {@link Collections.judge} later demands the documents that are due. */
  find(nodes: readonly string[], asked: Find, done: (listing: Listing, terms: FindTerms) => void): void {
    const { world, collections } = this;
    const { bucket } = asked;
    const { paths } = INDEXES[asked.index];
    const startMs = world.nowMs;
    const items = [...this.#steps.keys()].filter((item) => item.bucket === bucket && !isConsistent(item));
    const held = new Map(items.map((item) => [item, this.#heldOf(item as Item)]));
    listDocuments(world, nodes, asked, (listing) => {
      const description = `the find ${JSON.stringify(asked)} through ${nodes.join(" ")}`;
      const rules = [...listing.rules, ...listing.rows.map((row) => row.rules)];
      const terms = this.#termsOf(asked, [...new Map(rules.map((each) => [each["/n"], each])).values()], held);
      const problems = [...problemsOfResults(listing.rows, paths, asked), ...this.#misplaced(asked, listing.rows)];
      for (const problem of problems)
        this.report("finds-are-exact", `${description}, at ${world.nowMs.toFixed(1)} ms, ${problem}`);
      const shown = listing.rows.map((row) => ({
        item: this.#itemOf(bucket, row),
        step: Math.max(...this.#stepsIn(row.versions)),
      }));
      if (listing.failure === undefined)
        collections.readings.push({
          by: "find",
          description,
          bucket,
          isConsistent: isConsistent(asked),
          startMs,
          endMs: world.nowMs,
          shown,
          keys: [],
          asksFor: terms.asksFor,
          compare: undefined,
          find: terms,
        });
      done(listing, terms);
    });
  }

  /** For a bucket at rest. The history judges documents with a TTL, which may expire between the two lists. */
  compare(asked: Find, entries: readonly Listed[], found: readonly Listed[], terms: FindTerms): void {
    for (const row of differences(plainFind(entries, INDEXES[asked.index].paths, asked), found)) {
      const item = this.#itemOf(asked.bucket, row);
      const last = item.writes.at(-1);
      if (last?.ttlSeconds !== undefined) continue;
      const isFound = found.some(({ key, sort }) => key === row.key && sort === row.sort);
      const excuse: Excuse =
        (!isFound && terms.isApart(item, item.writes.length) && "siblings-apart") ||
        (last?.endMs === Infinity && this.#unequal.has(item) && "failed-write-moves");
      const what = `${found.includes(row) ? "has" : "lacks"} ${rowText(row)}, unlike the bucket's entries`;
      this.report("finds-equal-the-entries", `at rest, the find ${JSON.stringify(asked)} ${what}`, excuse);
    }
  }

  /** Call it before the entries are read that finds are compared with. */
  noteUnequal(): void {
    this.#unequal.clear();
    for (const item of this.#steps.keys() as Iterable<Item>)
      if (new Set(this.#heldOf(item).map(String)).size > 1) this.#unequal.add(item);
  }

  #put(node: string, item: Item, before: ReadSiblings, fields: Fields, done: Done, expires: boolean): void {
    const { primitives } = this.world;
    const { read } = before;
    const document: Document = { ...fields, step: item.writes.length + 1 };
    const steps = this.#steps.getOrInsert(item, []);
    steps[item.writes.length] = { ...before, edits: [...before.edits, document] };
    // JSON.stringify writes −0 as 0.
    const text = JSON.stringify(document).replace('"n":0,', Object.is(fields.n, -0) ? '"n":-0,' : "$&");
    const bytes = new Uint8Array(3 * text.length);
    const value = bytes.slice(0, primitives.text.encodeInto(text, bytes, 0));
    const written = { value, contentType: "application/json" };
    // Like the client's record for a plain put, this one keeps the ancestor of a possible conflict.
    const options = { ...primitives, changes: "values" } as const;
    const changes = isConsistent(item) ? undefined : recordChanges(read.versions, written, read.rules, options);
    const own: Partial<PutCommand> = { ...written, changes, context: read.context };
    this.collections.write(node, item, expires ? "expire" : "put", done, own);
  }

  #termsOf(
    asked: Find,
    rules: readonly MergeRules[],
    held: ReadonlyMap<ItemHistory, readonly number[][]>,
  ): FindTerms & { readonly asksFor: FindTerms["isSure"] } {
    const { paths } = INDEXES[asked.index];
    const stepOf = (item: ItemHistory, step: number): Siblings | undefined =>
      item.writes[step - 1]?.isDelete === false ? this.#steps.get(item)?.[step - 1] : undefined;
    /** For each set of rules. */
    const places = (item: ItemHistory, step: number): (string | undefined)[][] => {
      const siblings = stepOf(item, step);
      return siblings === undefined ? [] : rules.map((each) => placesOf(item, mergesOf(siblings, each), paths, asked));
    };
    return {
      asksFor: (item, step) =>
        places(item, step)
          .flat()
          .some((place) => place !== undefined),
      isSure: (item, step) => !places(item, step).flat().includes(undefined),
      moves: (item, steps) => new Set(steps.flatMap((step) => places(item, step)).map(String)).size > 1,
      isApart: (item, step) => {
        const { edits = [] } = stepOf(item, step) ?? {};
        const ofSiblings = placesOf(item, edits, paths, asked);
        const owners = held.get(item) ?? [];
        const lacking = owners.filter((steps) => edits.some((edit) => !steps.includes(edit.step)));
        const isNew = (place: string | undefined): boolean => !ofSiblings.includes(place);
        return (
          places(item, step).flat().some(isNew) &&
          lacking.length >= majority(Math.min(owners.length, this.world.shape.replicas))
        );
      },
    };
  }

  /** The results whose merge is not what their writes give. */
  #misplaced(asked: Find, rows: readonly Listed[]): string[] {
    const { paths } = INDEXES[asked.index];
    return rows.flatMap((row) => {
      const item = this.#itemOf(asked.bucket, row);
      const steps = this.#stepsIn(row.versions);
      const siblings = this.#steps.get(item)?.[Math.max(...steps) - 1];
      if (siblings?.edits.length !== steps.length) return [];
      const [place, ...expected] = placesOf(item, [row.value, ...mergesOf(siblings, row.rules)], paths, asked);
      return expected.includes(place)
        ? []
        : `has ${rowText(row)} for the writes ${JSON.stringify([siblings.base, siblings.edits, row.rules])}`;
    });
  }

  /** For each owner, the steps whose values it has flushed. */
  #heldOf(item: Item): number[][] {
    const { world } = this;
    const { partition, hash, id } = this.collections.keyOf(item);
    const nodes = world.standing.flatMap((name) => world.node(name) ?? []);
    const [any] = nodes;
    return [...new Set(nodes.flatMap((node) => node.placement(partition).all))].map((owner) => {
      const bytes = world.member(owner).disk.proven.get({ partition, hash, key: id });
      const body = bytes && decodeRecord(world.primitives, hash, bytes)?.body;
      if (body === undefined || any === undefined) return [];
      return this.#stepsIn(isRegisterBody(body) ? valueOfRegister(any, body) : valued(any.states.decode(body)));
    });
  }

  #stepsIn(versions: readonly { readonly value: Uint8Array; readonly deleted?: boolean }[]): number[] {
    const { text } = this.world.primitives;
    return versions
      .filter(({ deleted }) => deleted !== true)
      .map(({ value }) => (JSON.parse(text.decode(value, 0, value.length)) as Document).step);
  }

  #last(item: Item): ReadSiblings | undefined {
    return this.#steps.get(item)?.[item.writes.length - 1];
  }

  #itemOf(bucket: IndexedBucket, { key, sort = "" }: Listed): Item {
    return this.collections.item(bucket, key, sort);
  }
}

function valueOfRegister({ states }: Node, body: Uint8Array): { readonly value: Uint8Array }[] {
  const { value } = decodeRegister(states.primitives.text, body).content;
  return value === undefined ? [] : [{ value: value.bytes }];
}

function isConsistent({ bucket }: { readonly bucket: string }): boolean {
  return isConsistentKind(indexedBuckets[bucket as IndexedBucket]);
}
