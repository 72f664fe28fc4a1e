/** Clients that write items and read ranges, scans and indexes of the ordered buckets while the faults strike. */
import type { Rng } from "@kvorum/core";
import type { RunConfig } from "../../run/config.js";
import { colourAt, COLOURS, type OrderedBucket } from "../../world/ordered.js";
import type { Company } from "../company.js";
import type { Asked, Collections, Item } from "./collections.js";

const BUCKETS: readonly OrderedBucket[] = ["orders", "ledger"];
const KEYS = ["a", "b", "c"];
const CLIENTS = 3;
const STEPS = 30;
/** After the healing, members need some seconds to notice broken connections. */
const LAST_READ = { tries: 20, pauseMs: 500 };

export class Collectors {
  /** The items that may be written again, and that no client is writing. */
  readonly #open: Item[] = [];
  #active = 0;

  constructor(
    readonly all: Company,
    readonly collections: Collections,
  ) {}

  get finished(): boolean {
    return this.#active === 0;
  }

  start({ activeMs, readBackShare = 0 }: Pick<RunConfig, "activeMs" | "readBackShare">): void {
    const { world } = this.all;
    for (let client = 1; client <= CLIENTS; client++) {
      const next = (left: number): void => {
        if (left === 0) return void this.#active--;
        const rng = world.rng(`collector/${client}/${left}`);
        const act = (): void => {
          const done = (): void => next(left - 1);
          if (!rng.chance(0.7)) return this.#read(rng, drawAsked(rng), done);
          this.#write(rng, `${rng.below(10)}.${client}.${left}`, (item) => {
            if (item !== undefined && rng.chance(readBackShare)) this.#read(rng, drawReadBack(rng, item), done);
            else done();
          });
        };
        world.after(rng.float() * 2 * (activeMs / STEPS), act);
      };
      this.#active++;
      next(STEPS);
    }
  }

  /** Call it when all faults are healed. Lets time pass. */
  judge(report: (invariant: string, what: string) => void): void {
    const { world, lens } = this.all;
    // Known gap: a damaged record without another owner stays unreadable.
    const mayFail = (): boolean =>
      world.standing.some((name) => (world.node(name)?.healing ?? 0) > 0) && lens.ownersOf(0).length === 1;
    const rng = world.rng("collector/last");
    for (const asked of BUCKETS.flatMap((bucket) => [{ bucket }, ...COLOURS.map((colour) => ({ bucket, colour }))])) {
      let isOver = false;
      const attempt = (left: number): void =>
        this.#read(rng, { ...asked, limit: 100 }, (failure) => {
          if (failure !== undefined && left > 0) return void world.after(LAST_READ.pauseMs, () => attempt(left - 1));
          if (failure !== undefined && !mayFail())
            report("ranges-recover", `after healing, ${JSON.stringify(asked)}: ${failure}`);
          isOver = true;
        });
      attempt(LAST_READ.tries);
      world.until(() => isOver, Infinity);
    }
    this.collections.judge(report);
  }

  #write(rng: Rng, newSort: string, done: (item: Item | undefined) => void): void {
    const node = this.#drawNode(rng);
    if (node === undefined) return done(undefined);
    const [known] = rng.chance(0.6) ? this.#open.splice(rng.below(this.#open.length + 1), 1) : [];
    const item = known ?? this.collections.item(rng.pick(BUCKETS), rng.pick(KEYS), newSort);
    this.collections.write(node, item, item.writes.length > 0 && rng.chance(0.4), (mayGoOn) => {
      if (mayGoOn) this.#open.push(item);
      done(item);
    });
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
  const page = { bucket, limit: rng.pick([2, 100]), reverse: rng.chance(0.5) };
  // The colour that the item has just left, or taken.
  return rng.chance(0.3) ? { ...page, colour: colourAt(writes.length + rng.below(2)) } : { ...page, key };
}

function drawAsked(rng: Rng): Asked {
  const page = { bucket: rng.pick(BUCKETS), limit: rng.pick([1, 2, 3, 100]) };
  if (rng.chance(0.15)) return { ...page, limit: rng.pick([4, 100]) };
  if (rng.chance(0.3)) return { ...page, colour: rng.pick(COLOURS), reverse: rng.chance(0.5) };
  return { ...page, key: rng.pick(KEYS), start: rng.pick(["", "", "3"]), reverse: rng.chance(0.5) };
}
