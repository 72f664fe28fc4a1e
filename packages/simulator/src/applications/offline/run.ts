/**
 * Users edit one list with the option `offline` (I1660). Their tabs crash and are reloaded, their stores fail, their lines lose responses
 * and end for a week, and their cluster is split and restarts its members.
 */
import { isDeepStrictEqual } from "node:util";
import type { Document } from "@kvorum/client";
import { limits, Rng } from "@kvorum/core";
import type { RunSummary } from "../../run/result.js";
import type { RunOptions } from "../../run/runner.js";
import { healSites } from "../../sites/check/end.js";
import { LinkedWorld } from "../../sites/linked-world.js";
import type { Site } from "../../sites/site.js";
import { calmShape } from "../../world/shape.js";
import { clientAt, type Seat } from "../client.js";
import { Faults } from "../faults.js";
import { PageLine } from "../page-line.js";
import { advanceDate, inVirtualTime, played, replace, sleep } from "../virtual-time.js";
import { Browser } from "./browser.js";
import { Changes, type Dish } from "./changes.js";
import { BUCKET, CRASHES, KEY, MODEL, QUESTIONS, REFUSALS, REOPENED, SETTINGS, Tab, type Owner } from "./tab.js";

export const TUNNELS = "tunnels of a week that began during a save";
export const TUNNELS_ASKED = "tunnels of a week that ended in a question";
const STORE_FAULTS = "stores that were full or broken";
const STORES_CLEARED = "stores that were cleared under an open page";
const FILLED_IN_FLIGHT = "stores that filled up while a save was in flight";

/** What a batch of runs must have met. */
export const offlineEvents: readonly string[] = [
  "split",
  "kill",
  CRASHES,
  REOPENED,
  STORE_FAULTS,
  STORES_CLEARED,
  FILLED_IN_FLIGHT,
  QUESTIONS,
  REFUSALS,
  TUNNELS,
  TUNNELS_ASKED,
];

const USERS = 3;
const ROUND_MS = 10_000;
const WEEK_MS = 7 * 24 * 3_600_000;
/** Of a week, only this time passes in the cluster. It forgets writes and tombstones in it. */
const FORGETTING_MS = limits.operationMemoryMs + 2 * 60_000;
/** After the faults have ended, all pages must have saved, and show what is stored, within this time. */
const SOON_MS = 90_000;
const LIMIT_MS = 60 * 60_000;

/** A thread must make its runs one after the other. */
export async function runOffline(seed: number, options: RunOptions): Promise<RunSummary> {
  const world = new LinkedWorld(seed, options);
  const { timeline, ledger } = world;
  const party = new Party(world, new Rng(seed).fork("offline"));
  // The client warns of changes that wait in the background.
  const restore = replace(process, "emitWarning", (text: string) => world.tell(text));
  if (!(await inVirtualTime({ timeline, seed, limitMs: LIMIT_MS }, () => party.play()).finally(restore)))
    ledger.report("settles", "the pages have not ended");
  return {
    seed,
    steps: timeline.steps,
    virtualMs: Math.round(timeline.nowMs),
    digest: timeline.digest.value,
    acknowledged: party.changes.all.filter(({ isKept }) => isKept).length,
    unknown: 0,
    faults: Object.fromEntries(party.site.faults),
    sometimes: ledger.sometimes,
    excused: {},
    violations: ledger.list,
  };
}

class User implements Owner {
  readonly world: LinkedWorld;
  readonly changes: Changes;
  readonly browser: Browser;
  readonly line: PageLine;
  readonly tabs: Tab[];
  questions = 0;
  #starts = 0;
  /** Whether the store fills up when the next save leaves. */
  isAboutToFill = false;

