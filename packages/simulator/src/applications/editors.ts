/**
 * People type in editors of one document (I1254), while they lose responses, are signed out and are offline for up to an hour, and while
 * their cluster is split and its members restart. Each counts in digits of their own of one sum, types in a line of their own, and sometimes
 * sets the title, which makes conflicts.
 */
import type { Documents, Editor } from "@kvorum/client";
import { mergeText } from "@kvorum/client/internal";
import {
  decodeRecord,
  decodeState,
  hasReceipt,
  limits,
  Reader,
  receiptOf,
  Rng,
  type OperationTag,
  type PutCommand,
} from "@kvorum/core";
import type { RunSummary } from "../run/result.js";
import type { RunOptions } from "../run/runner.js";
import { healSites } from "../sites/check/end.js";
import { LinkedWorld } from "../sites/linked-world.js";
import type { Site } from "../sites/site.js";
import { calmShape } from "../world/shape.js";
import { clientAt, type Mishap } from "./client.js";
import { Faults } from "./faults.js";
import { PageLine } from "./page-line.js";
import { isAtRest } from "./rest.js";
import { inVirtualTime, played, sleep } from "./virtual-time.js";

export const OUTCOMES_UNKNOWN = "editors that have reported outcome-unknown";
export const SIDES_KEPT = "editors that have kept their side of a conflict";

interface Form {
  readonly title: string;
  readonly text: string;
  readonly sum: number;
}

const BUCKET = "forms";
const KEY = "minutes";
const PEOPLE = 3;
/** A person counts less often than this, so the sum tells each one's count. */
const DIGITS = 1_000;
const ROUND_MS = 12_000;
const OUTAGES_MS = [3 * 60_000, 14 * 60_000, 60 * 60_000];
/** After the cluster has come to rest, all editors must have saved, and show the stored value, within this time. */
const SOON_MS = 15_000;
const LIMIT_MS = 2 * 60 * 60_000;

/** A thread must make its runs one after the other. */
export async function runEditors(seed: number, options: RunOptions): Promise<RunSummary> {
  const world = new LinkedWorld(seed, { ...options, primitives: { ...options.primitives, mergeText } });
  const { timeline, ledger } = world;
  const run = new Meeting(world, new Rng(seed).fork("editors"));
  if (!(await inVirtualTime({ timeline, seed, limitMs: LIMIT_MS }, () => run.play())))
    ledger.report("settles", "the editors have not ended");
  return {
    seed,
    steps: timeline.steps,
    virtualMs: Math.round(timeline.nowMs),
    digest: timeline.digest.value,
    acknowledged: run.people.reduce((sum, { least }) => sum + least, 0),
    unknown: 0,
    faults: Object.fromEntries(run.site.faults),
    sometimes: ledger.sometimes,
    excused: {},
    violations: ledger.list,
  };
}

function countOf(person: number, { sum }: Form): number {
  return Math.floor(sum / DIGITS ** person) % DIGITS;
}

class Person {
  readonly editor: Editor<Form>;
  /** The bounds of this person's count. They differ only after `outcome-unknown`. */
  least = 0;
  most = 0;
  /** The words of this person's line. */
  readonly words: string[] = [];
  wasAsked = false;
  readonly line: PageLine;
  #unsaved = 0;
  /** For each write: when it was first sent, and whether it adds to the sum. One that only saves a side of a conflict does not. */
  readonly #sent = new Map<string, { readonly atMs: number; readonly counts: boolean }>();
  #highestSent = 0;

