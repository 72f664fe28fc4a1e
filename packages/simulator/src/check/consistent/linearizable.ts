/**
 * Linearizability (Herlihy and Wing): each key behaves as if every call took effect at one moment between its start and its end, and its versions
 * only grow. This searches for such an order, after Wing and Gong. Versions tell the order of most writes, so the search is nearly a straight line.
 */
import type { Excuse } from "../../excuses.js";
import { addTo, firstToEnd, proofOf, sightingsOf, writesValue } from "./calls.js";
import type { Access, Call, Contradiction, Sightings, Told } from "./calls.js";

/** What is known about the members' clocks. */
export interface Expiry {
  /** Whether a member may consider the value of this write expired at this time. */
  mayBeOver(write: Lifetime, atMs: number): boolean;
  /** Whether every member must. */
  isOver(write: Lifetime, atMs: number): boolean;
}

/** For a run whose clocks may be wrong. */
export interface Clocks {
  /** What `look` finds by the true time, and the doubt about the time that excuses it, if any does. */
  find<T>(look: (expiry: Expiry) => T | false | undefined): { found: T; excuse: Excuse } | undefined;
}

export interface Lifetime {
  readonly ttlSeconds: number | undefined;
  readonly startMs: number;
  readonly endMs: number;
}

const ANY_TIME: Expiry = { mayBeOver: ({ ttlSeconds }) => ttlSeconds !== undefined, isOver: () => false };

/** One call's access to the key. */
interface KeyAccess extends Lifetime {
  readonly index: number;
  readonly call: Call;
  readonly access: Access;
  readonly told: Told;
  /** The version that it wrote, if any answer shows it. */
  readonly version: string | undefined;
  /** The call whose answer proves that it took effect. Without one it may have, or not. */
  readonly proof: Call | undefined;
}

/** The content of the key. */
interface Content {
  /** The last write; undefined if the key is absent. */
  readonly writer: KeyAccess | undefined;
  readonly amount: number;
  /** Undefined if no answer shows it. */
  readonly version: string | undefined;
}

/** A point of the search. */
interface Point {
  readonly content: Content;
  /** How many of the certain steps have started, and which of those have not taken effect yet. */
  readonly started: number;
  readonly open: readonly KeyAccess[];
  /** How many of the known versions were written. */
  readonly written: number;
  /** The uncertain steps that took effect, one bit each. */
  readonly used: bigint;
  /** The last certain write, and the last step that found the key absent since then: both only to explain a violation. */
  readonly causes: readonly KeyAccess[];
}

const ABSENT: Content = { writer: undefined, amount: 0, version: undefined };

export function linearizable(calls: readonly Call[], time: Expiry | Clocks = ANY_TIME): Contradiction[] {
  const sightings = sightingsOf(calls);
  const byKey = new Map<string, KeyAccess[]>();
  for (const step of stepsOf(calls, sightings)) addTo(byKey, step.access.key, step);
  return [...byKey].flatMap(([key, steps]) => {
    const search = (expiry: Expiry): Contradiction | undefined => new Search(key, steps, expiry).contradiction();
    if (!("find" in time)) return search(time) ?? [];
    const result = time.find(search);
    return result === undefined ? [] : { ...result.found, excuse: result.excuse };
  });
}

function* stepsOf(calls: readonly Call[], sightings: Sightings): Iterable<KeyAccess> {
  let index = 0;
  for (const call of calls) {
    if (call.isRepeat === true || call.outcome === "not-done") continue;
    const proof = call.outcome === "refused" ? call : proofOf(call, sightings);
    const startMs = call.startMs;
    const endMs = proof?.endMs ?? Infinity;
    for (const [at, access] of call.accesses.entries()) {
      const told = call.told[at] ?? {};
      if (call.outcome === "refused" && told.hasFailed !== true) continue;
      if (call.outcome === "unknown" && (access.action === "get" || (access.action === "check" && !proof))) continue;
      const isSeen = writesValue(access) && call.outcome !== "refused";
      const version = isSeen ? sightings.get(access.key)?.get(call.name)?.[0]?.version : undefined;
      yield { index: index++, call, access, told, version, proof, startMs, endMs, ttlSeconds: access.ttlSeconds };
    }
  }
}

