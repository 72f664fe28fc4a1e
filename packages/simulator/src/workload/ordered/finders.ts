/** Clients that edit and search documents while the faults strike, and an operator who adds the indexes and changes the merge rules. */
import { isOrderedKind, type BucketChange, type Rng } from "@kvorum/core";
import type { FindTerms } from "../../check/ranges.js";
import { answerOf, begin, sleep, type Routine } from "../routines.js";
import { drawFields, drawSearch, indexedBuckets, indexNamesOf, indexSettingsOf } from "../../world/indexed.js";
import { KEYS, kindSettingsOf, RULES, type Fields, type IndexedBucket, type IndexName } from "../../world/indexed.js";
import type { Company } from "../company.js";
import { createBucket } from "../create-bucket.js";
import type { Item } from "./collections.js";
import type { Find, Library } from "./library.js";
import { listDocuments, type Listing } from "./pages.js";

const CLIENTS = 3;
const STEPS = { usual: 32, ordering: 40 };
const WRITES_AT_BUILD = 3;
const CONFIGURE_TRIES = 3;
/** After the healing, members need some seconds to notice broken connections, and to build an index. */
const AT_REST = { tries: 20, pauseMs: 500 };
const NO_MEMBER: Listing = { rows: [], rules: [], failure: "no member is up" };

export class Finders {
  readonly #available: IndexedBucket;
  readonly #consistent: IndexedBucket;
  /** The buckets that get their indexes while they are written. */
  readonly #late: readonly IndexedBucket[];
  /** The documents that may be written again, and that no client is writing. */
  readonly #open = new Map<IndexedBucket, Item[]>();
  readonly #routines: (() => boolean)[] = [];

  constructor(
    readonly all: Company,
    readonly library: Library,
  ) {
    const rng = all.world.rng("finders");
    this.#available = rng.pick(["todos", "issues"]);
    this.#consistent = rng.pick(["bookings", "seats"]);
    this.#late = this.#buckets.filter(() => rng.chance(0.5));
  }

  get #buckets(): IndexedBucket[] {
    return [this.#available, this.#consistent];
  }

  get finished(): boolean {
    return this.#routines.every((isOver) => isOver());
  }

