/**
 * A write to a list or a text that is in conflict. Only the disputed items are carried, so the write's other changes reach all
 * candidates through the merge, like those of any other write (I906). A dispute ends only if nothing is lost by that:
 *
 *     shown     [Bob's line]           end
 *     rival     [Ada's line]           end
 *
 *     written   Bob's line, and more   end      stays: the writer has not seen Ada's line
 *     written                          end      stays, between Ada's line and none
 *     written   Ada's and Bob's line   end      ends
 */
import { NO_MARKS, OWN } from "../record/marks.js";
import { originOf, type Provenance } from "../record/provenance.js";
import type { MarkedCandidate } from "../record/record.js";
import { hasChangesOfRival, hasEveryChange } from "../values/containment.js";
import type { Json } from "../values/json.js";
import type { RulesAt } from "../values/rules.js";
import { afterEdit, likeness, type Edited } from "./edits.js";
import { withOldestJoined } from "./oldest-rivals.js";
import { disputing, type Disputing } from "./rivals.js";
import { contentsOf, haveSameKeys, idOf, itemOf, keysOfItems, provenanceOf, undisputed, valueOf } from "./sequence.js";
import type { Content, Item, SequenceKind } from "./sequence.js";

export interface AfterDispute {
  /** Of the written value. */
  readonly provenance: Provenance;
  /** The rivals that stay. They lack the write's changes. */
  readonly rivals: readonly MarkedCandidate[];
}

export interface DisputedWrite {
  readonly next: Json;
  readonly kind: SequenceKind;
  readonly rules: RulesAt;
  /** Of the conflict, if it is known. */
  readonly ancestor: Json | undefined;
  /** The write says that it resolves the conflict. */
  readonly decides: boolean;
  /** Its writer has seen the value. Otherwise it has taken nothing over from a rival, whatever the result is. */
  readonly mayClose: boolean;
}

/** Bounds the search for the ancestor of a disputed item. */
const PAIRS_MAX = 100_000;

/** `shown`: what the writer has made `write.next` of. */
export function afterDispute(
  shown: MarkedCandidate,
  all: readonly MarkedCandidate[],
  write: DisputedWrite,
): AfterDispute {
  const [own, ...rivals] = disputing(shown, all);
  const edit = new DisputedEdit(own, write);
  const staying = write.decides ? [] : rivals.filter((rival) => !edit.takesOver(rival));
  const places = new Set([own, ...staying].flatMap(({ disputes }) => [...disputes.keys()]));
  const open = new Set([...places].filter((place) => staying.some((rival) => edit.stillDisputes(rival, place))));
  const left = staying.filter((rival) => [...open].some((place) => edit.differsFrom(rival, place)));
  return {
    provenance: edit.provenance(open, rivals),
    rivals: withOldestJoined(left, open, write.kind).map((rival) => edit.carry(rival, open)),
  };
}

/** What a write has made of the shown candidate. A place is one of {@link Disputing.disputes}. */
class DisputedEdit {
  readonly #edit: Edited;
  /** For each item of the shown candidate that the write has not removed, what it is now. */
  readonly #became: ReadonlyMap<Item | undefined, Item>;
  /** The items that the write has inserted or replaced. */
  readonly #written: readonly Item[];
  readonly #writtenKeys: ReadonlySet<string>;
  /** The identities of the disputed items that it has replaced, before and after any move. */
  readonly #replaced: ReadonlySet<string>;
  #former: readonly Content[] | undefined;