class Search {
  /** In the order of their start. */
  readonly #certain: readonly KeyAccess[];
  readonly #uncertain: readonly KeyAccess[];
  /** The known versions in their order, each with its write. Where that is an increment without an answer, with a read instead. */
  readonly #chain: readonly KeyAccess[];
  readonly #visited = new Map<string, bigint[]>();

  constructor(
    readonly key: string,
    steps: readonly KeyAccess[],
    readonly expiry: Expiry,
  ) {
    const sorted = steps.toSorted((a, b) => a.startMs - b.startMs);
    this.#certain = sorted.filter(({ proof }) => proof !== undefined);
    this.#uncertain = sorted.filter(({ proof }) => proof === undefined);
    const writes = sorted.filter(({ version }) => version !== undefined);
    const unclaimed = new Map(sorted.filter(readsAnIncrement).map((step) => [step.told.version, step]));
    for (const { version } of writes) unclaimed.delete(version);
    this.#chain = [...writes, ...[...unclaimed].map(([version, step]) => ({ ...step, version }))].sort(byVersion);
  }

  contradiction(): Contradiction | undefined {
    const twin = this.#chain.findIndex(({ version }, at) => version === this.#chain[at + 1]?.version);
    if (twin >= 0) return this.#found("two writes have one version", this.#chain.slice(twin, twin + 2));
    let furthest = this.#settled({ content: ABSENT, started: 0, open: [], written: 0, used: 0n, causes: [] });
    const stack = [furthest];
    for (let point = stack.pop(); point !== undefined; point = stack.pop()) {
      if (point.open.length === 0) return undefined;
      if (!this.#isNew(point)) continue;
      if (point.started - point.open.length > furthest.started - furthest.open.length) furthest = point;
      stack.push(...[...this.#next(point)].reverse());
    }
    return this.#explain(furthest);
  }

  /** The points that one more change of the key leads to, the likeliest first. */
  *#next(point: Point): Iterable<Point> {
    const { content, open, written, used } = point;
    for (const step of open) {
      const isVersioned = step.version !== undefined;
      const after = isWrite(step) && (!isVersioned || step === this.#chain[written]) && applied(step, content);
      if (!after) continue;
      const rest = open.filter((other) => other !== step);
      yield this.#settled({ ...point, content: after, open: rest, written: written + +isVersioned, causes: [step] });
    }
    const nowMs = firstEnd(open);
    if (content.writer !== undefined && this.expiry.mayBeOver(content.writer, nowMs)) {
      yield this.#settled({ ...point, content: ABSENT });
    }
    // Of uncertain writes that ask for the same, any is as good as another.
    const tried = new Set<string>();
    for (const [at, step] of this.#uncertain.entries()) {
      const bit = 1n << BigInt(at);
      const after = step.startMs <= nowMs && (used & bit) === 0n && applied(step, content);
      const asked = JSON.stringify(step.access);
      if (!after || tried.has(asked)) continue;
      if (step.ttlSeconds === undefined) tried.add(asked);
      const next = this.#chain[written];
      if (step.access.action === "increment" && next !== undefined && !isWrite(next)) {
        const read = { ...after, version: next.version };
        yield this.#settled({ ...point, content: read, used: used | bit, written: written + 1 });
      }
      yield this.#settled({ ...point, content: after, used: used | bit });
    }
  }

  /** Starts the steps that may come next, and ends those reads that the content satisfies: waiting cannot help them. */
  #settled(point: Point): Point {
    const { content } = point;
    let { started, causes } = point;
    const open: KeyAccess[] = [];
    let nowMs = Infinity;
    const consider = (step: KeyAccess): void => {
      if (isWrite(step) || !this.#isSatisfied(step, content)) {
        open.push(step);
        nowMs = Math.min(nowMs, step.endMs);
      } else if (content.writer === undefined && causes.length < 2) causes = [...causes, step];
    };
    point.open.forEach(consider);
    for (let step; (step = this.#certain[started]) !== undefined && step.startMs <= nowMs; started++) consider(step);
    return { ...point, started, open, causes };
  }

  #isSatisfied({ access, told, startMs }: KeyAccess, content: Content): boolean {
    const { writer, amount, version } = content;
    if (told.hasFailed === true && access.ifAbsent !== true) return !holds(access, content);
    if (writer !== undefined && this.expiry.isOver(writer, startMs)) return false;
    if (told.hasFailed === true) return !holds(access, content);
    if (access.action === "check") return holds(access, content);
    if (told.value === undefined) return writer === undefined;
    const by = writer?.access.action === "put" ? writer.call.name : undefined;
    return told.version === version && told.value.amount === amount && told.value.by === by;
  }

  /** A point is not worth a visit if the same was reached with only some of its uncertain steps. */
  #isNew({ content, started, open, written, used }: Point): boolean {
    const { writer, amount, version = "unread" } = content;
    const held = writer === undefined ? "" : `${version} ${amount} ${writer.ttlSeconds && writer.index}`;
    const name = `${held}, ${started}, ${written}, ${open.map(({ index }) => index).join()}`;
    if (this.#visited.get(name)?.some((earlier) => (earlier & used) === earlier) === true) return false;
    addTo(this.#visited, name, used);
    return true;
  }

  /** Names the step that had to come next, the write that it saw or needed, and what had happened to the key by then. */
  #explain({ open, written, causes }: Point): Contradiction {
    const due = firstToEnd(open.map(({ proof }) => proof as Call));
    const stuck = open.filter(({ proof }) => proof === due).slice(0, 2);
    const wanted = stuck.flatMap(({ told, access }) =>
      this.#chain.filter(({ version }) => version === told.version || version === access.ifVersion),
    );
    const skipped = stuck.some(({ version }) => version !== undefined) ? this.#chain.slice(written, written + 1) : [];
    const why = `no order of its calls explains ${stuck[0]?.call.name}`;
    return this.#found(why, [...stuck, ...wanted, ...skipped, ...causes]);
  }

  #found(why: string, steps: readonly KeyAccess[]): Contradiction {
    const calls = new Set(steps.flatMap(({ call, proof }) => [call, proof ?? call]));
    return { invariant: "linearizable", why: `${this.key}: ${why}`, calls: [...calls] };
  }
}

/** The content after a write; false if its condition or its answer does not fit the content before. */
function applied(step: KeyAccess, content: Content): Content | false {
  const { access, told } = step;
  if (!holds(access, content)) return false;
  if (access.action === "delete") return ABSENT;
  const amount = access.action === "increment" ? content.amount + 1 : (access.amount ?? 0);
  return (told.value?.amount ?? amount) === amount && { writer: step, amount, version: step.version };
}

function holds({ ifAbsent, ifVersion }: Access, { writer, version }: Content): boolean {
  return ifAbsent === true ? writer === undefined : ifVersion === undefined || ifVersion === version;
}

function isWrite({ access, told }: KeyAccess): boolean {
  return told.hasFailed !== true && access.action !== "get" && access.action !== "check";
}

function readsAnIncrement({ access, told }: KeyAccess): boolean {
  return access.action === "get" && told.value !== undefined && told.value.by === undefined;
}

function firstEnd(steps: readonly KeyAccess[]): number {
  return steps.reduce((least, { endMs }) => Math.min(least, endMs), Infinity);
}

function byVersion({ version: a = "" }: KeyAccess, { version: b = "" }: KeyAccess): number {
  return a < b ? -1 : +(a > b);
}
