/**
 * A merge as it is shown to a person: the parts of a value, who changed each, and which of them are in conflict. The
 * node builds this view. The console and the command line use this file to turn a person's choices into the resolved
 * value. All values are kept as text, so that no number is rounded on the way.
 */
import { layOutLike } from "./json-layout.js";
import { canonicalJson, isJsonList, parseJson } from "../merging/values/json.js";
import type { Choice } from "./write-back.js";

/**
 * The outcome of a merge for one part of a value:
 * - `same`: all versions agree, and no version is known to have changed it.
 * - `merged`: it was changed without a conflict, and the change is in the result.
 * - `ruled`: it was in conflict, and the path's merge rule has chosen the result.
 * - `conflict`: it was changed in different ways. A person must choose.
 * - `unknown`: the versions differ, and do not say which of them changed it. A person must choose.
 */
export const partStates = ["same", "merged", "ruled", "conflict", "unknown"] as const;
export type PartState = (typeof partStates)[number];

/**
 * A merge is shown to a person in *parts*: the value's fields, list elements or ranges of lines. This is the content of
 * one part in one version: JSON on one line, or some lines of a text, ending with LF. Null means that the field or the
 * element is absent.
 */
export type PartValue = string | null;

interface Placed {
  /**
   * A merge is shown to a person as a tree of the value's pieces: its fields, list elements or lines of text. This
   * identifies one piece within that tree. For a JSON value it is the piece's path, so it stays the same when another
   * version arrives.
   */
  readonly id: string;
  /**
   * The name to display: a field's name, an element's ID (`pen`, `id 7`), or a range of lines (`lines 3-5`). It is
   * empty for the whole value.
   */
  readonly name: string;
  /** For an element of a list: the JSON that identifies it. */
  readonly identity?: string;
  /**
   * A friendlier name for a list element, taken from its `title`, `name` or `text` field. It is unique within the list.
   */
  readonly label?: string;
}

/**
 * A *part* of a value whose merge is shown to a person: a field, an element of a list, or some lines of a text. `state`
 * says how the merge has turned out for this part, such as `same` if no version has changed it, or `conflict`.
 */
export interface Part extends Placed {
  readonly state: PartState;
  /**
   * The value of this field, list element or range of lines before the concurrent writes. It is left out if that is not
   * known, and if no version has changed it (`state` is `same`).
   */
  readonly ancestor?: PartValue;
  /**
   * The value of this field, list element or range of lines in each version. The list is empty if no version has
   * changed it (`state` is `same`).
   */
  readonly values: readonly PartValue[];
  /** The indexes of the versions that are known to have changed this field, list element or range of lines. */
  readonly changedBy: readonly number[];
  /**
   * The value that the automatic merge gives this field, list element or range of lines. It is left out if the versions
   * conflict here, so that a person must choose.
   */
  readonly result?: PartValue;
  /**
   * If a merge rule, such as `max`, has decided between conflicting values of this part (the state `ruled`): that rule.
   */
  readonly rule?: string;
  /**
   * For a conflict between lists without ids: a list with the elements of all of them, each once, as JSON. A person is
   * offered it as a resolution.
   */
  readonly joined?: string | undefined;
  /**
   * A merge is shown to a person with one row for each field, list element or range of lines. This is set for an
   * additional row that stands for the order of a list's elements (see `Group.order`).
   */
  readonly isOrder?: true;
  /**
   * If versions disagree about the order of a list's elements, a person is shown an additional row in which to choose
   * an order. Only that row has this field: the display name of each element, by the element's ID as JSON.
   */
  readonly labels?: Readonly<Record<string, string>>;
  /**
   * For a conflict in JSON: the index of a version with the newest conflicting value, which is the one that readers of
   * the document get.
   */
  readonly newest?: number;
  /**
   * For a conflict in JSON: when each version's value was set, in milliseconds since the epoch. Null for a version
   * whose value is not among the conflicting ones.
   */
  readonly setAt?: readonly (number | null)[];
  /** For a conflict in JSON: for each version, the name of the client that set its value, or null. */
  readonly writers?: readonly (string | null)[];
  /**
   * For a conflict in JSON, in a bucket with cross-cluster replication: for each version, the site at which its value
   * was set, or null.
   */
  readonly sites?: readonly (string | null)[];
  /**
   * For a conflict about a timestamp field: the path to suggest for a merge rule `newest`, which would resolve this
   * conflict and those of the same field in other elements.
   */
  readonly rulePath?: string;
}