  constructor(
    readonly meeting: Meeting,
    readonly at: number,
    readonly rng: Rng,
  ) {
    this.line = new PageLine(rng);
    const onChange = (): void => void (this.editor.status === "saved" && (this.#unsaved = 0));
    this.editor = meeting.open(`person-${at}`, at % 2, (write) => this.#mishapOf(write)).edit(KEY, { onChange });
  }

  type(): void {
    const { editor, at, rng, words } = this;
    if (editor.value === undefined) return;
    const word = `${at}.${words.length}`;
    const lines = editor.value.text.split("\n");
    words.push(word);
    this.least++;
    this.most++;
    this.#unsaved++;
    editor.set({
      title: rng.chance(0.15) ? word : editor.value.title,
      text: lines.map((line) => (line.startsWith(`${at}:`) ? `${line} ${word}` : line)).join("\n"),
      sum: editor.value.sum + DIGITS ** at,
    });
  }

  choose(): void {
    if (this.editor.error?.code !== "outcome-unknown") return;
    this.meeting.world.ledger.mark(OUTCOMES_UNKNOWN);
    this.wasAsked = true;
    if (this.rng.chance(0.5)) {
      this.most += this.#unsaved;
      this.editor.saveAgain();
    } else {
      this.least -= this.#unsaved;
      this.editor.discard();
    }
  }

  #mishapOf(write: PutCommand | undefined): Mishap | undefined {
    const { timeline, ledger } = this.meeting.world;
    if (this.line.isDown) return this.line.mishapOf(write);
    if (write?.operation !== undefined) {
      const name = write.operation.id.join();
      const count = countOf(this.at, JSON.parse(new TextDecoder().decode(write.value)) as Form);
      const first = this.#sent.getOrInsertComputed(name, () => ({
        atMs: timeline.nowMs,
        counts: count > this.#highestSent,
      }));
      this.#highestSent = Math.max(this.#highestSent, count);
      if (
        first.counts &&
        timeline.nowMs - first.atMs > limits.operationMemoryMs &&
        !this.meeting.names(write.operation)
      )
        ledger.report("retries-count-once", `person ${this.at} repeats a save that the cluster may have forgotten`);
    }
    return this.line.mishapOf(write);
  }
}

class Meeting {
  readonly site: Site;
  people: readonly Person[] = [];
  readonly #faults: Faults;
  /** Undefined: the bucket's default. With 1, a single member goes on when it is cut off. */
  readonly #quorum: 1 | undefined;

  constructor(
    readonly world: LinkedWorld,
    readonly rng: Rng,
  ) {
    const nodes = rng.pick([3, 3, 4]);
    const slow = { gossipIntervalMs: 1_000, handoffIntervalMs: 2_000, reapIntervalMs: 30_000 };
    this.site = world.addSite("e", { ...calmShape, ...slow, nodes });
    this.#quorum = nodes === 3 && rng.chance(0.5) ? 1 : undefined;
    this.#faults = new Faults(world, rng.fork("faults"), this.#quorum ?? 2);
  }

