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
import { UNNAMED } from "../record/notes.js";
import { coversAll, NO_MARKS, sameMarks, unionOf } from "../record/marks.js";
import { GONE_MAX } from "../record/provenance.js";
import type { Json } from "../values/json.js";
import { rivalOrders } from "./dropped-moves.js";
import { dropEqualRuns, dropRepeatedWrites, isInsertion } from "./duplicates.js";
import { withRevivalsJoined } from "./revivals.js";
import { keysOfItems, lineEndOf, marksOf, undisputed, valueOf } from "./sequence.js";
import type { Item, Sequence, SequenceKind, VersionSequence } from "./sequence.js";
import { sinceOf, slotsOf, type Slot } from "./slots.js";

/** One result of merging lists or texts. Where items are in conflict, it has those of the version `holder`. */
export interface Variant extends Sequence {
  readonly value: Json;
  /**
   * A merge of lists or texts with a conflict gives several results, one for each conflicting value. Each takes the
   * disputed items from one of the merged versions, and this is that version's index.
   */
  readonly holder: number;
  /**
   * Set for a conflicting order that readers are not shown. Its items get no identities, because the next merge would
   * then put each element into one place again, and so end the conflict.
   */
  readonly isRivalOrder?: boolean;
}

/**
 * One of the conflicting contents for a part of a list or a text. `holders` has the indexes of the versions with that
 * content.
 */
interface Alternative {
  readonly holders: number[];
  readonly items: readonly Item[];
}

/**
 * A part of a merged list or text: an item on which the versions agree, or the conflicting alternatives for one
 * position.
 */
type Part = Item | Alternative[];

/**
 * Merges the versions of a list or a text item by item. Returns one result if the merge is clean, and otherwise one for
 * each conflicting value. The versions must be sorted from the oldest change to the newest, and the results are too.
 *
 * Returns undefined if the versions' records contradict each other, or if the result would miss a change, because
 * two writers have computed the same element from one old one. `hasCounter` finds such elements if they have no notes.
 */
export function mergeSequences(
  given: readonly VersionSequence[],
  kind: SequenceKind,
  hasCounter?: (element: Json) => boolean,
): Variant[] | undefined {
  const versions = kind === "list" ? withRevivalsJoined(given) : given;
  const slots = slotsOf(versions);
  const revision = versions.some((each) => each.revision === 2) ? 2 : 1;
  if (slots === undefined || (revision === 2 && slots.some((slot) => missesChange(slot, hasCounter)))) return undefined;
  dropRepeatedWrites(slots, versions);
  for (const near of insertionsIn(slots, versions)) {
    dropEqualRuns(near, versions);
    if (areRivals(near, versions)) for (const slot of near) slot.isDisputed = true;
  }
  // In a text, neighboring lines that are in conflict are treated as one block, which wins or loses as a whole. In a
  // list, each element is a conflict of its own. Lists that only release 0.4 has written (`revision` 1) are still
  // merged by blocks, as that release did.
  const isByBlocks = kind === "text" || revision === 1;
  if (isByBlocks) widenDisputes(slots, versions);
  if (revision === 2) for (const slot of slots) if (slot.isDisputed) catchUp(slot);
  const variants = variantsOf(partsOf(slots, versions, isByBlocks), versions, kind, revision);
  const [only] = variants as [Variant];
  const orders = variants.length === 1 ? rivalOrders(versions, only.items) : [];
  return orders.length === 0
    ? variants
    : orders.map(([holder, items], at) => {
        return { ...only, holder, items, value: valueOf(items, kind), isRivalOrder: at < orders.length - 1 };
      });
}

/**
 * Whether concurrent writes have each computed the item, and have arrived at the same content. Keeping that content
 * would lose one of the changes: two writers may each have changed 10 to 9.
 */
function missesChange({ items, standing, isDisputed }: Slot, hasCounter?: (element: Json) => boolean): boolean {
  if (isDisputed || standing.length < 2) return false;
  const all = standing.flatMap((at) => (items[at]?.disputed.length === 0 ? items[at] : []));
  const areTwo = (a: Item, b: Item): boolean => {
    if (sameMarks(a.changed, b.changed)) return false;
    if (a.computedBy === 0 || b.computedBy === 0) return hasCounter?.(a.value) === true;
    return a.computedBy !== b.computedBy || a.computedBy === UNNAMED;
  };
  return all.some((a) => all.some((b) => areTwo(a, b)));
}