/** An object, a list or a text in which the versions differ. Its parts are in the order of the result. */
export interface Group extends Placed {
  readonly of: "object" | "list" | "text";
  readonly parts: readonly (Part | Group)[];
  /**
   * For a list whose versions disagree about the order of its elements: an additional row of the displayed merge, in
   * which a person chooses an order. Its values are JSON arrays of the elements' IDs.
   */
  readonly order?: Part;
}

export interface MergeView {
  readonly kind: "json" | "text";
  /** The whole value before the concurrent writes. Null if it is not known, or if the key did not exist. */
  readonly ancestor: string | null;
  readonly root: Part | Group;
  /**
   * The number of fields, list elements or ranges of lines for which a person must choose a value. The versions have
   * either changed them in different ways (`conflict`), or differ without saying which of them made the change
   * (`unknown`).
   */
  readonly questions: number;
  /** The index of the version whose indentation and line endings the resolved value gets. */
  readonly like: number;
  /**
   * Set if the values that a person is offered for some conflict are not exactly those of the stored versions, but also
   * include non-conflicting changes from the other versions. If the person then chooses the same version at every
   * conflict, the result must still be assembled from the parts. Taking that stored version as it is would lose those
   * changes.
   */
  readonly woven?: true;
}

/**
 * What a person who resolves a conflict has chosen for one field, list element or range of lines: the index of the
 * version whose value to take, or a value that the person has typed.
 */
export type PartPick = number | { readonly value: PartValue };
/**
 * The choices of a person who resolves a key's conflict. The merged value is shown in *parts* (fields, list elements or
 * ranges of lines), and the map's keys are their `id`s. A person may override any part that a version has changed, even
 * if it is not in conflict.
 */
export type Picks = ReadonlyMap<string, PartPick>;

/** The letter by which the version with this index is displayed: A, B, …, Z, AA. */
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

/**
 * One row of the displayed merge: a part, and in `within` the names of the objects and lists around it, the outermost
 * first and without the root.
 */
export interface Row {
  readonly part: Part;
  readonly within: readonly string[];
  /** If this row of the displayed merge shows a field of a list element: that element's ID, as JSON. */
  readonly element?: string | undefined;
}

/**
 * Flattens a merge that is shown to a person from a tree of nested objects and lists into rows, in the order of
 * display. There is one row for each field, list element or range of lines. If the versions disagree about a list's
 * order, the row for that order comes after the list's elements.
 */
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

/** The display name of a row, including the objects and lists around it, such as `todos › Buy milk › due`. */
export function nameOfRow({ part, within }: Row, separator = " › "): string {
  return [...within, part.label ?? part.name].join(separator) || "the value";
}

/**
 * Formats for display one value of a field, list element or range of lines in a merge. If the value stands for the
 * order of a list's elements, their IDs are replaced by their display names (`labels`). Any other value is returned
 * unchanged.
 */
export function labelled<Value extends PartValue | undefined>({ labels }: Part, value: Value): Value | string {
  const parsed = labels && typeof value === "string" ? parseJson(value) : undefined;
  if (!parsed?.ok || !isJsonList(parsed.value)) return value;
  return canonicalJson(parsed.value.map((identity) => labels?.[canonicalJson(identity)] ?? identity));
}

/**
 * The value that one field, list element or range of lines (`part`) will have once the key's conflict is resolved: the
 * person's choice if there is one, and otherwise the value from the automatic merge. Undefined for a conflict for which
 * nothing is chosen yet.
 */
