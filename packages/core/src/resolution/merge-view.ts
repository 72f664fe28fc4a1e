/**
 * A merge as a person sees it: the parts of a value, who changed each, and which of them are questions. The node makes
 * the view, and the console and the terminal turn a person's picks into the result here. All values are texts, so that
 * no number is rounded on the way.
 */
import { layOutLike } from "./json-layout.js";
import { canonicalJson, isJsonList, parseJson } from "../merging/values/json.js";
import type { Choice } from "./write-back.js";

/**
 * - `same`: all versions agree, and no version is known to have changed it.
 * - `merged`: changed without a conflict, and in the result.
 * - `ruled`: a conflict that the path's rule has decided.
 * - `conflict`: changed in different ways. A question.
 * - `unknown`: the versions differ, and do not say which of them changed it. A question.
 */
export const partStates = ["same", "merged", "ruled", "conflict", "unknown"] as const;
export type PartState = (typeof partStates)[number];

/** JSON on one line, or lines of a text with line feeds. Null: the field or the element is not there. */
export type PartValue = string | null;

interface Placed {
  /** Unique in the view. In JSON it is the path, so it stays the same when another version arrives. */
  readonly id: string;
  /** The name of a field; what identifies an element (`pen`, `id 7`); the lines of a text (`lines 3-5`); empty for the root. */
  readonly name: string;
  /** For an element of a list: the JSON that identifies it. */
  readonly identity?: string;
  /** What people call an element: its title, name or text. Unique in its list. */
  readonly label?: string;
}

/** A field, an element of a list, or some lines of a text. */
export interface Part extends Placed {
  readonly state: PartState;
  /** What stood there before the versions parted. Left out if that is not known, and for `same`. */
  readonly ancestor?: PartValue;
  /** One for each version. Empty for `same`. */
  readonly values: readonly PartValue[];
  /** The places of the versions that are known to have changed it. */
  readonly changedBy: readonly number[];
  /** Left out for a question. */
  readonly result?: PartValue;
  /** The rule that decided a part which is `ruled`. */
  readonly rule?: string;
  /** For a question about lists whose elements have no identity: the elements of all, each once. */
  readonly joined?: string | undefined;
  /** It is the `order` of a group. */
  readonly isOrder?: true;
  /** For an order: the labels of the elements, by their identities. */
  readonly labels?: Readonly<Record<string, string>>;
  /** For a question in JSON: the place of a version with the newest candidate, which a document shows. */
  readonly newest?: number;
  /** For a question in JSON: when each version's value was set, in milliseconds since the epoch. Null if it is no candidate. */
  readonly setAt?: readonly (number | null)[];
  /** For a question in JSON: the name of the client that set each of these values, or null. */
  readonly writers?: readonly (string | null)[];
  /** For a question in JSON, in a linked bucket: the site at which each of these values was set, or null. */
  readonly sites?: readonly (string | null)[];
  /** For a question about a timestamp: the path at which the rule `newest` would decide it and its like. */
  readonly rulePath?: string;
}

/** An object, a list or a text in which the versions differ. Its parts are in the order of the result. */
export interface Group extends Placed {
  readonly of: "object" | "list" | "text";
  readonly parts: readonly (Part | Group)[];
  /** For a list whose versions disagree about the order. Its values are JSON lists of the elements' identities. */
  readonly order?: Part;
}

export interface MergeView {
  readonly kind: "json" | "text";
  /** The whole value before the versions parted; null if it is not known, or if the key did not exist. */
  readonly ancestor: string | null;
  readonly root: Part | Group;
  /** The number of parts that are `conflict` or `unknown`. */
  readonly questions: number;
  /** The place of the version whose layout and line ends the result has. */
  readonly like: number;
  /** The values of a question have the undisputed changes of all versions, so taking a version's answers is not taking that version. */
  readonly woven?: true;
}

/** The place of a version, or a value that the person has typed. */
export type PartPick = number | { readonly value: PartValue };
/** By the id of a part. Any part that is not `same` can be picked, also one that is no question. */
export type Picks = ReadonlyMap<string, PartPick>;

/** What people call the version at this place: A, B, …, Z, AA. */
export function letterOf(at: number): string {
  const last = String.fromCharCode(65 + (at % 26));
  return at < 26 ? last : letterOf(Math.floor(at / 26) - 1) + last;
}

export function isGroup(part: Part | Group): part is Group {
  return "parts" in part;
}

export function isQuestion({ state }: Part): boolean {
  return state === "conflict" || state === "unknown";
}

/** A part, and the names of the groups around it, the outermost first and without the root. */
export interface Row {
  readonly part: Part;
  readonly within: readonly string[];
  /** The identity of the element whose field it is. */
  readonly element?: string | undefined;
}

