/**
 * The merge of lists without ids and of texts, after any number of writes on each side (I905). Where two versions have changed one
 * item differently, it gives one result for each of them, and each result has all other changes:
 *
 *     ancestor   tea   milk        rice
 *     Ada              oat milk    rice   figs
 *     Bob        tea   soy milk    RICE
 *
 *     results          oat milk    RICE   figs
 *                      soy milk    RICE   figs
 */
import { coversAll, NO_MARKS, sameMarks, unionOf } from "../record/marks.js";
import { GONE_MAX } from "../record/provenance.js";
import type { Json } from "../values/json.js";
import { dropEqualRuns, dropRepeatedWrites, isInsertion } from "./duplicates.js";
import { keysOfItems, lineEndOf, marksOf, undisputed, valueOf } from "./sequence.js";
import type { Item, Sequence, SequenceKind, VersionSequence } from "./sequence.js";
import { sinceOf, slotsOf, type Slot } from "./slots.js";

/** The merged sequence with one version's items in the disputed places. */
export interface Variant extends Sequence {
  readonly value: Json;
  /** That version's place. */
  readonly holder: number;
}

/** What some versions have in a series of disputed slots. */
interface Alternative {
  readonly holders: number[];
  readonly items: readonly Item[];
}

/** An item that all results have, or a dispute. */
type Part = Item | Alternative[];

/**
 * One variant if the merge is clean, and otherwise the candidates of a question. The versions come from the oldest change to the newest,
 * and so do the variants. Undefined if the versions contradict each other, or if the items have counters and the result would miss an increment.
 */
export function mergeSequences(
  versions: readonly VersionSequence[],
  kind: SequenceKind,
  hasCounter?: (element: Json) => boolean,
): Variant[] | undefined {
  const slots = slotsOf(versions);
  const revision = versions.some((each) => each.revision === 2) ? 2 : 1;
  const missesIncrement = (slot: Slot): boolean =>
    isChangedTwice(slot) && hasCounter?.(slot.item?.value ?? null) === true;
  if (slots === undefined || (hasCounter && revision === 2 && slots.some(missesIncrement))) return undefined;
  dropRepeatedWrites(slots, versions);
  for (const near of insertionsIn(slots, versions)) {
    dropEqualRuns(near, versions);
    if (areRivals(near, versions)) for (const slot of near) slot.isDisputed = true;
  }
  // Neighbouring lines belong together, but each element of a list stands for itself.
  const isByBlocks = kind === "text" || revision === 1;
  if (isByBlocks) widenDisputes(slots, versions);
  if (revision === 2) for (const slot of slots) if (slot.isDisputed) catchUp(slot);
  return variantsOf(partsOf(slots, versions, isByBlocks), versions, kind, revision);
}

/** Whether concurrent writes have given the item the same content. A count of 10 may then have become 9 twice. */
function isChangedTwice({ items, standing, isDisputed }: Slot): boolean {
  const changed = standing.flatMap((at) => (items[at]?.disputed.length === 0 ? [items[at].changed] : []));
  return !isDisputed && changed.some((marks) => !sameMarks(marks, changed[0] ?? marks));
}

/** A version may take part in the dispute about a neighbouring line, and have an outdated state of this one. Its alternative gets the newest. */
function catchUp(slot: Slot): void {
  const newest = slot.items[Math.max(...slot.standing)];
  slot.items = slot.items.map((item, at) => (item === undefined || slot.standing.includes(at) ? item : newest));
}

/** With `isByBlocks`, neighbouring disputed slots make one dispute, also if removed items lie between them. */
function partsOf(slots: readonly Slot[], versions: readonly VersionSequence[], isByBlocks: boolean): Part[] {
  const parts: Part[] = [];
  for (let at = 0, end; at < slots.length; at = end) {
    const { item, isDisputed } = slots[at] as Slot;
    end = at + 1;
    while (
      isByBlocks &&
      isDisputed &&
      (slots[end]?.isDisputed === true || (end < slots.length && slots[end]?.item === undefined))
    )
      end++;
    const disputed = slots.slice(at, end).filter((slot) => slot.isDisputed);
    const alternatives = isDisputed ? alternativesIn(disputed, versions) : [];
    if (alternatives.length > 1) parts.push(alternatives);
    else parts.push(...(alternatives[0]?.items ?? (item === undefined ? [] : [item])).map(undisputed));
  }
  return parts;
}

function variantsOf(
  parts: readonly Part[],
  versions: readonly VersionSequence[],
  kind: SequenceKind,
  revision: Sequence["revision"],
): Variant[] {
  const { since, isExact } = versions.at(-1) as VersionSequence;
  // A text gets the line ends of a version that has changed them.
  const ended = versions.filter(({ items }) => kind === "text" && lineEndOf(items) !== undefined);
  const styled =
    ended.findLast(({ lineEnds }) => versions.some(({ clock }) => !coversAll(clock, lineEnds))) ?? ended.at(-1);
  const gone = [...new Set(versions.flatMap((version) => version.gone))].slice(-GONE_MAX);
  const reordered = unionOf(versions.map((version) => version.reordered));
  const common = { revision, since, isExact, lineEnds: styled?.lineEnds ?? NO_MARKS, reordered, gone };
  const variants = new Map<string, Variant>();
  const disputes = parts.filter((part) => Array.isArray(part));
  for (const { holder, chosen } of choicesIn(disputes, versions.length)) {
    const items = parts.flatMap((part) => (Array.isArray(part) ? (chosen.get(part) as Alternative).items : part));
    const value = valueOf(items, kind, styled && lineEndOf(styled.items));
    const name = disputes.length === 0 ? "" : keysOfItems(items).join("\n");
    variants.delete(name);
    variants.set(name, { ...common, items, value, holder });
  }
  return [...variants.values()];
}