export function valueOfPart(part: Part, picks: Picks): PartValue | undefined {
  const pick = picks.get(part.id);
  if (pick === undefined) return part.result;
  return typeof pick === "number" ? part.values[pick] : pick.value;
}

/**
 * Turns a person's choices for single fields, list elements or ranges of lines (`picks`) into the resolution of the
 * whole key, to pass to `writeBack`. Undefined while some conflict has no choice.
 *
 * A person may also override a change that has merged without a conflict. If nothing is in conflict and nothing is
 * overridden, the value is the one that `resolvers.threeWay()` gives. `shown` has the values of the versions.
 */
export function choiceOfPicks(
  { kind, root, like, woven }: MergeView,
  picks: Picks,
  shown: readonly { readonly value: string }[],
): Choice | undefined {
  const parts = rowsOf(root).flatMap(({ part }) => (part.state === "same" ? [] : [part]));
  if (parts.some((part) => valueOfPart(part, picks) === undefined)) return undefined;
  // If the person has chosen the same version wherever the versions differ, take that version unchanged, with its
  // content type and its expiry.
  const [first] = picks.values();
  const isAllOf = (at: number): boolean => parts.every((part) => valueOfPart(part, picks) === part.values[at]);
  if (typeof first === "number" && woven !== true && isAllOf(first)) return { kind: "take", from: first };
  const text = assembled(root, picks) ?? "";
  if (kind === "text") return { kind: "edit", from: like, text };
  return { kind: "merge", from: like, text: layOutLike(text, shown[like]?.value ?? "") };
}

/**
 * The choices that resolve every conflict in favor of the version with the index `version`, and keep the merged result
 * everywhere else.
 *
 * This is used instead of taking that whole version if a later write has kept the conflicts open. Such a write stores
 * one version for each conflicting value, but puts its own changes to the rest of the document into only one of them.
 * Taking another of those versions as it is would lose these changes.
 */
export function answersOf({ root }: MergeView, version: number): Picks {
  return new Map(rowsOf(root).flatMap(({ part }) => (isQuestion(part) ? [[part.id, version]] : [])));
}

/**
 * A key's versions as they should be labelled for a person. If a later write has stored the conflicting values again
 * (`carried`), each version names the writer and site of that write, which need not be the ones that set its value. The
 * writer and site are then left out.
 */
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

/**
 * The writers' names to display for a version: the clients that set its conflicting values (`setBy`), if known.
 * Otherwise it is the version's own writer, unless that has only stored the values again (`isCarried`).
 */
export function nameOfVersion(
  { setBy = [], origin }: { readonly setBy?: readonly string[]; readonly origin: { readonly writer?: string } },
  isCarried = false,
): string | undefined {
  return setBy.length > 0 ? setBy.join(", ") : isCarried ? undefined : origin.writer;
}

/**
 * Builds the resolved text of a piece of a value, without indentation, from the automatic merge and a person's choices
 * (`picks`). The piece is either a `Part` (one field, list element or range of lines), or a `Group` (an object, list or
 * text that consists of such pieces). Conflicts for which nothing is chosen are left out.
 */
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

/**
 * The pieces of an object, list or text (a `Group`), in the order in which they go into the resolved value. For a list
 * whose versions disagree about the order of its elements, a person may have chosen one. An element that the chosen
 * order does not mention stays after its predecessor.
 */
function ordered({ parts, order }: Group, picks: Picks): readonly (Part | Group)[] {
  const picked = parseJson((order !== undefined && picks.has(order.id) && valueOfPart(order, picks)) || "null");
  if (!picked.ok || !isJsonList(picked.value)) return parts;
  const places = new Map(picked.value.map((identity, at) => [canonicalJson(identity), at]));
  let last = -1;
  const placed = parts.map((part) => ({ part, place: (last = places.get(part.identity ?? "") ?? last) }));
  return placed.sort((a, b) => a.place - b.place).map(({ part }) => part);
}
