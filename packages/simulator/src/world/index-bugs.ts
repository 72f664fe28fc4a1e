/** Mistakes that a find could have. The simulator injects them from outside, by wrapping the node's storage and two of its functions. */
import { documentIndexes, spaces } from "@kvorum/core";
import type { IndexDefinition, IndexValue, Node, PageItem, Primitives, Storage } from "@kvorum/core";

export const indexBugs = {
  "found-at-sibling": "a find shows a document where one of its siblings would stand, instead of their merge (I1001)",
  "index-misses-sum": "an index merges siblings without the bucket's rules (I1001)",
  "index-outlives-rule": "an index is not built again when a merge rule changes (I1003)",
  "build-loses-write": "a write adds no entries to an index that is being built (I558)",
  "numbers-as-text": "an index sorts numbers as text, so that 10 comes before 9 (I1002)",
  "negative-zero-apart": "an index tells −0 from 0 (I1002)",
  "cursor-skips-equals": "a cursor continues behind all documents that have the same values (I1000)",
} as const;
export type IndexBug = keyof typeof indexBugs;

type Bugs = Pick<ReadonlySet<IndexBug>, "has">;
type NumberBug = (value: unknown) => unknown;

/** What the index and its queries take a value for. */
function numberBugIn(bugs: Bugs): NumberBug | undefined {
  if (bugs.has("numbers-as-text")) return (value) => (typeof value === "number" ? String(value) : value);
  if (bugs.has("negative-zero-apart")) return (value) => (Object.is(value, -0) ? -Number.MIN_VALUE : value);
  return undefined;
}

export function documentIndexesWith(bugs: Bugs): typeof documentIndexes {
  return (primitives, bucket, release02) => {
    const right = documentIndexes(primitives, bucket, release02);
    const spoil = ([name, index]: [string, IndexDefinition]): [string, IndexDefinition] => {
      const unruled = (): Required<IndexDefinition> =>
        documentIndexes(primitives, { ...bucket, merge: {} }, release02).get(name) as Required<IndexDefinition>;
      const numberBug = numberBugIn(bugs);
      if (bugs.has("found-at-sibling")) return [name, { ...index, mergedOf: () => undefined }];
      if (bugs.has("index-misses-sum")) return [name, { ...unruled(), id: index.id }];
      if (bugs.has("index-outlives-rule")) return [name, { ...index, id: unruled().id }];
      return [name, numberBug === undefined ? index : withNumbers(primitives, index, numberBug)];
    };
    return new Map([...right].map(spoil));
  };
}

function withNumbers({ text }: Primitives, index: IndexDefinition, numberBug: NumberBug): IndexDefinition {
  return {
    ...index,
    keysOf({ value, contentType }, key) {
      const json = JSON.stringify(JSON.parse(text.decode(value, 0, value.length), (_, each) => numberBug(each)));
      const bytes = new Uint8Array(3 * json.length);
      return index.keysOf({ value: bytes.subarray(0, text.encodeInto(json, bytes, 0)), contentType }, key);
    },
  };
}

/** Call it before the node begins. */
export function injectIndexBugs(bugs: Bugs, node: Node, storage: Storage): void {
  if (bugs.has("build-loses-write")) loseWritesDuringBuilds(node, storage);
  if (bugs.has("cursor-skips-equals")) skipEquals(node);
  const numberBug = numberBugIn(bugs) as (<T extends IndexValue | undefined>(value: T) => T) | undefined;
  if (numberBug === undefined) return;
  const find = node.find.bind(node);
  node.find = ({ equal, start, end, ...query }, ...rest) =>
    find({ ...query, equal: equal?.map(numberBug), start: numberBug(start), end: numberBug(end) }, ...rest);
}

function loseWritesDuringBuilds(node: Node, storage: Storage): void {
  const apply = storage.apply.bind(storage);
  storage.apply = (batch, ...rest) => {
    const { records = [], entries } = batch;
    if (records.length === 0 || entries === undefined || node.order.unfinished.length === 0)
      return apply(batch, ...rest);
    const added = entries.added.filter(([space]) => space !== spaces.index);
    return apply({ ...batch, entries: { ...entries, added } }, ...rest);
  };
}

function skipEquals(node: Node): void {
  const find = node.find.bind(node);
  /** By cursor, the index key of the result before it. */
  const before = new Map<string | null | undefined, string>();
  // A position ends with a mark, and the id behind its slash.
  const indexKeyOf = ({ id, position }: PageItem, bucket: string): string =>
    String(position?.subarray(0, bucket.length - id.length));
  node.find = (query, options, reply) =>
    find(query, options, (page) => {
      if (!page.ok) return reply(page);
      const { items, cursor } = page.value;
      const [skipped, last] = [before.get(query.cursor), items.at(-1)];
      if (last !== undefined) before.set(cursor, indexKeyOf(last, query.bucket));
      reply({ ok: true, value: { cursor, items: items.filter((item) => indexKeyOf(item, query.bucket) !== skipped) } });
    });
}
