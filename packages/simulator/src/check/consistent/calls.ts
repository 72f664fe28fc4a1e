/**
 * What clients asked of consistent buckets and what they were told, as plain data. The checkers of this folder know nothing else, so they judge
 * simulated runs and real processes alike.
 */
import type { Excuse } from "../../excuses.js";

export interface Value {
  /** The put that wrote it, so that a read tells which write it saw. An increment cannot leave its name. */
  readonly by?: string;
  readonly amount: number;
}

/** An increment as a patch, for values that {@link valueIn} reads. */
export const INCREMENT = '{"increment":{"/added":1}}';

/** Reads a stored value: the JSON of a put's {@link Value}, and perhaps increments since. */
export function valueIn(json: string): Value {
  const { by = "", amount = 0, added } = JSON.parse(json) as Partial<Value> & { readonly added?: number };
  return added === undefined ? { by, amount } : { amount: amount + added };
}

/** What a call asks of one key. Versions are texts in whose alphabetical order later ones follow earlier ones. */
export interface Access {
  readonly key: string;
  /** `increment` adds one to the amount, which is 0 in an absent key. `check` has only a condition. */
  readonly action: "get" | "check" | "put" | "delete" | "increment";
  /** What a put writes. Default: 0. */
  readonly amount?: number;
  readonly ttlSeconds?: number;
  readonly ifVersion?: string;
  readonly ifAbsent?: boolean;
}

/** What a call was told about one key. */
export interface Told {
  /** Of the value that was read or written. A get that found nothing has neither this nor a value. */
  readonly version?: string;
  /** What a get found, or what an increment made. */
  readonly value?: Value;
  /** In a refused call: whether this key's condition failed. */
  readonly hasFailed?: boolean;
}

/** One request with all its attempts. A transaction has several accesses, each to another key. */
export interface Call {
  /** Unique, except that a call which is sent again after it was done has the name of the first. */
  readonly name: string;
  /** The members that its attempts went to. */
  readonly nodes: readonly string[];
  readonly accesses: readonly Access[];
  readonly startMs: number;
  readonly endMs: number;
  /** `refused`: a condition failed. `not-done`: it failed without effect. `unknown`: it may take effect, also after its end. */
  readonly outcome: "done" | "refused" | "not-done" | "unknown";
  /** One for each access, if the call was done or refused. */
  readonly told: readonly Told[];
  /** The last error, for people. */
  readonly failure?: string;
  readonly isRepeat?: boolean;
}

/** A violation, with the few calls that contradict each other. */
export interface Contradiction {
  readonly invariant: string;
  readonly why: string;
  readonly calls: readonly Call[];
  readonly excuse?: Excuse;
}

/** An answer that shows a write of a key: its own acknowledgement, or a read of its value. */
export interface Sighting {
  readonly call: Call;
  readonly version: string;
}

/** All sightings, by key and then by the name of the write. */
export type Sightings = ReadonlyMap<string, ReadonlyMap<string, readonly Sighting[]>>;

export function sightingsOf(calls: readonly Call[]): Sightings {
  const byKey = new Map<string, Map<string, Sighting[]>>();
  for (const call of calls.filter(({ outcome }) => outcome === "done")) {
    for (const [at, access] of call.accesses.entries()) {
      const { version, value } = call.told[at] ?? {};
      const writer = writesValue(access) ? call.name : value?.by;
      if (version === undefined || writer === undefined) continue;
      const ofKey = byKey.getOrInsertComputed(access.key, () => new Map());
      addTo(ofKey, writer, { call, version });
    }
  }
  return byKey;
}

/** The answer that first proved that a call took effect: its own, or that of a call which read one of its values. */
export function proofOf(call: Call, sightings: Sightings): Call | undefined {
  const seen = call.accesses.flatMap(({ key }) => sightings.get(key)?.get(call.name) ?? []).map((each) => each.call);
  return firstToEnd(call.outcome === "done" ? [call, ...seen] : seen);
}

export function firstToEnd(calls: readonly Call[]): Call | undefined {
  return calls.reduce<Call | undefined>((a, b) => (a === undefined || b.endMs < a.endMs ? b : a), undefined);
}

export function onlyReads({ accesses }: Call): boolean {
  return accesses.every(({ action }) => action === "get");
}

export function writesValue({ action }: Access): boolean {
  return action === "put" || action === "increment";
}

export function addTo<K, V>(lists: Map<K, V[]>, key: K, item: V): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}

/** The reason, and then a line for each call in the order of their start. */
export function explained({ why, calls }: Contradiction): string {
  const lines = [...new Set(calls)].sort((a, b) => a.startMs - b.startMs).map(described);
  return [why, ...lines].join("\n      ");
}

export function described({ name, nodes, accesses, startMs, endMs, outcome, told, failure }: Call): string {
  const parts = accesses.map((access, at) => [...asked(access), ...answered(access, told[at])].join(" "));
  const why = failure === undefined || outcome === "done" || outcome === "refused" ? "" : ` (${failure})`;
  return `${name}, ${startMs.toFixed(1)}–${endMs.toFixed(1)} ms through ${nodes.join(" ")}, ${outcome}${why}: ${parts.join("; ")}`;
}

function asked({ action, key, amount, ttlSeconds, ifVersion, ifAbsent }: Access): string[] {
  return [
    `${action} ${key}`,
    ...(amount === undefined ? [] : [`= ${amount}`]),
    ...(ttlSeconds === undefined ? [] : [`for ${ttlSeconds} s`]),
    ...(ifVersion === undefined ? [] : [`if at ${ifVersion}`]),
    ...(ifAbsent === true ? ["if absent"] : []),
  ];
}

function answered({ action }: Access, told: Told | undefined): string[] {
  if (told?.hasFailed !== undefined) return told.hasFailed ? ["→ failed"] : [];
  if (told?.version === undefined) return told !== undefined && action === "get" ? ["→ nothing"] : [];
  const { amount, by } = told.value ?? {};
  return ["→", `${amount ?? ""}`, by === undefined ? "" : `by ${by}`, `at ${told.version}`].filter(Boolean);
}
