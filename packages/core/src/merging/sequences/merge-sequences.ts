/** The merge of lists without ids and of texts, after any number of writes on each side (I905). */
import { coversAll, NO_MARKS, sameMarks } from "../record/marks.js";
import { GONE_MAX, tagOf } from "../record/provenance.js";
import { undisputed } from "./edits.js";
import { keysOfItems, lineEndOf, valueOf, type Item, type Sequence, type SequenceKind } from "./sequence.js";
import { knows, marksOf, sinceOf, slotsOf, type Slot, type VersionSequence } from "./slots.js";
import type { Json } from "../values/json.js";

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

/**
 * One variant if the merge is clean, and otherwise the candidates of a question. The versions come from the oldest change to the newest,
 * and so do the variants. Undefined if the versions contradict each other.
 */
export function mergeSequences(versions: readonly VersionSequence[], kind: SequenceKind): Variant[] | undefined {
  const slots = slotsOf(versions);
  if (slots === undefined) return undefined;
  dropRepeats(slots, versions);
  const named = slots.filter((slot) => isInsertion(slot) && slot.item?.name !== 0);
  dropDuplicates(named, versions, (item) => `${tagOf(item)} ${item.key}`);
  const insertions = insertionsIn(slots, versions);
  for (const near of insertions) dropDuplicates(near, versions, ({ key }) => key);
  for (const near of insertions) if (areRivals(near, versions)) for (const slot of near) slot.isDisputed = true;
  widenDisputes(slots, versions);

  const parts: (Item | Alternative[])[] = [];
  for (let at = 0, end; at < slots.length; at = end) {
    const { item, isDisputed } = slots[at] as Slot;
    end = at + 1;
    while (isDisputed && (slots[end]?.isDisputed === true || (end < slots.length && slots[end]?.item === undefined)))
      end++;
    const disputed = slots.slice(at, end).filter((slot) => slot.isDisputed);
    const alternatives = isDisputed ? alternativesIn(disputed, versions) : [];
    if (alternatives.length > 1) parts.push(alternatives);
    else parts.push(...(alternatives[0]?.items ?? (item === undefined ? [] : [item])).map(undisputed));
  }

  const { since, isExact } = versions.at(-1) as VersionSequence;
  const ended = versions.filter(({ items }) => kind === "text" && lineEndOf(items) !== undefined);
  const styled =
    ended.findLast(({ lineEnds }) => versions.some(({ clock }) => !coversAll(clock, lineEnds))) ?? ended.at(-1);
  const gone = [...new Set(versions.flatMap((version) => version.gone))].slice(-GONE_MAX);
  const variants = new Map<string, Variant>();
  const disputes = parts.filter((part) => Array.isArray(part));
  for (const { holder, chosen } of choicesIn(disputes, versions.length)) {
    const items = parts.flatMap((part) => (Array.isArray(part) ? (chosen.get(part) as Alternative).items : part));
    const value = valueOf(items, kind, styled && lineEndOf(styled.items));
    const name = disputes.length === 0 ? "" : keysOfItems(items).join("\n");
    variants.delete(name);
    variants.set(name, { since, isExact, lineEnds: styled?.lineEnds ?? NO_MARKS, gone, items, value, holder });
  }
  return [...variants.values()];
}

/** A write may have been applied on both sides of a split. Its item does not return where one side has removed or replaced it since. */
function dropRepeats(slots: readonly Slot[], versions: readonly VersionSequence[]): void {
  const past = versions.map(
    ({ gone, items }) => new Set([...gone, ...items.flatMap((item) => (item.changed.length > 0 ? tagOf(item) : []))]),
  );
  for (const slot of slots) {
    const { item, items, isDisputed } = slot;
    if (item === undefined || item.name === 0 || item.changed.length > 0 || isDisputed) continue;
    if (past.some((tags, at) => items[at] === undefined && tags.has(tagOf(item))))
      Object.assign(slot, { item: undefined, items: items.map(() => undefined), standing: [] });
  }
}

function isInsertion({ item, items, isDisputed }: Slot): boolean {
  return item !== undefined && !isDisputed && items.includes(undefined);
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

/**
 * Equal items that were inserted concurrently at one place, or by two attempts of one write, are one. All merges keep the lowest identity, so
 * no two of them remove each other's.
 */
function dropDuplicates(
  slots: readonly Slot[],
  versions: readonly VersionSequence[],
  keyOf: (item: Item) => string,
): void {
  const isUnknownTo = (one: Slot, other: Slot): boolean =>
    other.items.every(
      (item, at) =>
        item === undefined ||
        (one.items[at] === undefined &&
          !knows(
            versions[at] as VersionSequence,
            one.item as Item,
            versions[one.standing[0] as number] as VersionSequence,
          )),
    );
  const byKey = new Map<string, Slot[]>();
  for (const slot of slots) {
    const equal = byKey.get(keyOf(slot.item as Item)) ?? [];
    byKey.set(keyOf(slot.item as Item), equal);
    // The oldest that have no duplicate yet are few, even in a list of equal elements.
    const at = equal
      .slice(0, versions.length)
      .findIndex((other) => isUnknownTo(slot, other) && isUnknownTo(other, slot));
    const [duplicate] = at < 0 ? [] : equal.splice(at, 1);
    if (duplicate === undefined) {
      equal.push(slot);
      continue;
    }
    const [kept, dropped] = duplicate.id < slot.id ? [duplicate, slot] : [slot, duplicate];
    Object.assign(kept, {
      items: kept.items.map((item, place) => item ?? dropped.items[place]),
      standing: [...kept.standing, ...dropped.standing],
    });
    Object.assign(dropped, { item: undefined, items: dropped.items.map(() => undefined), standing: [] });
    if (kept.items.includes(undefined)) equal.push(kept);
  }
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
      const [version, item, rival] = [versions[at] as VersionSequence, slot.items[at], disputed.items[at]];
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

/** The newest last. A version has none if another has all that stands of it. */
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
