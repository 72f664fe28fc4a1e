/** The bucket `b` of a test cluster, with a sorted map beside it that says what its reads must show. */
import { compareBytes } from "../../../src/base/bytes.js";
import type { Outcome } from "../../../src/base/failure.js";
import { isConsistentKind, isOrderedKind, type KeyKind } from "../../../src/base/key-id.js";
import type {
  IndexDefinition,
  IndexQuery,
  ItemPage,
  PageItem,
  RangeQuery,
  ScanQuery,
} from "../../../src/node/api/ranges.js";
import type { KeyPage } from "../../../src/node/api/api.js";
import type { KeyQuery } from "../../../src/node/lists/key-lister.js";
import type { NodeSettings } from "../../../src/node/api/settings.js";
import { CURRENT_CONTEXT } from "../../../src/versions/context-token.js";
import { valued } from "../../../src/versions/key-state.js";
import type { PutDone } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";

/** They would bring an owner what a test keeps from it. */
export const UNREPAIRED = { hints: false, readRepair: false, antiEntropy: false };

type Asked<Query> = Omit<Query, "bucket" | "limit"> & { readonly limit?: number };
export type Query = Asked<RangeQuery> | Asked<ScanQuery> | Asked<IndexQuery>;

export interface Row {
  readonly key: string;
  readonly sort: string | undefined;
  readonly values: readonly string[];
}

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
export const compareTexts = (a: string, b: string): number => compareBytes(utf8(a), utf8(b));

/** The index key of the value `red,7,…` is `red` and `7`. A value without a comma has none. */
export const BY_PARTS: IndexDefinition = {
  id: "parts",
  keysOf({ value }) {
    const parts = new TextDecoder().decode(value).split(",");
    return parts.length < 2 ? [] : [parts.slice(0, 2)];
  },
};

export class Shelf {
  readonly cluster: TestCluster;
  readonly #rows = new Map<string, Row>();
  indexes: readonly IndexDefinition[] = [];

  constructor(
    readonly kind: KeyKind,
    {
      members = 3,
      seed = 1,
      readDelayMs = 0,
      ...settings
    }: Partial<NodeSettings & Record<"members" | "seed" | "readDelayMs", number>> = {},
    more: TestCluster["more"] = {},
  ) {
    this.cluster = new TestCluster(seed, { gossipIntervalMs: 250, ...settings }, undefined, readDelayMs);
    this.cluster.more = { ...more, indexesOf: (bucket) => (bucket === "b" ? this.indexes : []) };
    for (let i = 1; i <= members; i++) this.cluster.start(`n${i}`);
    this.cluster.settle();
    this.create();
  }

  create(): void {
    const change = {
      ...(isConsistentKind(this.kind) && { consistency: "consistent" as const }),
      ...(isOrderedKind(this.kind) && { ordered: true }),
    };
    valueOf(this.cluster.wait<Outcome<unknown>>((done) => this.cluster.node("n1").setBucketConfig("b", change, done)));
  }

