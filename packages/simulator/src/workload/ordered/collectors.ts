/** Clients that write items and read ranges, scans, lists and indexes of the ordered buckets while the faults strike. */
import type { Rng } from "@kvorum/core";
import type { Report } from "../../excuses.js";
import type { RunConfig } from "../../run/config.js";
import { colourAt, COLOURS, type OrderedBucket } from "../../world/ordered.js";
import type { Company } from "../company.js";
import type { Asked, Collections, Item } from "./collections.js";
import type { Finders } from "./finders.js";

const BUCKETS: readonly OrderedBucket[] = ["orders", "ledger"];
const KEYS = ["a", "b", "c"];
const CLIENTS = 3;
const STEPS = { usual: 30, ordering: 50 };
const PREFIXES = ["", "a", "b", "c1"];
const QUEUE = "queue";
/** After the healing, members need some seconds to notice broken connections. */
const LAST_READ = { tries: 20, pauseMs: 500 };

export class Collectors {
  /** The items that may be written again, and that no client is writing. */
  readonly #open: Item[] = [];
  /** The items of the queue that may be deleted, the oldest first. */
  readonly #queued: Item[] = [];
  #active = 0;

  constructor(
    readonly all: Company,
    readonly collections: Collections,
    readonly finders: Finders,
  ) {}

  get finished(): boolean {
    return this.#active === 0 && this.finders.finished;
  }

