/**
 * Plays each public write against each event in a value's life, every cell of that table on a key of its own. The writer
 * reads before or after the event, and may be cut off from it. Nodes may restart and collect their tombstones in between.
 */
import type { Documents } from "@kvorum/client";
import { fail, keyIdOf, limits, Rng, WRITE_SIBLINGS, type Siblings } from "@kvorum/core";
import type { RunSummary } from "../../run/result.js";
import type { RunOptions } from "../../run/runner.js";
import { healSites } from "../../sites/check/end.js";
import { LinkOperator } from "../../sites/link-operator.js";
import { LinkedWorld } from "../../sites/linked-world.js";
import type { Site } from "../../sites/site.js";
import { until, type Routine } from "../../workload/routines.js";
import { calmShape } from "../../world/shape.js";
import { clientAt } from "../client.js";
import { inVirtualTime, played, sleep } from "../virtual-time.js";
import { bookingOf, PARTS, type Booking, type Desk } from "./bookings.js";
import { dispute, EVENTS, OLD, type Stage } from "./events.js";
import { judgeStory, type Story } from "./oracle.js";
import { WRITES, type Send } from "./writes.js";

const READ_BEFORE = "writes with a read from before their event";
const CUT_OFF = "writes that were cut off from their event";

/** What a batch of runs must have met: each cell of the table. */
export const lifeEvents: readonly string[] = [
  READ_BEFORE,
  CUT_OFF,
  ...WRITES.flatMap((write) => EVENTS.map((event) => cellOf({ write, event }))),
];

/** Of documents, and of the items of collections. */
const BUCKETS = { bookings: {}, rooms: { ordered: true } };
/** Longer than the users take to create and open all bookings. */
const TTL_SECONDS = 20;
/** In this time, a write reaches all owners that are not cut off. */
const SPREAD_MS = 2_000;
const FORGETTING_MS = limits.operationMemoryMs + 60_000;
const LIMIT_MS = 30 * 60_000;

/** What lies between the event and the write. */
const WEATHERS = ["cut link", "restart", "split", "long wait", "nothing"] as const;

/** A thread must make its runs one after the other. `turn` chooses the weather. */
export async function runLives(seed: number, options: RunOptions, turn = seed): Promise<RunSummary> {
  const world = new LinkedWorld(seed, options);
  const { timeline, ledger } = world;
  const run = new Lives(world, new Rng(seed).fork("lives"), WEATHERS[turn % WEATHERS.length] as Weather);
  if (!(await inVirtualTime({ timeline, seed, limitMs: LIMIT_MS }, () => run.play())))
    ledger.report("settles", "the table of writes and events has not ended");
  return {
    seed,
    steps: timeline.steps,
    virtualMs: Math.round(timeline.nowMs),
    digest: timeline.digest.value,
    acknowledged: run.cells.filter(({ hasTrace }) => hasTrace).length,
    unknown: 0,
    faults: {},
    sometimes: ledger.sometimes,
    excused: {},
    violations: ledger.list,
  };
}

type Weather = (typeof WEATHERS)[number];

interface Cell extends Story {
  readonly rng: Rng;
  readonly bucket: keyof typeof BUCKETS;
  readonly name: string;
  send?: Send;
}

function cellOf({ write, event }: Pick<Story, "write" | "event">): string {
  return `${write.name} × ${event.name}`;
}

class Lives {
  readonly cells: readonly Cell[];
  /** The members on each side, while the cluster is split. */
  #sides: readonly (readonly string[])[] | undefined;
  /** Whether the writer is offline, because an editor would not wait so long. */
  #isWriterAway = false;
  readonly #handles = new Map<string, Documents<Booking>>();