  constructor(
    private readonly shown: Disputing,
    private readonly write: DisputedWrite,
  ) {
    const { items, places } = (this.#edit = afterEdit(shown.sequence, contentsOf(write.next), write.kind));
    const before = (at: number): Item | undefined => shown.sequence.items[places[at] as number];
    this.#became = new Map(items.map((item, at) => [before(at), item]));
    this.#written = items.filter(({ key }, at) => key !== before(at)?.key);
    this.#writtenKeys = new Set(keysOfItems(this.#written));
    const disputed = [...shown.disputes.values()].flat();
    const replaced = disputed.filter((item) => (this.#became.get(item) ?? item).key !== item.key);
    this.#replaced = new Set(replaced.flatMap((item) => [item, this.#became.get(item) as Item]).map(idOf));
  }

  differsFrom({ disputes }: Disputing, place: number): boolean {
    return !haveSameKeys(disputes.get(place) ?? [], this.#leftAt(place));
  }

  stillDisputes(rival: Disputing, place: number): boolean {
    return this.differsFrom(rival, place) && !this.#hasChangesOf(rival, place);
  }

  /** Whether the write has the changes of all the rival's items. Where the rival has none, the written ones then stay. */
  takesOver(rival: Disputing): boolean {
    const places = [...rival.disputes.keys()].filter((place) => this.#wanted(rival, place).length > 0);
    return places.length > 0 && places.every((place) => this.#hasChangesOf(rival, place));
  }

  /** Of the written value, in which the `open` places are carried. */
  provenance(open: ReadonlySet<number>, rivals: readonly Disputing[]): Provenance {
    const places = new Map([...this.shown.disputes.keys()].flatMap((at) => this.#leftAt(at).map((item) => [item, at])));
    const ids = rivals.map(({ disputes }) => new Set([...disputes.values()].flat().map(idOf)));
    let index = this.#edit.placed;
    const items = this.#edit.items.map((item): Item => {
      const place = places.get(item);
      if (place === undefined) return item;
      if (open.has(place)) return this.#carried(item);
      if (ids.every((each) => each.has(idOf(item)))) return { ...item, changed: OWN, disputed: NO_MARKS };
      // A version that has removed the item must not meet it again, so it gets a new identity.
      return itemOf(item, { ...originOf(OWN, index++), gap: OWN });
    });
    return provenanceOf({ ...this.#edit, items });
  }

  /** In the other places the rival gets the items that were shown, so that the write's own version replaces them. */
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

  /** If the write has replaced a disputed item, its rivals count as new too, so that it does not replace them. */
  #carried(item: Item): Item {
    return { ...item, changed: OWN, disputed: this.#replaced.has(idOf(item)) ? OWN : item.disputed };
  }

  #leftAt(place: number): Item[] {
    return (this.shown.disputes.get(place) ?? []).flatMap((item) => this.#became.get(item) ?? []);
  }

  /** The rival's items that the writer was not shown. */
  #wanted({ disputes }: Disputing, place: number): Item[] {
    const shown = new Set(keysOfItems(this.shown.disputes.get(place) ?? []));
    return (disputes.get(place) ?? []).filter(({ key }) => !shown.has(key) && key.trim() !== "");
  }

  /** The write must have added the rival's items as they are, or have put their changes into the items that it was shown there. */
  #hasChangesOf(rival: Disputing, place: number): boolean {
    const wanted = this.#wanted(rival, place);
    if (!this.write.mayClose || wanted.length === 0) return false;
    const missing = wanted.filter(({ key }) => !this.#writtenKeys.has(key));
    if (missing.length === 0) return true;
    const shown = this.shown.disputes.get(place) ?? [];
    const left = this.#leftAt(place);
    if (this.#written.length === 0 || (left.length > 0 && haveSameKeys(shown, left))) return false;
    if (missing.length * this.shown.sequence.items.length > PAIRS_MAX) return false;

    if (this.write.kind === "text") {
      const ancestors = left.length === 0 ? [] : [...new Set(missing.map((item) => this.#ancestorOf(item, shown)))];
      const rivalText = textOf(missing);
      const written = textOf([...new Set([...left, ...this.#written])]);
      // The shown lines may have had the rival's changes all along. One with fewer lines has removed some, which words do not show.
      const known = ancestors.filter((line) => !shown.includes(line as Item));
      const hasAll =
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
   * The conflict's ancestor may be that of another of its disputes, and then hide some of the rival's changes. So it counts only if this
   * write has brought changes over, which shows that its writer has looked at the rival.
   */
  #bringsOver(ancestor: Json | undefined, rival: Json, [before, after]: readonly [Json, Json]): boolean {
    return [ancestor, undefined].some((since) => this.#has(since, rival, after) && !this.#has(since, rival, before));
  }

  #has(ancestor: Json | undefined, rival: Json, written: Json): boolean {
    const { kind, rules } = this.write;
    return hasChangesOfRival([ancestor, rival, written], kind === "text" ? rules : rules.below({ id: rival }));
  }

  /** The most similar item that the ancestor had, and that has since been changed. If that is not known, the shown items stand in. */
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

function textOf(lines: readonly (Content | undefined)[]): string {
  return lines.map((line) => line?.key).join("\n");
}