/** All parts, from top to bottom. The order of a list follows its elements. */
export function rowsOf(root: Part | Group): readonly Row[] {
  const rows: Row[] = [];
  const visit = (node: Part | Group, within: readonly string[], element?: string): void => {
    if (!isGroup(node)) return void rows.push({ part: node, within, element });
    const inner = node === root ? within : [...within, node.label ?? node.name];
    for (const part of node.parts) visit(part, inner, node.identity);
    if (node.order !== undefined) visit(node.order, inner);
  };
  visit(root, []);
  return rows;
}

/** Such as `todos › Buy milk › due`. */
export function nameOfRow({ part, within }: Row, separator = " › "): string {
  return [...within, part.label ?? part.name].join(separator) || "the value";
}

/** A value of the part for people to read: an order names its elements by their labels. */
export function labelled<Value extends PartValue | undefined>({ labels }: Part, value: Value): Value | string {
  const parsed = labels && typeof value === "string" ? parseJson(value) : undefined;
  if (!parsed?.ok || !isJsonList(parsed.value)) return value;
  return canonicalJson(parsed.value.map((identity) => labels?.[canonicalJson(identity)] ?? identity));
}

/** What the result has for a part; undefined for a question without a pick. */
export function valueOfPart(part: Part, picks: Picks): PartValue | undefined {
  const pick = picks.get(part.id);
  if (pick === undefined) return part.result;
  return typeof pick === "number" ? part.values[pick] : pick.value;
}

/**
 * What the picks come to, for `writeBack`; undefined while a question has no pick. Without picks and questions, this is
 * the value that `resolvers.threeWay()` gives. `shown`: the values of the versions.
 */
export function choiceOfPicks(
  { kind, root, like, woven }: MergeView,
  picks: Picks,
  shown: readonly { readonly value: string }[],
): Choice | undefined {
  const parts = rowsOf(root).flatMap(({ part }) => (part.state === "same" ? [] : [part]));
  if (parts.some((part) => valueOfPart(part, picks) === undefined)) return undefined;
  // A person who has picked one version everywhere has taken it, with its type and its expiry.
  const [first] = picks.values();
  const isAllOf = (at: number): boolean => parts.every((part) => valueOfPart(part, picks) === part.values[at]);
  if (typeof first === "number" && woven !== true && isAllOf(first)) return { kind: "take", from: first };
  const text = assembled(root, picks) ?? "";
  if (kind === "text") return { kind: "edit", from: like, text };
  return { kind: "merge", from: like, text: layOutLike(text, shown[like]?.value ?? "") };
}

/** That version's answer to each question. To take a carried version whole would lose the last write, which only one has. */
export function answersOf({ root }: MergeView, version: number): Picks {
  return new Map(rowsOf(root).flatMap(({ part }) => (isQuestion(part) ? [[part.id, version]] : [])));
}

/** Versions as they are named in a view. The writer and the site of a carried version need not have set its candidates. */
export function namedVersions<Version extends { readonly origin: { readonly writer?: string } }>({
  siblings,
  carried,
}: {
  readonly siblings: readonly Version[];
  readonly carried?: boolean;
}): readonly Version[] {
  return carried === true
    ? siblings.map((each) => ({ ...each, origin: { ...each.origin, writer: undefined, site: undefined } }))
    : siblings;
}

/** Who stands for a version: the writers who set its conflicting values, or else its own writer, unless that has only carried them. */
export function nameOfVersion(
  { setBy = [], origin }: { readonly setBy?: readonly string[]; readonly origin: { readonly writer?: string } },
  isCarried = false,
): string | undefined {
  return setBy.length > 0 ? setBy.join(", ") : isCarried ? undefined : origin.writer;
}

/** The value of a part or a group, without layout. Questions without a pick are left out. */
export function assembled(node: Part | Group, picks: Picks): PartValue {
  if (!isGroup(node)) return valueOfPart(node, picks) ?? null;
  const texts = ordered(node, picks).flatMap((part) => {
    const text = assembled(part, picks);
    if (text === null) return [];
    return [node.of === "object" ? `${JSON.stringify(part.name)}:${text}` : text];
  });
  if (node.of === "text") return texts.join("");
  return node.of === "object" ? `{${texts.join(",")}}` : `[${texts.join(",")}]`;
}

/** Elements that the picked order does not name follow their predecessors. */
function ordered({ parts, order }: Group, picks: Picks): readonly (Part | Group)[] {
  const picked = parseJson((order !== undefined && picks.has(order.id) && valueOfPart(order, picks)) || "null");
  if (!picked.ok || !isJsonList(picked.value)) return parts;
  const places = new Map(picked.value.map((identity, at) => [canonicalJson(identity), at]));
  let last = -1;
  const placed = parts.map((part) => ({ part, place: (last = places.get(part.identity ?? "") ?? last) }));
  return placed.sort((a, b) => a.place - b.place).map(({ part }) => part);
}
