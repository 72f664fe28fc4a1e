/**
 * Handles a write to a list or a text that has an open conflict. Only the items that are in conflict (a *dispute*) are
 * stored again for each conflicting value. The write's other changes reach all conflicting values through the merge,
 * like those of any other write (I906).
 *
 * The writer was shown one conflicting value, and not its rivals. So a dispute ends only if the written value loses
 * nothing of the rivals. For example, Ada and Bob have changed the same line of a text differently, and a third writer
 * is shown Bob's line:
 *
 * - If that writer edits Bob's line, the conflict stays open, between Ada's line and the edited one.
 * - If it removes Bob's line, the conflict stays open, between Ada's line and no line.
 * - If it writes both Ada's and Bob's line, the conflict ends.
 */
import { NO_MARKS, OWN } from "../record/marks.js";
import { originOf, tagOf, type Provenance } from "../record/provenance.js";
import type { MarkedCandidate } from "../record/record.js";
import { countsOf, hasChangesOfRival, hasEveryChange } from "../values/containment.js";
import type { Json } from "../values/json.js";
import type { RulesAt } from "../values/rules.js";
import { afterEdit, likeness, type Edited } from "./edits.js";
import { withOldestJoined } from "./oldest-rivals.js";
import { disputing, type Disputing } from "./rivals.js";
import { contentsOf, haveSameKeys, idOf, itemOf, keysOfItems, provenanceOf, undisputed, valueOf } from "./sequence.js";
import type { Content, Item, SequenceKind } from "./sequence.js";

export interface AfterDispute {
  /**
   * The identities of the items in the list or text that the writer has submitted, after editing one conflicting value.
   */
  readonly provenance: Provenance;
  /**
   * The other conflicting values that remain after the write. They do not contain the write's changes, which a merge
   * adds later.
   */
  readonly rivals: readonly MarkedCandidate[];
}

export interface DisputedWrite {
  readonly next: Json;
  readonly kind: SequenceKind;
  readonly rules: RulesAt;
  /** The value that the list or text had before the conflict, if that is known. */
  readonly ancestor: Json | undefined;
  /** Whether the write explicitly resolves the conflict. */
  readonly decides: boolean;
  /**
   * Whether the write may end a dispute by containing a rival's changes. This is false for a relative update, such as
   * an append: its writer has not seen the value, so any match with a rival is a coincidence.
   */
  readonly mayClose: boolean;
}

/**
 * To tell whether a write includes a rival's change of an item, this file looks for the item's content from before the
 * conflict, by comparing it with all other items. If that takes more comparisons than this, it is skipped, and the
 * conflict stays open.
 */
const PAIRS_MAX = 100_000;

/**
 * Applies a write to a list or a text that is in conflict, and works out which conflicting values remain. `shown` is
 * the conflicting value that the writer saw and edited into `write.next`. `all` has the other conflicting values.
 */
export function afterDispute(
  shown: MarkedCandidate,
  all: readonly MarkedCandidate[],
  write: DisputedWrite,
): AfterDispute {
  const [own, ...others] = disputing(shown, all);
  const edit = new DisputedEdit(own, write);
  const rivals = others.map((rival) => edit.withoutRemoved(rival));
  const staying = write.decides ? [] : rivals.filter((rival) => !edit.takesOver(rival));
  const places = new Set([own, ...staying].flatMap(({ disputes }) => [...disputes.keys()]));
  const open = new Set([...places].filter((place) => staying.some((rival) => edit.stillDisputes(rival, place))));
  const left = staying.filter((rival) => [...open].some((place) => edit.differsFrom(rival, place)));
  // Resolving a dispute may give an element a new identity. A merge then drops a concurrent write's copy of the old one
  // only if the resolving version carries no conflict (`slotOf`), and otherwise has the element twice. So while a rival is
  // left, such a dispute stays open even though all values have the same elements there (I2720).
  if (write.kind === "list" && left.length > 0)
    for (const place of edit.placesNeedingNewIds(rivals))
      if (!left.some((rival) => edit.differsFrom(rival, place))) open.add(place);
  return {
    provenance: edit.provenance(open, rivals),
    rivals: withOldestJoined(left, open, write.kind).map((rival) => edit.carry(rival, open)),
  };
}