  get rows(): Row[] {
    return [...this.#rows.values()];
  }

  keyOf(key: string, sort?: string) {
    return this.cluster.node("n1").keyOf("b", key, this.kind, sort);
  }

  ownersOf(key: string): readonly string[] {
    return this.cluster.node("n1").placement(this.keyOf(key).partition).reads;
  }

  /** Replaces the item's values, deletes them, or with `isBlind` adds a sibling. */
  write(by: string, key: string, sort: string | undefined, value: string | undefined, isBlind = false): void {
    const context = isBlind || isConsistentKind(this.kind) ? new Uint8Array() : CURRENT_CONTEXT;
    const command = this.cluster.putCommand(key, value, { id: this.keyOf(key, sort).id, context, sloppy: false });
    const node = this.cluster.node(by);
    const request = node.request(command.id, { via: "client", timeoutMs: 9_000 });
    valueOf(this.cluster.wait<Outcome<PutDone>>((done) => node.put(request, command, done)));
    const name = JSON.stringify([key, sort]);
    const kept = isBlind ? (this.#rows.get(name)?.values ?? []) : [];
    if (value === undefined) this.#rows.delete(name);
    else this.#rows.set(name, { key, sort, values: [...kept, value].sort() });
  }

  /** Many items of one key at once, with the sort keys 00000, 00001, … */
  fill(key: string, items: number, value = "v"): void {
    let open = items;
    for (let at = 0; at < items; at++) {
      const sort = String(at).padStart(5, "0");
      this.cluster.begin("n1", key, value, (outcome) => (open -= outcome.ok ? 1 : 0), { id: this.keyOf(key, sort).id });
      this.#rows.set(JSON.stringify([key, sort]), { key, sort, values: [value] });
      if (at % 200 === 199 || at === items - 1)
        this.cluster.timeline.until(() => open === items - at - 1, 5_000, "the writes");
    }
  }

  begin(by: string, asked: Query, done: (page: Outcome<ItemPage>) => void, timeoutMs = 5_000): void {
    const { ranges, indexes } = this.cluster.node(by);
    const query = { bucket: "b", limit: 100, ...asked };
    const options = { via: "client", timeoutMs } as const;
    if ("index" in query) indexes.query(query, options, done);
    else if ("key" in query) ranges.range(query, options, done);
    else ranges.scan(query, options, done);
  }

  page(by: string, query: Query, timeoutMs?: number): Outcome<ItemPage> {
    return this.cluster.wait((done) => this.begin(by, query, done, timeoutMs));
  }

  /** All pages, each through the next of these members. */
  read(through: readonly string[], query: Query): Row[] {
    const rows: Row[] = [];
    let cursor: string | null | undefined;
    for (let pages = 0; cursor !== null; pages++) {
      const page: ItemPage = valueOf(this.page(through[pages % through.length] as string, { ...query, cursor }));
      if (page.items.length > (query.limit ?? 100) || pages > 5_000)
        throw new Error("a page is too long, or none is the last");
      rows.push(...page.items.map((item) => this.rowOf(item)));
      cursor = page.cursor;
    }
    return rows;
  }

  keys(by: string, query: Partial<KeyQuery>): Outcome<KeyPage> {
    const asked = { bucket: "b", prefix: "", limit: 100, ...query };
    return this.cluster.wait((done) => this.cluster.node(by).listKeys(asked, 5_000, done));
  }

  /** The keys of all pages of a list, each page through the next of these members. */
  list(through: readonly string[], query: Partial<KeyQuery>): string[] {
    const keys: string[] = [];
    let cursor: string | null | undefined;
    for (let pages = 0; cursor !== null; pages++) {
      if (pages > 5_000) throw new Error("no page is the last");
      const page: KeyPage = valueOf(
        this.keys(through[pages % through.length] as string, { ...query, ...(cursor && { cursor }) }),
      );
      keys.push(...page.keys);
      cursor = page.cursor;
    }
    return keys;
  }

  rowOf({ key, sort, got, value }: PageItem): Row {
    const state = this.cluster.stateOf({ ok: true, value: got });
    const values = valued(state).map((each) => this.cluster.text(each.value));
    // A tombstone is a sibling too.
    if ((value && this.cluster.text(value)) !== (state.siblings.length === 1 ? values[0] : undefined))
      throw new Error("another value");
    return { key, sort, values: values.sort() };
  }

  /** Runs `step` while a member is down. It gets the names of the others. */
  without(name: string, step: (others: string[]) => void): void {
    this.cluster.kill(name);
    // The others notice that its connections are closed.
    this.cluster.timeline.run(50);
    step([...this.cluster.members.keys()].filter((other) => other !== name));
    this.cluster.restart(name);
    this.cluster.settle();
    this.cluster.timeline.run(1_500);
  }
}