  constructor(
    readonly world: LinkedWorld,
    readonly rng: Rng,
    readonly weather: Weather,
  ) {
    const hasCut = weather === "cut link" || weather === "split";
    this.cells = WRITES.flatMap((write) =>
      EVENTS.map((event) => {
        const name = cellOf({ write, event });
        const own = rng.fork(name);
        // An editor cannot create a document through a single member of a split cluster.
        const isFar = hasCut && own.chance(0.8) && !(weather === "split" && event.start === "missing");
        // A far writer that finds the booking expired would create one concurrently, and those two merge. And on a
        // single member of a split cluster, an editor cannot begin its watch.
        const mustBeEarly = isFar && (event.start === "expiring" || weather === "split");
        const isEarly = write.hasRead === true && (own.chance(0.8) || mustBeEarly);
        const bucket = write.needs === "a collection" || own.chance(0.3) ? "rooms" : "bookings";
        return { write, event, name, rng: own, isFar, isEarly, bucket };
      }),
    );
    world.options.story?.line(`each write against each event, with: ${weather}`);
  }

  async play(): Promise<void> {
    const { world, weather } = this;
    await played(world, this.#found());
    await this.#each(async (cell) => {
      const desk = this.#desk(cell, "founder", 0);
      const { start } = cell.event;
      if (start === "missing") return;
      await desk.documents.put(desk.key, bookingOf(OLD), { ttl: start === "expiring" ? TTL_SECONDS : 0 });
      await sleep(world.timeline, SPREAD_MS);
      if (cell.write.needs === "a conflict") await dispute(desk);
    });
    await this.#each((cell) => (cell.isEarly ? this.#open(cell) : undefined));