  /** Lets time pass until all members know the buckets. Returns false if they do not. */
  createBuckets(): boolean {
    const merge = this.all.world.rng("finders/rules").pick(RULES);
    return this.#buckets.every((bucket) =>
      createBucket(this.all.world, bucket, {
        ...kindSettingsOf(bucket),
        ...(bucket === this.#available && { merge }),
        ...(!this.#late.includes(bucket) && indexSettingsOf(bucket)),
      }),
    );
  }

  start(activeMs: number, isOrdering: boolean): void {
    const { world } = this.library;
    const add = (routine: Routine): void => void this.#routines.push(begin(world.timeline, routine));
    for (let client = 1; client <= CLIENTS; client++)
      add(this.#work(client, isOrdering ? STEPS.ordering : STEPS.usual, activeMs));
    const rng = world.rng("finders/operator");
    const change = (name: string, afterMs: number, bucket: IndexedBucket, settings: BucketChange): void => {
      add(this.#configure(rng.fork(name), afterMs, bucket, settings));
      add(this.#writeDuringBuild(rng.fork(`${name}/writes`), afterMs, bucket, name));
    };
    for (const bucket of this.#late) change(bucket, (rng.float() * activeMs) / 2, bucket, indexSettingsOf(bucket));
    for (let left = rng.below(4); left > 0; left--)
      change(`rules${left}`, rng.float() * activeMs, this.#available, { merge: rng.pick(RULES) });
  }

  /** Call it when all faults are healed. Lets time pass. */
  compareAtRest(onFailure: (what: string, failure: string) => void): void {
    const { world } = this.library;
    for (const bucket of this.#buckets)
      world.until(begin(world.timeline, this.#compareUntilDone(bucket, onFailure)), Infinity);
  }

  *#work(client: number, steps: number, activeMs: number): Routine {
    for (let step = 0; step < steps; step++) {
      const rng = this.all.world.rng(`finder/${client}/${step}`);
      yield* sleep(rng.float() * 2 * (activeMs / steps));
      const bucket = rng.chance(0.7) ? this.#available : this.#consistent;
      const isWriting = rng.chance(0.75);
      if (isWriting) yield* this.#write(rng, `${client}.${step}`, bucket);
      // Some finds come right after a write, when an owner may still lack it.
      if (isWriting && rng.chance(0.6)) continue;
      const { rows } = yield* this.#find(rng, drawFind(rng, bucket, rng.pick(indexNamesOf(bucket))));
      if (rows.some(({ versions }) => versions.length > 1)) this.all.taken.mark("a find showed a merge");
    }
  }

  /** The build of so small a bucket is over within a few flushes, so writes at random times would seldom meet it. */
  *#writeDuringBuild(rng: Rng, afterMs: number, bucket: IndexedBucket, name: string): Routine {
    yield* sleep(afterMs);
    for (let at = 0; at < WRITES_AT_BUILD; at++) yield* this.#write(rng, `${name}.${at}`, bucket);
  }

  *#write(rng: Rng, name: string, bucket: IndexedBucket): Routine {
    const { library } = this;
    const [node] = this.#drawNodes(rng);
    if (node === undefined) return;
    const open = this.#open.getOrInsert(bucket, []);
    const [known] = rng.chance(0.75) ? open.splice(rng.below(open.length + 1), 1) : [];
    const item = known ?? this.#newItem(bucket, rng.pick(KEYS), name);
    const drawn = drawFields(rng);
    const edit = (old: Fields | undefined): Fields =>
      old === undefined ? drawn : { ...old, ...rng.pick([{ n: drawn.n }, { s: drawn.s }, {}, drawn]) };
    const race = (by: string): Routine<boolean> => {
      const { n, s, done } = drawFields(rng);
      return answerOf((end) =>
        library.race(by, item, rng.pick([{ n }, { n }, { n, s }, { s }, { done: done === true }]), end),
      );
    };
    const isDelete = item.writes.length > 0 && rng.chance(0.12);
    const writes = item.writes.length;
    let mayGoOn = yield* answerOf<boolean>((done) =>
      library.update(node, item, isDelete ? undefined : edit, done, rng.chance(0.08)),
    );
    const hasWritten = item.writes.length > writes;
    const isBuilding = library.world.node(node)?.order.unfinished.some(({ counted }) => counted.startsWith(bucket));
    if (hasWritten && isBuilding === true) this.all.taken.mark("a document was written during a build");
    while (mayGoOn && hasWritten && library.mayRace(item) && rng.chance(0.55))
      mayGoOn = yield* race(this.#drawNodes(rng)[0] ?? node);
    if (mayGoOn) open.push(item);
  }

  #newItem(bucket: IndexedBucket, key: string, name: string): Item {
    const { collections } = this.library;
    return isOrderedKind(indexedBuckets[bucket])
      ? collections.item(bucket, key, name)
      : collections.item(bucket, key + name, "");
  }

  *#find(rng: Rng, asked: Find): Routine<Listing & { readonly terms?: FindTerms }> {
    const nodes = this.#drawNodes(rng);
    if (nodes.length === 0) return NO_MEMBER;
    return yield* answerOf((done) => this.library.find(nodes, asked, (listing, terms) => done({ ...listing, terms })));
  }

  *#configure(rng: Rng, afterMs: number, bucket: IndexedBucket, change: BucketChange): Routine {
    yield* sleep(afterMs);
    for (let left = CONFIGURE_TRIES; left > 0; left--) {
      const [node] = this.#drawNodes(rng);
      if (node && (yield* answerOf<boolean>((done) => this.library.configure(node, bucket, change, done)))) return;
      yield* sleep(AT_REST.pauseMs);
    }
  }

  *#compareUntilDone(bucket: IndexedBucket, onFailure: (what: string, failure: string) => void): Routine {
    const rng = this.all.world.rng(`finders/last/${bucket}`);
    for (let left = AT_REST.tries; ; left--) {
      const failure = yield* this.#compare(rng, bucket);
      if (failure === undefined) return;
      if (left === 0 || this.library.collections.ends.excuseOfRefusal(failure))
        return onFailure(`the finds of ${bucket}`, failure);
      yield* sleep(AT_REST.pauseMs);
    }
  }

  /** Gives the reason if the bucket is not at rest yet, or a read fails. */
  *#compare(rng: Rng, bucket: IndexedBucket): Routine<string | undefined> {
    const { library } = this;
    const { world } = library;
    const configs = world.standing.flatMap((name) => world.node(name)?.bucketConfig(bucket) ?? []);
    // The faults may have kept the operator from adding the indexes.
    if (configs.every(({ indexes }) => indexes === undefined))
      yield* this.#configure(rng, 0, bucket, indexSettingsOf(bucket));
    if (new Set(configs.map((config) => JSON.stringify(config))).size > 1) return "the members' settings differ";
    library.noteUnequal();
    const nodes = this.#drawNodes(rng);
    if (nodes.length === 0) return NO_MEMBER.failure;
    const entries = yield* answerOf<Listing>((done) => listDocuments(world, nodes, { bucket, limit: 100 }, done));
    if (entries.failure !== undefined) return entries.failure;
    const searches = indexNamesOf(bucket).map((index) => drawFind(rng, bucket, index));
    for (const asked of [{ bucket, index: "byN", limit: 100 } as const, ...searches]) {
      const { rows, failure, terms } = yield* this.#find(rng, asked);
      if (failure !== undefined || terms === undefined) return failure;
      library.compare(asked, entries.rows, rows, terms);
      this.all.taken.mark("a find was compared with the entries");
    }
    return undefined;
  }

  #drawNodes(rng: Rng): string[] {
    const draw = (): string | undefined => this.all.nodeAt(rng.below(this.all.world.names.length));
    return [draw(), draw()].filter((node) => node !== undefined);
  }
}

function drawFind(rng: Rng, bucket: IndexedBucket, index: IndexName): Find {
  return { bucket, index, ...drawSearch(rng, index), limit: rng.pick([1, 2, 3, 100]) };
}