  constructor(
    private readonly party: Party,
    readonly at: number,
    readonly rng: Rng,
  ) {
    this.world = party.world;
    this.changes = party.changes;
    this.browser = new Browser(party.world.timeline, rng.fork("browser"));
    this.line = new PageLine(rng.fork("line"));
    this.tabs = Array.from({ length: rng.pick([1, 2]) }, () => this.#start());
  }

  /** Opens a new tab for each that has ended. */
  reload(): void {
    for (const [at, tab] of this.tabs.entries()) if (tab.hasEnded) this.tabs[at] = this.#start();
  }

  /** `mayFail`: whether the store may. */
  step(mayFail: boolean): void {
    const { rng, browser, world } = this;
    if (mayFail && rng.chance(0.1)) {
      browser.store = rng.pick(["good", "good", "good", "full", "full", "broken"]);
      if (browser.store !== "good") world.ledger.mark(STORE_FAULTS);
      world.tell(`the store of user-${this.at} is ${browser.store}`);
    }
    if (mayFail && rng.chance(0.03)) this.isAboutToFill = true;
    if (mayFail && rng.chance(0.02)) this.#clear();
    if (rng.chance(0.5)) this.reload();
    const tab = rng.pick(this.tabs);
    tab.answer();
    tab.edit();
    if (rng.chance(0.12)) tab[rng.pick(["reopen", "reopen", "close", "crash"] as const)]();
  }

  /** Changes count as kept again only when a list reports that anew. Those of closed tabs are lost. */
  #clear(): void {
    if (this.tabs.some(({ list }) => list !== undefined)) this.world.ledger.mark(STORES_CLEARED);
    this.world.tell(`the store of user-${this.at} is cleared`);
    for (const change of this.changes.all) if (change.user === this.at && !change.isSaved) change.isKept = false;
    this.browser.clear();
    for (const tab of this.tabs) tab.noteReports();
  }

  #fillIfDue(): void {
    if (!this.isAboutToFill) return;
    this.isAboutToFill = false;
    this.browser.store = "full";
    this.world.ledger.mark(FILLED_IN_FLIGHT);
    this.world.tell(`the store of user-${this.at} fills up during a save`);
  }

  #start(): Tab {
    const seat = this.party.seat(`user-${this.at}.${this.#starts++}`, this.at % 2);
    const mishap: Seat["mishap"] = (write) => {
      if (write !== undefined) this.#fillIfDue();
      return this.line.mishapOf(write);
    };
    return new Tab(this, { ...seat, mishap });
  }
}

class Party {
  readonly site: Site;
  readonly changes: Changes;
  #users: readonly User[] = [];
  readonly #faults: Faults;
  readonly #mayStoresFail: boolean;

  constructor(
    readonly world: LinkedWorld,
    readonly rng: Rng,
  ) {
    const slow = { gossipIntervalMs: 4_000, handoffIntervalMs: 4_000, reapIntervalMs: 60_000 };
    this.site = world.addSite("o", { ...calmShape, ...slow, nodes: rng.pick([3, 3, 4]) });
    this.changes = new Changes(world.ledger, USERS);
    this.#faults = new Faults(world, rng.fork("faults"), 2);
    this.#mayStoresFail = rng.chance(0.5);
  }

  seat(name: string, side: number): Seat {
    const reach = (): readonly string[] => this.#faults.reach(this.site, side);
    return { name, site: this.site, reach, knowsRing: this.rng.fork(name).chance(0.5) };
  }