/** The series of neighbouring items that some version has not seen. */
function insertionsIn(slots: readonly Slot[], versions: readonly VersionSequence[]): Slot[][] {
  const series: Slot[][] = [[]];
  for (const slot of slots) {
    if (isInsertion(slot)) series.at(-1)?.push(slot);
    else if (series.at(-1)?.length !== 0 && slot.items.some((item) => item !== undefined)) series.push([]);
  }
  return series.filter((near) => versions.filter((_, at) => near.some(({ items }) => items[at])).length > 1);
}

/** Whether two versions have put different items where both have removed some. Mere insertions all stay. */
function areRivals(near: readonly Slot[], versions: readonly VersionSequence[]): boolean {
  const replacing = versions.flatMap(({ clock, items: all }, at) => {
    const own = near.flatMap(({ items }) => items[at] ?? []);
    const follower = own.length === 0 ? undefined : all[all.indexOf(own.at(-1) as Item) + 1];
    return follower === undefined ? [] : [{ at, clock, gaps: [...own, follower].map(({ gap }) => gap) }];
  });
  type Replacing = (typeof replacing)[number];
  const isUnseen = (one: Replacing, other: Replacing): boolean => one.gaps.some((gap) => !coversAll(other.clock, gap));
  const differ = (a: number, b: number): boolean => near.some(({ items }) => !items[a] !== !items[b]);
  return replacing.some((a) => replacing.some((b) => isUnseen(a, b) && isUnseen(b, a) && differ(a.at, b.at)));
}

/** A write that has replaced one line by several has made one change. */
function widenDisputes(slots: readonly Slot[], versions: readonly VersionSequence[]): void {
  const isOfSameWrite = (slot: Slot, disputed: Slot): boolean =>
    slot.item !== undefined &&
    slot.standing.length < versions.length &&
    slot.standing.some((at) => {
      const version = versions[at] as VersionSequence;
      const item = slot.items[at];
      const rival = disputed.items[at];
      if (version.isCarried || item === undefined || rival === undefined || !disputed.standing.includes(at))
        return false;
      return sameMarks(marksOf(item, version), marksOf(rival, version));
    });
  for (const series of [slots, slots.toReversed()]) {
    let last: Slot | undefined;
    for (const slot of series) {
      if (last?.isDisputed === true && !slot.isDisputed) slot.isDisputed = isOfSameWrite(slot, last);
      last = slot;
    }
  }
}

/**
 * The different contents of these slots, the newest last. If Ada and Bob dispute two lines, and Cy has the first as Ada does and
 * has not changed the second, Cy adds nothing to Ada's alternative, and gets none.
 */
function alternativesIn(slots: readonly Slot[], versions: readonly VersionSequence[]): Alternative[] {
  const hasAllOf = (one: number, other: number): boolean =>
    slots.every(({ items, standing }) => !standing.includes(other) || items[one]?.key === items[other]?.key);
  let holders = [...versions.keys()].filter((at) => slots.some(({ standing }) => standing.includes(at)));
  for (const at of holders) {
    const others = holders.filter((other) => other !== at);
    // It may be the only one that is left for a version which has gone before.
    const areEnough = slots.every(({ items, standing }) =>
      standing.every((one) => others.some((other) => items[other]?.key === items[one]?.key)),
    );
    if (areEnough && others.some((other) => hasAllOf(other, at) && !hasAllOf(at, other))) holders = others;
  }
  const byContent = new Map<string, Alternative>();
  for (const at of holders) {
    const version = versions[at] as VersionSequence;
    const items = slots.flatMap(({ items: { [at]: item } }) =>
      item ? [{ ...item, disputed: disputedSince(item, version) }] : [],
    );
    const name = JSON.stringify(keysOfItems(items));
    const others = byContent.get(name)?.holders ?? [];
    byContent.delete(name);
    byContent.set(name, { holders: [...others, at], items });
  }
  return [...byContent.values()];
}

/** An initial value has no marks, and none would mean that the item is not disputed. */
function disputedSince(item: Item, version: VersionSequence): Item["disputed"] {
  const since = sinceOf(item, version);
  return since.length > 0 ? since : version.marks;
}

interface Choice {
  readonly holder: number;
  readonly chosen: ReadonlyMap<Alternative[], Alternative>;
}

/**
 * One for each version that has an alternative. Where a version takes no part in a dispute it shows an older alternative of another, so
 * that the candidates do not multiply with the disputes.
 */
function choicesIn(disputes: readonly Alternative[][], count: number): Choice[] {
  const ownOf = (dispute: Alternative[], at: number): Alternative | undefined =>
    dispute.find(({ holders }) => holders.includes(at));
  const holders = Array.from({ length: count }, (_, at) => at).filter((at) => disputes.some((each) => ownOf(each, at)));
  const newest = holders.pop() ?? count - 1;
  const last = new Map(disputes.map((each) => [each, ownOf(each, newest) ?? (each.at(-1) as Alternative)]));
  const shown = new Set(last.values());
  const areAllWhole = [...holders, newest].every((at) => disputes.every((each) => ownOf(each, at)));
  const choices: Choice[] = [];
  for (const holder of holders) {
    const other = (each: Alternative[]): Alternative => each.find((one) => !shown.has(one)) ?? (each[0] as Alternative);
    const chosen = new Map(disputes.map((each) => [each, ownOf(each, holder) ?? other(each)]));
    const known = shown.size;
    for (const alternative of chosen.values()) shown.add(alternative);
    if (areAllWhole || shown.size > known) choices.push({ holder, chosen });
  }
  return [...choices, { holder: newest, chosen: last }];
}