  open(name: string, side: number, mishap?: (write: PutCommand | undefined) => Mishap | undefined): Documents<Form> {
    const reach = (): readonly string[] => this.#faults.reach(this.site, side);
    const client = clientAt({ name, site: this.site, reach, knowsRing: this.rng.fork(name).chance(0.5), mishap });
    const text = Array.from({ length: PEOPLE }, (_, at) => `${at}:\n-\n`).join("");
    return client.documents<Form>(BUCKET, { initial: { title: "", text, sum: 0 }, r: this.#quorum, w: this.#quorum });
  }

  /** Whether a member's copy of the document still has this write's version or its receipt, and so would recognize it. */
  names(operation: OperationTag): boolean {
    const { site } = this;
    const receipt = receiptOf(site.primitives, operation);
    return site.standing.some((member) => {
      const bytes = site.stored(member, BUCKET, KEY);
      const record = bytes && decodeRecord(site.primitives, site.keyOf(BUCKET, KEY).hash, bytes);
      const versions = record ? decodeState(new Reader(site.primitives.text, record.body)).siblings : [];
      return (
        hasReceipt(versions, receipt) || versions.some((each) => each.operation?.id.join() === operation.id.join())
      );
    });
  }

  async play(): Promise<void> {
    const { world, rng, site } = this;
    while (!site.settled) await sleep(world.timeline, 200);
    const settings = { merge: { "/text": "text", "/sum": "sum" } } as const;
    await played(
      world,
      (function* () {
        yield* site.insist((node, reply) => node.setBucketConfig(BUCKET, settings, reply));
      })(),
    );
    this.people = Array.from({ length: PEOPLE }, (_, at) => new Person(this, at, rng.fork(`person-${at}`)));
    const reader = this.open("reader", 0);

    await this.#round(false);
    await this.#judge(reader);
    await this.#round(true);
    await this.#judge(reader);
    await this.#outage(rng.pick(OUTAGES_MS));
    await this.#judge(reader);
    await Promise.all(this.people.map(({ editor }) => editor.close().catch(() => {})));
  }

  async #round(hasClusterFaults: boolean): Promise<void> {
    const { world } = this;
    const endMs = world.timeline.nowMs + ROUND_MS;
    const work = async (person: Person): Promise<void> => {
      const { rng } = person;
      for (; world.timeline.nowMs < endMs; await sleep(world.timeline, rng.below(600))) {
        if (rng.chance(0.15)) person.line.change();
        person.type();
      }
      person.line.state = "good";
    };
    const faults = hasClusterFaults ? this.#faults.routines(ROUND_MS) : [];
    await Promise.all([...faults.map((routine) => played(world, routine)), ...this.people.map(work)]);
    healSites(world);
  }

  /** The first person's line ends during a save, and the second one's before it. All type on. */
  async #outage(forMs: number): Promise<void> {
    const { timeline } = this.world;
    const [first, second] = this.people as [Person, Person];
    first.line.state = "about-to-end";
    second.line.state = "offline";
    for (const endMs = timeline.nowMs + forMs; timeline.nowMs < endMs; await sleep(timeline, forMs / 20))
      for (const person of this.people) person.type();
    first.line.state = second.line.state = "good";
  }

  async #judge(reader: Documents<Form>): Promise<void> {
    const { timeline, ledger, sites } = this.world;
    const pass = async (forMs: number): Promise<void> => {
      for (const endMs = timeline.nowMs + forMs; timeline.nowMs < endMs; await sleep(timeline, 500))
        for (const person of this.people) person.choose();
    };
    await pass(SOON_MS);
    while (!this.site.settled || !isAtRest(sites, BUCKET, KEY)) await pass(500);
    await pass(SOON_MS);

    const found = await reader.get(KEY, { r: "all" });
    if (found === undefined) return ledger.report("editors-save", "the document is missing");
    const { value: stored, questions, context } = found;
    const valuesAt = (path: string): unknown[] | undefined =>
      questions.find((each) => each.path === path)?.candidates.map(({ value }) => value);
    for (const { at, editor, least, most, words, wasAsked } of this.people) {
      const count = countOf(at, stored);
      const shown = editor.value;
      if (editor.status !== "saved" || editor.error !== undefined)
        ledger.report("editors-save", `person ${at} is ${editor.status}, with ${editor.error?.message}`);
      if (count < least || count > most)
        ledger.report("sums-are-exact", `person ${at} has counted ${least} to ${most}, and the sum has ${count}`);
      const line = [`${at}:`, ...words].join(" ");
      if (!wasAsked && !(valuesAt("/text") ?? [stored.text]).some((text) => `${text as string}`.includes(`${line}\n`)))
        ledger.report("editors-save", `the line of person ${at} is not "${line}" in ${JSON.stringify(stored.text)}`);
      for (const field of ["title", "text", "sum"] as const)
        if (!(valuesAt(`/${field}`) ?? [stored[field]]).includes(shown?.[field]))
          ledger.report("editors-follow", `person ${at} sees the ${field} ${shown?.[field]}, not ${stored[field]}`);
      if (shown?.title !== stored.title) ledger.mark(SIDES_KEPT);
    }
    if (valuesAt("/title") && this.rng.chance(0.5)) await reader.decide(KEY, { "/title": stored.title }, { context });
  }
}
