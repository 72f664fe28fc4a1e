/** The rows for documents: the buckets that each needs, their history of edits, and the call that is measured. */
import type { Kvorum } from "@kvorum/client";
import type { Target } from "../../../packages/server/dist/cli/bench/load.js";
import { repeat, timed } from "../measure.js";
import type { RowName } from "../rows.js";
import { filledOnce, type SystemOptions } from "./system.js";

/** More than a version can pass on receipts for, so that a key is as costly as it will ever be. */
const EARLIER_PATCHES = 40;
/** Several times the requests in flight, so that two requests seldom meet at one key. */
const SMALL_KEYS = 512;
const LARGE_KEYS = 16;
const LIST_BYTES = 100_000;
const BOARD_ITEMS = 400;
const LINE_BYTES = 80;
export const DOCUMENTS = "bench-documents";
export const COUNTERS = "bench-counters";

interface Line {
  readonly article: string;
  readonly title: string;
  readonly qty: number;
  readonly cents: number;
}
export interface Order {
  readonly status: string;
  readonly visits: number;
  readonly lines: readonly Line[];
}
interface Board {
  readonly status: string;
  readonly cards: readonly { readonly id: string; readonly title: string; readonly column: string }[];
}
type Call = (key: string) => Promise<unknown>;
type Prepare = () => Promise<Target>;

const lineOf = (n: number): Line => ({
  article: `number-${n}`,
  title: `The article with number ${n}`,
  qty: 1,
  cents: 995,
});

/** A document of about so many bytes of JSON. Its lines have no `id`. */
export function orderOf(bytes: number): Order {
  const lines = Array.from({ length: Math.floor(bytes / LINE_BYTES) }, (_, n) => lineOf(n));
  return { status: "new", visits: 0, lines };
}

/** A target that makes one call for every kind of operation. */
export function targetOfCall(call: Call): Target {
  const operation = async (key: string): Promise<void> => {
    if ((await call(key)) === undefined) throw new Error(`${key} was loaded, but is not found`);
  };
  return { read: operation, update: operation, modify: operation };
}

export function documentRows(name: string, client: Kvorum, options: SystemOptions): Partial<Record<RowName, Prepare>> {
  const first = orderOf(options.valueBytes);
  const plain = client.documents<Order>(DOCUMENTS);
  const counted = client.documents<Order>(COUNTERS);
  const boards = client.documents<Board>("bench-boards");
  let step = 0;
  const visit = (old = first): Order => ({ ...old, visits: old.visits + 1 });
  const get: Call = (key) => plain.get(key);
  const patch: Call = (key) => plain.patch(key, { status: `step ${++step}` });
  const increment: Call = (key) => counted.patch(key, { increment: { "/visits": 1 } });

  /** Rows on all records, with the keys of the load generator. */
  const onAll = (bucket: typeof plain, what: string): ((call: Call) => Prepare) => {
    const putFirst = targetOfCall((key) => bucket.put(key, first));
    const filled = filledOnce(`${name}, ${what}`, putFirst, options);
    return (call) => () => filled().then(() => targetOfCall(call));
  };
  /** Rows on a few keys, which take turns. `history` gives each key its past. */
  const onFew = (what: string, keysMax: number, history: Call): ((call: Call) => Prepare) => {
    const keys = Math.min(keysMax, options.records);
    const fill = async (): Promise<void> => {
      const [seconds] = await timed(() => repeat(keys, (number) => history(`${what}-${number}`)));
      console.error(`${name}, ${what}: ${keys} keys prepared in ${seconds.toFixed(1)} s`);
    };
    let filled: Promise<void> | undefined;
    let turn = 0;
    return (call) => () => (filled ??= fill()).then(() => targetOfCall(() => call(`${what}-${turn++ % keys}`)));
  };
  const often =
    (bucket: typeof plain, call: Call): Call =>
    (key) =>
      bucket.put(key, first).then(() => repeat(EARLIER_PATCHES, () => call(key), 1));
  const editEachCard: Call = async (key) => {
    const cards = Array.from({ length: BOARD_ITEMS }, (_, n) => ({
      id: `card-${n}`,
      title: `Something to do, number ${n}`,
      column: "open",
    }));
    const board: Board = { status: "new", cards };
    await boards.put(key, board);
    for (const { id } of cards)
      await boards.update(key, (old = board) => ({
        ...old,
        cards: old.cards.map((card) => (card.id === id ? { ...card, column: "done" } : card)),
      }));
  };

  const underSum =
    (prepare: Prepare): Prepare =>
    () =>
      client.configure(COUNTERS, { merge: { "/visits": "sum" } }).then(prepare);

  const documents = onAll(plain, "documents");
  const counters = onAll(counted, "counters");
  const patched = onFew("patched", SMALL_KEYS, often(plain, patch));
  const incremented = onFew("incremented", SMALL_KEYS, often(counted, increment));
  const lists = onFew("list", LARGE_KEYS, (key) => plain.put(key, orderOf(LIST_BYTES), { timeout: 60_000 }));
  const edited = onFew("edited", LARGE_KEYS, editEachCard);
  return {
    "document-get": documents(get),
    "document-patch": documents(patch),
    "document-update": documents((key) => plain.update(key, visit)),
    "document-increment": underSum(counters(increment)),
    "sum-update": underSum(counters((key) => counted.update(key, visit))),
    "often-get": patched(get),
    "often-patch": patched(patch),
    "often-increment": underSum(incremented(increment)),
    append: lists((key) => plain.update(key, (old = first) => ({ ...old, lines: [...old.lines, lineOf(-++step)] }))),
    "edited-patch": edited((key) => boards.patch(key, { status: `step ${++step}` })),
  };
}