/**
 * Updates a disputed line or element in the versions that still have an older content for it, which another version has
 * since replaced. They get the newest content instead.
 *
 * This is needed because neighboring disputed lines of a text form one conflict, and each conflicting value takes all
 * those lines from one version. Suppose that Ada and Bob have changed line 1 differently, and Bob and Cy line 2. Cy's
 * version supplies a conflicting value because of line 2. Without this update, that value would also bring back the old
 * line 1, which Cy has merely left alone.
 */
function catchUp(slot: Slot): void {
  const newest = slot.items[Math.max(...slot.standing)];
  slot.items = slot.items.map((item, at) => (item === undefined || slot.standing.includes(at) ? item : newest));
}

/**
 * Turns `slots`, the items of all versions lined up by identity, into the parts of the merged list or text. A part is
 * an item on which the versions agree, or the alternatives of one conflict. With `isByBlocks`, neighboring items that
 * are in conflict form one conflict, even if removed items lie between them.
 */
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
  // If a version has changed the line endings (LF or CRLF) and another has not seen that, the merged text gets the
  // changed ones.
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

/**
 * Finds the positions at which more than one version has inserted items. Returns the neighboring inserted items for
 * each such position.
 */
function insertionsIn(slots: readonly Slot[], versions: readonly VersionSequence[]): Slot[][] {
  const series: Slot[][] = [[]];
  for (const slot of slots) {
    if (isInsertion(slot)) series.at(-1)?.push(slot);
    else if (series.at(-1)?.length !== 0 && slot.items.some((item) => item !== undefined)) series.push([]);
  }
  return series.filter((near) => versions.filter((_, at) => near.some(({ items }) => items[at])).length > 1);
}

/**
 * Whether the lines that several versions have inserted at one position of a text, `near`, are in conflict. They are if
 * two versions have each removed lines at this position, and have put different ones there. Insertions that replace
 * nothing never conflict, and are all kept.
 */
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

/**
 * Extends each conflict to the neighboring items that the same write has changed. A write that has replaced one line by
 * several has made one change, so those lines must win or lose together.
 */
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
 * The alternatives of one conflict in a list or a text: the different contents that the versions have for its items
 * (`slots`), the newest last. A version is left out if it adds nothing. For example, Ada and Bob disagree about two
 * lines. Cy has the same first line as Ada, and has not changed the second. Then Cy gets no alternative of his own.
 */
function alternativesIn(slots: readonly Slot[], versions: readonly VersionSequence[]): Alternative[] {
  const hasAllOf = (one: number, other: number): boolean =>
    slots.every(({ items, standing }) => !standing.includes(other) || items[one]?.key === items[other]?.key);
  let holders = [...versions.keys()].filter((at) => slots.some(({ standing }) => standing.includes(at)));
  for (const at of holders) {
    const others = holders.filter((other) => other !== at);
    // `holders` lists the versions that each supply one conflicting value for the disputed items in `slots`. The
    // version `at` is removed from that list if another version has made all the same changes to those items, and more.
    //
    // But every content that a version has given to a disputed item must stay in at least one listed version
    // (`areEnough`). An earlier round of this loop may have removed a version because `at` has its contents, and those
    // would otherwise be lost.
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

/**
 * The dots to store in the field `disputed` of an item that is in conflict, which are normally those of the writes that
 * set the item.
 *
 * A writer that finds no value may start from a default (`initial`). No write has set the items of that default, yet
 * one can be in conflict, for example if one writer keeps it and another changes it. An empty field would mean that the
 * item is not in conflict, so it gets the dots of the last changes of the whole list or text.
 */
function disputedSince(item: Item, version: VersionSequence): Item["disputed"] {
  const since = sinceOf(item, version);
  return since.length > 0 ? since : version.marks;
}

interface Choice {
  readonly holder: number;
  readonly chosen: ReadonlyMap<Alternative[], Alternative>;
}

/**
 * A list or a text may have several independent disputes, each with its alternatives. This picks one alternative from
 * each dispute to form a whole conflicting value. Listing all combinations would make the number of values grow
 * exponentially. So there is at most one value for each version that takes part in a dispute. It has that version's own
 * alternative wherever there is one, and another version's elsewhere.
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