  async play(): Promise<void> {
    const { world, rng, site } = this;
    while (!site.settled) await sleep(world.timeline, 200);
    await played(
      world,
      (function* () {
        yield* site.insist((node, reply) => node.setBucketConfig(BUCKET, SETTINGS, reply));
      })(),
    );
    await sleep(world.timeline, 5_000);
    this.#users = Array.from({ length: USERS }, (_, at) => new User(this, at, rng.fork(`user-${at}`)));
    await sleep(world.timeline, 2_000);
    await this.#round(false);
    await this.#judge();
    await this.#week();
    await this.#round(true);
    await this.#judge();
    for (const tab of this.#tabs) tab.close();
    await Promise.all(this.#tabs.map(({ ended }) => ended));
  }

  get #tabs(): Tab[] {
    return this.#users.flatMap(({ tabs }) => tabs);
  }

  /** `isSteady`: the lines stay as they are. */
  async #work(forMs: number, isSteady: boolean): Promise<void> {
    const { timeline } = this.world;
    const endMs = timeline.nowMs + forMs;
    const work = async (user: User): Promise<void> => {
      const { rng, browser, line } = user;
      browser.crashChance = rng.pick([0, 0.005, 0.02]);
      for (; timeline.nowMs < endMs; await sleep(timeline, rng.below(600))) {
        if (!isSteady && rng.chance(0.15)) line.change();
        user.step(this.#mayStoresFail);
      }
    };
    await Promise.all(this.#users.map(work));
  }

  async #round(hasClusterFaults: boolean): Promise<void> {
    const faults = hasClusterFaults ? this.#faults.routines(ROUND_MS) : [];
    await Promise.all([...faults.map((routine) => played(this.world, routine)), this.#work(ROUND_MS, false)]);
    healSites(this.world);
  }

  /** The first user's line ends during a save, and the second one's at any moment. All work on, before the week and after it. */
  async #week(): Promise<void> {
    const { timeline, ledger } = this.world;
    const [first, second] = this.#users as [User, User];
    await this.#work(1_000, true);
    first.line.state = "about-to-end";
    second.line.state = "offline";
    await this.#work(ROUND_MS / 2, true);
    const isTunnel = first.line.isDown;
    first.line.state = "offline";
    // Most pages are not open all week.
    for (const tab of this.#tabs) if (this.rng.chance(0.7)) tab[this.rng.pick(["close", "crash"] as const)]();
    await sleep(timeline, FORGETTING_MS);
    advanceDate(WEEK_MS);
    this.world.tell("a week has passed");
    await this.#work(ROUND_MS / 4, true);
    const { questions } = first;
    await this.#judge();
    if (isTunnel) ledger.mark(TUNNELS);
    if (isTunnel && first.questions > questions) ledger.mark(TUNNELS_ASKED);
  }

  async #judge(): Promise<void> {
    const { timeline, ledger } = this.world;
    this.world.tell("the faults end");
    for (const user of this.#users) {
      const { line, browser } = user;
      user.isAboutToFill = false;
      line.state = "good";
      browser.store = "good";
      browser.crashChance = 0;
    }
    while (!this.site.settled) await sleep(timeline, 500);
    const reader = clientAt(this.seat("reader", 0));
    const dishes = reader.documents<Dish>(BUCKET, MODEL).collection(KEY);
    let stored = new Map<string, Document<Dish>>();
    let complaints: string[] = [];
    // Fallbacks may still have writes, so the pages must agree with the cluster several times in a row.
    for (let turn = 1, agreed = 0; agreed < 5 && turn * 2_000 <= SOON_MS; turn++) {
      for (const user of this.#users) user.reload();
      await sleep(timeline, 2_000);
      for (const { tabs, browser } of this.#users)
        for (const tab of tabs) {
          tab.answer();
          // The question of a record in the background is shown by the next list.
          if (turn % 5 === 0 && browser.hasUnsent) tab.reopen();
        }
      const items = await dishes
        .range({ r: "all" })
        .toArray()
        .catch(() => undefined);
      stored = new Map(items?.map((item) => [item.sort, item]));
      complaints = items ? this.#users.flatMap((user) => complaintsOf(user, stored)) : ["the list cannot be read"];
      agreed = complaints.length === 0 ? agreed + 1 : 0;
    }
    for (const complaint of complaints) ledger.report("pages-end-equal", complaint);
    this.world.tell(`the cluster has ${JSON.stringify([...stored].map(([sort, { value }]) => [sort, value]))}`);
    this.changes.judge(stored);
    await reader.close();
  }
}

/** Where a user's pages differ from the cluster. In a conflict, a page may show its own side. */
function complaintsOf({ at, tabs, browser }: User, stored: ReadonlyMap<string, Document<Dish>>): string[] {
  const complaints = browser.hasUnsent ? ["has unsent changes on the device"] : [];
  for (const { list } of tabs) {
    if (list?.status !== "saved" || list.error !== undefined)
      complaints.push(`is ${list?.status}, with the error ${list?.error?.message}`);
    const shown = new Map(list?.items.map(({ sort, value }) => [sort, value]));
    for (const sort of new Set([...shown.keys(), ...stored.keys()])) {
      const own = shown.get(sort);
      const document = stored.get(sort);
      const isSide = (path: string, value: unknown): boolean =>
        document?.questions.some(
          (each) => each.path === path && each.candidates.some((side) => isDeepStrictEqual(side.value, value)),
        ) === true;
      // An item that was created again has no common ancestor with a concurrent edit of the old one, so even its votes may conflict.
      const sides = Object.entries(own ?? {}).filter(([field, value]) => isSide(`/${field}`, value));
      const expected = document && { ...document.value, ...Object.fromEntries(sides) };
      if (!isDeepStrictEqual(own, expected) && (own === undefined || !isSide("", own)))
        complaints.push(`sees ${sort} as ${JSON.stringify(own)}, not ${JSON.stringify(document?.value)}`);
    }
  }
  return complaints.map((text) => `user ${at} ${text}`);
}
