/**
 * Judges what the clients of a consistent table were told. The table's stream names one order of each item's changes, so
 * nothing is searched: each answer either fits that order or does not.
 */
import { isDeepStrictEqual } from "node:util";
import type { Call } from "./sdk.js";

export type Item = Readonly<Record<string, { readonly S?: string; readonly N?: string }>>;
/** An item at one time. */
export type State = Item | undefined;

export interface StreamRecord {
  readonly userIdentity?: unknown;
  readonly dynamodb: {
    readonly Keys: Item;
    readonly OldImage?: Item;
    readonly NewImage?: Item;
    readonly SequenceNumber: string;
  };
}

/** A put or an update of one item. Each stores the id of its call in the attribute `by`. */
export interface Write {
  readonly key: string;
  /** What it must make of the item; undefined if its condition forbids the write. */
  readonly change: (before: State) => State;
}

/** The item was in such a state at some time during the call. */
interface Sight {
  readonly call: Call;
  readonly fits: (state: State) => boolean;
}

export const keyOf = (item: Item): string => `${item["pk"]?.S}/${item["sk"]?.S}`;
const writerOf = (state: State): string | undefined => state?.["by"]?.S;
const nameOf = ({ id, operation, outcome, startMs, endMs }: Call): string =>
  `${id} (${operation}, ${startMs.toFixed(1)}–${endMs.toFixed(1)} ms, ${outcome})`;

export class History {
  readonly #writes: { readonly call: Call; readonly writes: readonly Write[]; readonly isAtomic: boolean }[] = [];
  readonly #sights = new Map<string, Sight[]>();
  /** The delete that has returned an item, by that item's key and writer. */
  readonly #deletes = new Map<string, Call>();
  readonly found: string[] = [];

  wrote(call: Call, writes: readonly Write[], isAtomic = true): void {
    this.#writes.push({ call, writes, isAtomic });
    if (call.outcome === "done")
      for (const { key } of writes) this.sawSuch(call, key, (state) => writerOf(state) === call.id);
  }

  saw(call: Call, key: string, seen: State): void {
    this.sawSuch(call, key, (state) => isDeepStrictEqual(state, seen));
  }

  sawSuch(call: Call, key: string, fits: Sight["fits"]): void {
    this.#sights.getOrInsert(key, []).push({ call, fits });
  }

  deleted(call: Call, key: string, before: State): void {
    this.saw(call, key, before);
    this.saw(call, key, undefined);
    if (before === undefined) return;
    const version = `${key} ${writerOf(before)}`;
    const other = this.#deletes.get(version);
    if (other !== undefined) this.found.push(`${nameOf(call)} and ${nameOf(other)} have both deleted ${version}`);
    this.#deletes.set(version, call);
  }

  /**
   * @param items all that the table has at the end
   * @param mayExpire whether the TTL may have deleted an item
   */
  judge(stream: readonly StreamRecord[], items: readonly Item[], mayExpire: (item: Item) => boolean): void {
    const states = new Map<string, State[]>();
    for (const { dynamodb, userIdentity } of stream) {
      const { Keys, OldImage, NewImage } = dynamodb;
      const key = keyOf(Keys);
      const known = states.get(key) ?? [undefined];
      if (!isDeepStrictEqual(known.at(-1), OldImage))
        this.found.push(`${key}: the stream goes from ${writerOf(known.at(-1))} to a change of ${writerOf(OldImage)}`);
      const version = `${key} ${writerOf(OldImage)}`;
      const isExpiry = userIdentity !== undefined;
      if (isExpiry && !mayExpire(OldImage as Item)) this.found.push(`${version} has expired too early`);
      if (this.#deletes.has(version) && (isExpiry || NewImage !== undefined))
        this.found.push(`${nameOf(this.#deletes.get(version) as Call)} has not deleted ${version}`);
      states.set(key, [...known, NewImage]);
    }
    const statesOf = (key: string): State[] => states.get(key) ?? [undefined];
    const stored = new Map(items.map((item) => [keyOf(item), item]));
    for (const key of new Set([...states.keys(), ...stored.keys()]))
      if (!isDeepStrictEqual(statesOf(key).at(-1), stored.get(key)))
        this.found.push(`${key}: the stream does not end with the item of ${writerOf(stored.get(key))}`);
    for (const { call, writes, isAtomic } of this.#writes) {
      const counts = writes.map((write) => this.#countEffects(call, write, statesOf(write.key)));
      if (isAtomic && new Set(counts).size > 1) this.found.push(`${nameOf(call)} has written only some of its items`);
    }
    for (const [key, sights] of this.#sights) this.#placeSights(key, sights, statesOf(key));
  }

  #countEffects(call: Call, { key, change }: Write, states: readonly State[]): number {
    const places = states.flatMap((state, at) => (writerOf(state) === call.id ? [at] : []));
    if (places.length > (call.outcome === "refused" ? 0 : 1))
      this.found.push(`${key}: ${nameOf(call)} has taken effect ${places.length} times`);
    for (const at of places)
      if (!isDeepStrictEqual(states[at], change(states[at - 1])))
        this.found.push(`${key}: ${nameOf(call)} has made ${JSON.stringify(states.slice(at - 1, at + 1))}`);
    return places.length;
  }

  /** Each sight takes the first state that fits it, and is no older than what the calls before it have seen. */
  #placeSights(key: string, sights: readonly Sight[], states: readonly State[]): void {
    const placed: { readonly call: Call; readonly at: number }[] = [];
    for (const { call, fits } of sights.toSorted((a, b) => a.call.endMs - b.call.endMs)) {
      const earlier = placed.filter((other) => other.call.endMs < call.startMs);
      const floor = Math.max(0, ...earlier.map(({ at }) => at));
      const at = states.findIndex((state, place) => place >= floor && fits(state));
      if (at >= 0) placed.push({ call, at });
      else {
        const witness = earlier.find((other) => other.at === floor);
        const since = witness === undefined ? "" : ` since ${nameOf(witness.call)}`;
        this.found.push(`${key}: no state${since} explains ${nameOf(call)}`);
      }
    }
  }
}
