/** The attributes of a table's items, which are stored as DynamoDB's JSON, as text for people. */
import type { KeyName } from "../../../data/names.js";
import type { ListedItem, Version } from "../types.js";
import type { KeyAttribute, Table } from "./types.js";

/** One member, whose name is the type: `{ "N": "4.5" }`. */
type AttributeValue = Readonly<Record<string, unknown>>;
export type Item = ReadonlyMap<string, AttributeValue>;

const PLAIN_NAME = /^[\p{L}\p{N}_.-]+$/u;

/** The item in the newest version; empty if the key has no version. */
export function itemIn(siblings: readonly Version[]): Item {
  const newest = siblings
    .filter(({ deleted }) => deleted !== true)
    .toSorted((a, b) => a.timestamp - b.timestamp)
    .at(-1);
  return new Map(Object.entries(JSON.parse(newest?.value ?? "{}") as Record<string, AttributeValue>));
}

/** The item as SDKs see it. Of one that is deleted for them, only its key. */
export function listedItem({ key }: Table, { siblings, merged }: ListedItem): Item {
  if (merged === undefined) return itemIn(siblings);
  if (merged !== null) return new Map(Object.entries(merged));
  return new Map(
    [...itemIn(siblings)].filter(([name]) => [...key.hash, ...key.range].some((each) => each.name === name)),
  );
}

export function typeOf(value: AttributeValue): string {
  return Object.keys(value)[0] ?? "";
}

/** Marks that change the direction of text are escaped: they would turn the brackets and neighbours round, too. */
function quoted(text: string): string {
  return JSON.stringify(text).replace(
    /[\u202a-\u202e\u2066-\u2069]/g,
    (mark) => `\\u${mark.charCodeAt(0).toString(16)}`,
  );
}

/** Strings have quotes only within a list, a set or a map, or if they are blank. Numbers keep all their digits. */
export function textOf(value: AttributeValue | undefined, isInner = false): string {
  const [type, content] = Object.entries(value ?? {})[0] ?? [];
  switch (type) {
    case undefined:
      return "";
    case "S":
      return isInner || (content as string).trim() === "" ? quoted(content as string) : (content as string);
    case "B":
      return content === "" ? "(no bytes)" : (content as string);
    case "NULL":
      return "null";
    case "L":
      return `[${(content as AttributeValue[]).map((each) => textOf(each, true)).join(", ")}]`;
    case "M": {
      const members = Object.entries(content as Record<string, AttributeValue>);
      return `{${members.map(([name, each]) => `${PLAIN_NAME.test(name) ? name : quoted(name)}: ${textOf(each, true)}`).join(", ")}}`;
    }
    case "SS":
    case "NS":
    case "BS":
      return `{${(content as string[]).map((each) => textOf({ [type.charAt(0)]: each }, true)).join(", ")}}`;
    default:
      return String(content);
  }
}

/** The stored names of numbers and bytes are not readable, so they are taken from the item. */
export function withTable(name: KeyName, { name: table, key }: Table, item: Item): KeyName {
  const read = ([attribute]: readonly KeyAttribute[], stored: string | undefined): string | undefined =>
    attribute && stored !== undefined
      ? item.has(attribute.name)
        ? textOf(item.get(attribute.name))
        : stored
      : undefined;
  return { ...name, table: { name: table, key: read(key.hash, name.key) ?? "", sort: read(key.range, name.sort) } };
}

/** The key attributes, then those that most of the items have. */
export function columnsOf({ key }: Table, items: readonly Item[]): string[] {
  const keys = [...key.hash, ...key.range].map(({ name }) => name);
  const counts = new Map<string, number>();
  for (const item of items) for (const name of item.keys()) counts.set(name, (counts.get(name) ?? 0) + 1);
  const others = [...counts].filter(([name]) => !keys.includes(name)).sort((a, b) => b[1] - a[1]);
  return [...keys, ...others.map(([name]) => name)];
}