  start({ activeMs, readBackShare = 0, ordering }: RunConfig): void {
    const { world } = this.all;
    const steps = ordering === true ? STEPS.ordering : STEPS.usual;
    const repeat = (client: string, act: (rng: Rng, step: number, done: () => void) => void): void => {
      const next = (left: number): void => {
        if (left === 0) return void this.#active--;
        const rng = world.rng(`collector/${client}/${left}`);
        world.after(rng.float() * 2 * (activeMs / steps), () => act(rng, left, () => next(left - 1)));
      };
      this.#active++;
      next(steps);
    };
    for (let client = 1; client <= CLIENTS; client++) {
      repeat(String(client), (rng, left, done) => {
        if (!rng.chance(0.7)) return this.#read(rng, this.#withIndex(rng, drawAsked(rng)), done);
        this.#write(rng, `${rng.below(10)}.${client}.${left}`, (item) => {
          // A run about the order has more writes, and need not pay for more reads.
          if (item === undefined || !rng.chance((readBackShare * STEPS.usual) / steps)) return done();
          this.#read(rng, this.#withIndex(rng, drawReadBack(rng, item)), done);
        });
      });
    }
    this.finders.start(activeMs, ordering === true);
    const bucket = world.rng("collector/queue").pick(BUCKETS);
    repeat(QUEUE, (rng, left, done) =>
      rng.chance(0.5) ? this.#enqueue(rng, bucket, String(999 - left), done) : this.#dequeue(rng, bucket, done),
    );
  }

  /** Call it when all faults are healed. Lets time pass. */
  judge(report: Report): void {
    const { world, lens } = this.all;
    const mayFail = (): boolean =>
      world.standing.some((name) => (world.node(name)?.healing ?? 0) > 0) && lens.ownersOf(0).length === 1;
    const onFailure = (what: string, failure: string): void => {
      const excuse = this.collections.ends.excuseOfRefusal(failure) || (mayFail() && "sole-copy-damaged");
      report("ranges-recover", `after healing, ${what}: ${failure}`, excuse);
    };
    const rng = world.rng("collector/last");
    for (const asked of BUCKETS.flatMap((bucket) => [
      { bucket },
      { bucket, isList: true },
      ...COLOURS.map((colour) => ({ bucket, colour })),
    ])) {
      let isOver = false;
      const attempt = (left: number): void =>
        this.#read(rng, { ...asked, limit: 100 }, (failure) => {
          const ifLeapt = this.collections.ends.excuseOfRefusal(failure);
          if (failure !== undefined && !ifLeapt && left > 0)
            return void world.after(LAST_READ.pauseMs, () => attempt(left - 1));
          if (failure !== undefined) onFailure(JSON.stringify(asked), failure);
          isOver = true;
        });
      attempt(LAST_READ.tries);
      world.until(() => isOver, Infinity);
    }
    this.finders.compareAtRest(onFailure);
    this.collections.judge(report);
  }

  #write(rng: Rng, newSort: string, done: (item: Item | undefined) => void): void {
    const node = this.#drawNode(rng);
    if (node === undefined) return done(undefined);
    const [known] = rng.chance(0.6) ? this.#open.splice(rng.below(this.#open.length + 1), 1) : [];
    // A key with a single item leaves the lists with it.
    const suffix = rng.fork("alone").chance(0.25) ? newSort : "";
    const item = known ?? this.collections.item(rng.pick(BUCKETS), rng.pick(KEYS) + suffix, newSort);
    const put = rng.fork("ttl").chance(0.15) ? "expire" : "put";
    this.collections.write(node, item, item.writes.length > 0 && rng.chance(0.4) ? "delete" : put, (mayGoOn) => {
      if (mayGoOn) this.#open.push(item);
      done(item);
    });
  }

  #enqueue(rng: Rng, bucket: OrderedBucket, sort: string, done: () => void): void {
    const node = this.#drawNode(rng);
    const item = this.collections.item(bucket, QUEUE, sort);
    if (node === undefined) return done();
    this.collections.write(node, item, rng.chance(0.1) ? "expire" : "put", (mayGoOn) => {
      if (mayGoOn && item.writes.length > 0) this.#queued.push(item);
      done();
    });
  }

  /** Deletes the oldest item, and reads the head behind all that are dead. */
  #dequeue(rng: Rng, bucket: OrderedBucket, done: () => void): void {
    const node = this.#drawNode(rng);
    const item = node === undefined ? undefined : this.#queued.shift();
    if (node === undefined || item === undefined) return done();
    this.collections.write(node, item, "delete", (isRefused) => {
      if (isRefused) this.#queued.unshift(item);
      this.#read(rng, { bucket, key: QUEUE, limit: rng.pick([1, 3]), isHead: true }, done);
    });
  }

  /** A query takes the newest index of which some member has heard. Others may be building it, or have dropped it. */
  #withIndex(rng: Rng, asked: Asked): Asked {
    const index = rng.fork("index").pick(this.collections.world.roster.all).indexes.all.at(-1)?.id;
    return asked.colour === undefined || index === undefined ? asked : { ...asked, index };
  }

  #read(rng: Rng, asked: Asked, done: (failure: string | undefined) => void): void {
    const nodes = [this.#drawNode(rng), this.#drawNode(rng)].filter((node) => node !== undefined);
    if (nodes.length === 0) return done("no member is up");
    this.collections.read(nodes, asked, (failure) => {
      if (failure === undefined)
        this.all.taken.mark(asked.colour === undefined ? "a range was read" : "an index was read");
      done(failure);
    });
  }

  #drawNode(rng: Rng): string | undefined {
    return this.all.nodeAt(rng.below(this.all.world.names.length));
  }
}

/** Right after a write, an owner may still lack it. A read at a random time seldom meets owners that differ. */
function drawReadBack(rng: Rng, { bucket, key, writes }: Item): Asked {
  const page = { bucket: bucket as OrderedBucket, limit: rng.pick([2, 100]), reverse: rng.chance(0.5) };
  // The colour that the item has just left, or taken.
  return rng.chance(0.3) ? { ...page, colour: colourAt(writes.length + rng.below(2)) } : { ...page, key };
}

function drawAsked(rng: Rng): Asked {
  const page = { bucket: rng.pick(BUCKETS), limit: rng.pick([1, 2, 3, 100]) };
  if (rng.chance(0.3))
    return { ...page, limit: rng.pick([4, 100]), prefix: rng.pick(PREFIXES), isList: rng.chance(0.5) };
  if (rng.chance(0.3)) return { ...page, colour: rng.pick(COLOURS), reverse: rng.chance(0.5) };
  return { ...page, key: rng.pick(KEYS), start: rng.pick(["", "", "3"]), reverse: rng.chance(0.5) };
}