/**
 * A write's edit of the conflicting value that its writer was shown, compared with the other conflicting values (the
 * rivals). In the methods, a `place` identifies one dispute by the number of undisputed items before it (see
 * {@link Disputing.disputes}).
 */
class DisputedEdit {
  readonly #edit: Edited;
  /**
   * Maps each item of the value that the writer was shown to the corresponding item of the written value. Removed items
   * are missing.
   */
  readonly #became: ReadonlyMap<Item | undefined, Item>;
  /** The items that the write has inserted or replaced, by the `place` of the dispute that they are next to. */
  readonly #written = new Map<number, readonly Item[]>();
  /**
   * The identities (see `idOf`) of the items that were in conflict, and whose content this write has changed. A move
   * gives an item a new identity, so for a moved item both the old and the new one are here.
   */
  readonly #replaced: ReadonlySet<string>;
  #former: readonly Content[] | undefined;

  constructor(
    private readonly shown: Disputing,
    private readonly write: DisputedWrite,
  ) {
    const { items, places } = (this.#edit = afterEdit(shown.sequence, contentsOf(write.next), write.kind));
    const before = (at: number): Item | undefined => shown.sequence.items[places[at] as number];
    this.#became = new Map(items.map((item, at) => [before(at), item]));
    this.#groupWritten(items, before);
    const disputed = [...shown.disputes.values()].flat();
    const replaced = disputed.filter((item) => (this.#became.get(item) ?? item).key !== item.key);
    this.#replaced = new Set(replaced.flatMap((item) => [item, this.#became.get(item) as Item]).map(idOf));
  }

  /**
   * Only what is written at a dispute can contain a rival's changes. An equal item that is added elsewhere is another
   * one, and its writer has probably never seen the rival (I2722).
   */
  #groupWritten(items: readonly Item[], before: (at: number) => Item | undefined): void {
    const agreed = this.shown.sequence.items.filter(({ disputed }) => disputed.length === 0);
    const placesBefore = new Map<Item | undefined, number>(agreed.map((item, place) => [item, place]));
    let from = 0;
    let near: Item[] = [];
    for (const [at, item] of items.entries()) {
      const old = before(at);
      const place = placesBefore.get(old);
      if (item.key !== old?.key) near.push(item);
      else if (place !== undefined && idOf(item) === idOf(old)) {
        for (; from <= place; from++) this.#written.set(from, near);
        near = [];
      }
    }
  }

  /**
   * A conflict about the position of a list element has that element in one dispute of the shown value, and in another
   * of the rival. If the write removes the element, this takes it out of the rival too.
   */
  withoutRemoved(rival: Disputing): Disputing {
    if (this.write.kind === "text") return rival;
    const removed = [...this.shown.disputes].flatMap(([place, items]) => {
      const theirs = keysOfItems(rival.disputes.get(place) ?? []);
      return keysOfItems(items.filter((item) => !this.#became.has(item) && !theirs.includes(item.key)));
    });
    const left = countsOf(removed);
    const isKept = ({ key }: Item): boolean => {
      const count = left.get(key) ?? 0;
      left.set(key, count - 1);
      return count <= 0;
    };
    return { ...rival, disputes: new Map([...rival.disputes].map(([place, items]) => [place, items.filter(isKept)])) };
  }

  differsFrom({ disputes }: Disputing, place: number): boolean {
    return !haveSameKeys(disputes.get(place) ?? [], this.#leftAt(place));
  }

  stillDisputes(rival: Disputing, place: number): boolean {
    return this.differsFrom(rival, place) && !this.#hasChangesOf(rival, place);
  }

  /**
   * Whether the written list or text contains the changes of another conflicting value (`rival`), so that the rival can
   * be dropped. The condition is that it contains them in every dispute in which the rival has content that the writer
   * was not shown. In the remaining disputes, the rival has nothing to lose, and the written items win.
   */
  takesOver(rival: Disputing): boolean {
    const places = [...rival.disputes.keys()].filter((place) => this.#wanted(rival, place).length > 0);
    return places.length > 0 && places.every((place) => this.#hasChangesOf(rival, place));
  }

  /** The disputes in which the write keeps an item that some rival lacks. Resolving one gives that item a new identity. */
  placesNeedingNewIds(rivals: readonly Disputing[]): number[] {
    const isShared = sharedBy(rivals);
    return [...this.shown.disputes.keys()].filter((place) => !this.#leftAt(place).every(isShared));
  }

  /**
   * The provenance of the written list or text. `open` has the positions of the disputes that remain after the write.
   * Their items are marked as still in conflict, and the items of the other disputes as set by this write, which has
   * resolved them.
   */
  provenance(open: ReadonlySet<number>, rivals: readonly Disputing[]): Provenance {
    const places = new Map([...this.shown.disputes.keys()].flatMap((at) => this.#leftAt(at).map((item) => [item, at])));
    const isShared = sharedBy(rivals);
    let index = this.#edit.placed;
    const items = this.#edit.items.map((item): Item => {
      const place = places.get(item);
      if (place === undefined) return item;
      if (open.has(place)) return this.#carried(item);
      if (isShared(item)) return { ...item, changed: OWN, disputed: NO_MARKS };
      // The write resolves the dispute by keeping an item that some rival lacks. The item gets a new identity, as if
      // this write had inserted it. Under its old identity, a later merge with a version that has removed it would find
      // the same conflict again. An element keeps its tag, by which a concurrent edit still finds it (revivals.ts).
      const origin = { ...originOf(OWN, index++), gap: OWN };
      if (this.write.kind === "text") return itemOf(item, origin);
      return itemOf(item, { ...origin, name: (tagOf(item) - origin.index) >>> 0, changed: OWN });
    });
    return provenanceOf({ ...this.#edit, items });
  }

  /**
   * Returns another conflicting value (a rival) in the form in which the write stores it again. In the disputes that
   * stay `open`, the rival keeps its own items.
   *
   * In the disputes that the write has resolved, the rival gets the items that the writer was shown, as they were
   * before the write. To a later merge, the rival then seems not to have touched them. Only the version with the
   * written value has changed them, so its items win without a conflict.
   */
  carry({ candidate, sequence, disputes }: Disputing, open: ReadonlySet<number>): MarkedCandidate {
    const itemsAt = (place: number): Item[] =>
      open.has(place)
        ? (disputes.get(place) ?? []).map((item) => this.#carried(item))
        : (this.shown.disputes.get(place) ?? []).map(undisputed);
    const items = sequence.items
      .filter(({ disputed }) => disputed.length === 0)
      .flatMap((item, place) => [...itemsAt(place), item]);
    return { ...candidate, value: valueOf(items, this.write.kind), provenance: provenanceOf({ ...sequence, items }) };
  }

  /**
   * Marks an item that stays in conflict as stored again by this write.
   *
   * The item's field `disputed` names the writes that set its content. If this write has edited the item in one
   * conflicting value, the field is set to this write's dot in all conflicting values. Suppose that the unedited values
   * still named their older writes. This write's clock covers those, so a merge would conclude that the edit has
   * replaced their contents, and the conflict would vanish.
   */
  #carried(item: Item): Item {
    return { ...item, changed: OWN, disputed: this.#replaced.has(idOf(item)) ? OWN : item.disputed };
  }

  #leftAt(place: number): Item[] {
    return (this.shown.disputes.get(place) ?? []).flatMap((item) => this.#became.get(item) ?? []);
  }

  /**
   * The items that a rival has in the dispute at `place`, and that the writer was not shown there. The write must
   * contain these before the rival may be dropped. Blank lines do not count.
   */
  #wanted({ disputes }: Disputing, place: number): Item[] {
    const shown = new Set(keysOfItems(this.shown.disputes.get(place) ?? []));
    return (disputes.get(place) ?? []).filter(({ key }) => !shown.has(key) && key.trim() !== "");
  }

  /**
   * Whether the written value contains the changes that another conflicting value (`rival`) has in the dispute at
   * `place`. The write must either have added the rival's items there, or have edited the items that its writer was
   * shown there so that they include the rival's changes.
   */
  #hasChangesOf(rival: Disputing, place: number): boolean {
    const wanted = this.#wanted(rival, place);
    if (!this.write.mayClose || wanted.length === 0) return false;
    const near = this.#written.get(place) ?? [];
    const writtenKeys = new Set(keysOfItems(near));
    const missing = wanted.filter(({ key }) => !writtenKeys.has(key));
    if (missing.length === 0) return true;
    const shown = this.shown.disputes.get(place) ?? [];
    const left = this.#leftAt(place);
    if (near.length === 0 || (left.length > 0 && haveSameKeys(shown, left))) return false;
    if (missing.length * this.shown.sequence.items.length > PAIRS_MAX) return false;

    if (this.write.kind === "text") {
      const ancestors = left.length === 0 ? [] : [...new Set(missing.map((item) => this.#ancestorOf(item, shown)))];
      const rivalText = textOf(missing);
      const written = textOf([...new Set([...left, ...near])]);
      // One proof that the write contains the rival's changes is `hasAll`: the written lines have every word that the
      // rival has added, and none that it has removed. It does not matter whether this write has put the words there,
      // or whether they were in the shown lines already.
      //
      // This proof does not count if the rival has fewer lines in this dispute than the written text. The rival may
      // then have removed a whole line that the written text still has, and comparing words would not notice that.
      // Nor does it count without the ancestor, which alone tells whether the rival has removed a word.
      const known = ancestors.filter((line) => !shown.includes(line as Item));
      const hasAll =
        this.write.ancestor !== undefined &&
        (rival.disputes.get(place)?.length ?? 0) >= left.length &&
        ["", textOf(known)].every((since) => hasEveryChange(since, rivalText, written));
      return hasAll || this.#bringsOver(textOf(ancestors), rivalText, [textOf(shown), written]);
    }
    return missing.every((item) => {
      const before = shown.find((each) => idOf(each) === idOf(item)) ?? (shown.length === 1 ? shown[0] : undefined);
      const after = before && this.#became.get(before);
      if (before === undefined || after === undefined || after.key === before.key) return false;
      return this.#bringsOver(this.#ancestorOf(item, shown)?.value, item.value, [before.value, after.value]);
    });
  }

  /**
   * Whether this write has edited an item so that it includes the changes from `ancestor` to `rival`. `rival` is the
   * item's content in another conflicting value, and `ancestor` its content before the conflict. The item must have
   * those changes `after` the write, and must have lacked them `before`.
   *
   * Testing only `after` is not enough, because `ancestor` is only guessed, as the most similar old item. Suppose that
   * the rival has added the word "urgent", and that a wrongly guessed ancestor already has that word. It then does not
   * count as a change, so an item without it would pass, and the word would be lost. If the write itself has added
   * changes of the rival, that shows that its writer has looked at the rival.
   */
  #bringsOver(ancestor: Json | undefined, rival: Json, [before, after]: readonly [Json, Json]): boolean {
    return [ancestor, undefined].some((since) => this.#has(since, rival, after) && !this.#has(since, rival, before));
  }

  #has(ancestor: Json | undefined, rival: Json, written: Json): boolean {
    const { kind, rules } = this.write;
    return hasChangesOfRival([ancestor, rival, written], kind === "text" ? rules : rules.below({ id: rival }));
  }

  /**
   * Guesses what an `item` of a rival, a conflicting value that the writer did not see, contained before the conflict.
   * The caller compares the guess with `item` to find what the rival has changed, and then checks whether the write
   * includes those changes.
   *
   * The guess is the most similar item of the list or text from before the conflict. An old item is ruled out if it is
   * still present, unchanged, in all conflicting values, because `item` then cannot be an edit of it. If the old list
   * or text is not known, the guess is the most similar of the disputed items that the writer was `shown`.
   */
  #ancestorOf(item: Item, shown: readonly Item[]): Content | undefined {
    const { ancestor } = this.write;
    if (this.#former === undefined) {
      const agreed = new Set(keysOfItems(this.shown.sequence.items.filter(({ disputed }) => disputed.length === 0)));
      this.#former = contentsOf(ancestor).filter(({ key }) => !agreed.has(key));
    }
    const isKnown = ancestor !== undefined && !this.#former.some(({ key }) => key === item.key);
    return (isKnown ? this.#former : shown).reduce<Content | undefined>(
      (best, each) => (best === undefined || likeness(item, each) > likeness(item, best) ? each : best),
      undefined,
    );
  }
}

/** Returns a test of whether all `rivals` have a disputed item with the same identity as the given one. */
function sharedBy(rivals: readonly Disputing[]): (item: Item) => boolean {
  const ids = rivals.map(({ disputes }) => new Set([...disputes.values()].flat().map(idOf)));
  return (item) => ids.every((each) => each.has(idOf(item)));
}

function textOf(lines: readonly (Content | undefined)[]): string {
  return lines.map((line) => line?.key).join("\n");
}