    const mend = this.#cut();
    this.#isWriterAway = weather === "long wait" || weather === "restart";
    await this.#each((cell) => cell.event.first?.(this.#stage(cell)));
    await sleep(world.timeline, weather === "long wait" ? FORGETTING_MS : TTL_SECONDS * 1_000);
    await this.#each(async (cell) => {
      const { event, rng } = cell;
      const stage = this.#stage(cell);
      await event.second?.(stage);
      await sleep(world.timeline, SPREAD_MS);
      for (let left = event.successor ? rng.pick([0, 0, 1, 3]) : 0; left > 0; left--)
        await stage.documents.patch(stage.key, { set: { "/visits": left } });
    });
    if (weather === "restart") await played(world, this.#restart());
    this.#isWriterAway = false;
    await this.#each((cell) => this.#write(cell));

    mend?.();
    healSites(world);
    await played(world, this.#rest());
    await this.#each((cell) => this.#judge(cell));
  }

  /** One step of all stories. */
  async #each(step: (cell: Cell) => unknown): Promise<void> {
    await Promise.all(this.cells.map(step));
    await sleep(this.world.timeline, SPREAD_MS);
  }

  *#found(): Routine {
    const { world, weather, rng } = this;
    const shape = { ...calmShape, gossipIntervalMs: weather === "long wait" ? 4_000 : 1_000, reapIntervalMs: 20_000 };
    const sizes = weather === "cut link" ? [3, 1] : [weather === "split" ? 3 : rng.pick([3, 4])];
    const sites = sizes.map((nodes, at) => world.addSite("lm".charAt(at), { ...shape, nodes }));
    yield* until(() => sites.every(({ settled }) => settled));
    for (const site of sites)
      for (const [bucket, settings] of Object.entries(BUCKETS))
        yield* site.insist((node, reply) => node.setBucketConfig(bucket, settings, reply));
    if (sites.length === 1) return;
    const operator = new LinkOperator(world, Object.keys(BUCKETS), LIMIT_MS * 2);
    const line = world.addLine(sites[1] as Site, sites[0] as Site, 2);
    yield* operator.link(line);
    yield* operator.wait(line);
  }

  #cut(): (() => void) | undefined {
    const { sites, lines } = this.world;
    if (this.weather !== "split") return lines[0]?.cut();
    const members = this.rng.shuffle((sites[0] as Site).standing);
    this.#sides = [members.slice(1), members.slice(0, 1)];
    const heal = (sites[0] as Site).partition(members.slice(1), members.slice(0, 1), "both");
    return () => {
      this.#sides = undefined;
      heal();
    };
  }

  /** A node then no longer knows the versions that it has replaced. */
  *#restart(): Routine {
    const site = this.world.sites[0] as Site;
    for (const member of site.standing) {
      site.stop(member);
      yield* until(() => !site.member(member).isRunning);
      site.start(member);
      yield* until(() => site.settled);
    }
  }

  *#rest(): Routine {
    const { world } = this;
    const untilMs = world.timeline.nowMs + (this.weather === "split" ? 30_000 : 0);
    yield* until(() => world.sites.every(({ settled }) => settled) && world.timeline.nowMs >= untilMs);
    for (const line of world.lines) yield* new LinkOperator(world, [], 0).wait(line);
  }

  #desk({ bucket, name }: Cell, user: string, side: number): Desk {
    const { sites } = this.world;
    const site = sites[side % sites.length] as Site;
    const documents = this.#handles.getOrInsertComputed(`${user}-${side}-${bucket}`, (machine) => {
      const reach = (): readonly string[] => this.#sides?.[side] ?? site.standing;
      // With quorums of 1, a single member goes on when it is cut off.
      const quorum = this.weather === "split" ? 1 : undefined;
      const mishap = () =>
        user === "writer" && this.#isWriterAway ? fail("stopping", "the page is offline") : undefined;
      const client = clientAt({ name: machine, site, reach, mishap, knowsRing: this.rng.fork(machine).chance(0.5) });
      return client.documents<Booking>(bucket, { r: quorum, w: quorum });
    });
    return { documents, key: bucket === "rooms" ? { key: name, sort: "item" } : name };
  }

  #stage(cell: Cell): Stage {
    const desk = this.#desk(cell, "clerk", 0);
    const { documents, key } = desk;
    const creations = [
      (value: Booking) => documents.put(key, value),
      (value: Booking) => documents.put(key, value, { base: undefined }),
      (value: Booking) => documents.update(key, () => value),
      (value: Booking) => documents.update(key, () => value, { initial: { price: 0 } }),
      (value: Booking) => documents.patch(key, value as never, { mergePatch: true }),
    ];
    return {
      ...desk,
      create: async (value) => void (await cell.rng.pick(creations)(value)),
      restore: (value) => this.#restore(cell, value),
    };
  }

  async #restore({ bucket, name, rng }: Cell, booking: Booking): Promise<void> {
    const site = this.world.sites[0] as Site;
    const sort = bucket === "rooms" ? "item" : undefined;
    const { id } = keyIdOf(site.primitives, site.shape.partitions, bucket, name, "plain", sort);
    const value = new TextEncoder().encode(JSON.stringify(booking));
    const argument: Siblings = { versions: [{ value, contentType: "application/json" }], keepsOthers: false };
    const call = { function: WRITE_SIBLINGS, argument, name: { id: BigInt(rng.below(2 ** 30)), check: 0 } };
    const { node, process } = site.member(rng.pick(this.#sides?.[0] ?? site.standing));
    const outcome = await new Promise<{ readonly ok: boolean }>((reply) =>
      process?.run(() =>
        node?.functions.run(node.request(id, { via: "http", timeoutMs: 20_000 }), call, undefined, reply),
      ),
    );
    if (!outcome.ok) this.world.ledger.report("no-ordinary-call-is-refused", `${name}: ${JSON.stringify(outcome)}`);
  }

  async #open(cell: Cell): Promise<Send> {
    const { write, event, rng, isFar } = cell;
    const waitFor = async (isReady: () => boolean): Promise<void> => {
      while (!isReady()) await sleep(this.world.timeline, 100);
    };
    const part = event.ends === undefined || event.ends === "booking" ? rng.pick(PARTS) : event.ends;
    return (cell.send = await write.open({ ...this.#desk(cell, "writer", Number(isFar)), part, until: waitFor }));
  }

  async #write(cell: Cell): Promise<void> {
    const { ledger } = this.world;
    const send = cell.send ?? (await this.#open(cell));
    try {
      cell.hasTrace = await send();
    } catch (error) {
      cell.error = error as Error;
    }
    ledger.mark(cell.name);
    if (cell.isEarly) ledger.mark(READ_BEFORE);
    if (cell.isFar) ledger.mark(CUT_OFF);
    this.world.tell(`${cell.name}: ${cell.error?.message ?? "done"}`);
  }

  async #judge(cell: Cell): Promise<void> {
    for (const side of this.world.sites.keys()) {
      const { documents, key } = this.#desk(cell, "reader", side);
      const end = await documents.get(key, { r: "all" });
      for (const { invariant, what } of judgeStory(cell, end)) this.world.ledger.report(invariant, what);
    }
  }
}
