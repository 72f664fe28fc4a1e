/**
 * What the users have done to the list, and what the cluster must have therefore. Each change adds a mark of its own to its item, whose
 * value is what it adds to the sum. So the marks tell which changes are stored, and what the sum must be.
 */
import type { Document } from "@kvorum/client";
import type { Ledger } from "../../sites/ledger.js";

export interface Dish {
  readonly title: string;
  readonly votes: number;
  readonly marks: Readonly<Record<string, number>>;
}

export interface Change {
  readonly name: string;
  readonly user: number;
  readonly sort: string;
  readonly votes: 0 | 1;
  /** The marks of the item that its user has changed. They tell which creation of the item was meant. */
  readonly saw: readonly string[];
  /** Set for a delete: the marks that its user saw. */
  readonly deletes?: readonly string[];
  /** Set for a delete: the marks in the conflicting values that its page has offered. A delete ends their conflict. */
  readonly discards?: readonly string[];
  /** A list has reported it as kept, or as saved. */
  isKept?: boolean;
  isSaved?: boolean;
  /** After `outcome-unknown`, its user has dropped it. */
  isDiscarded?: boolean;
  /** How often its user has saved it again after `outcome-unknown`. */
  repeats?: number;
}

/** A user counts less often than this, so the sum tells each one's count. */
export const DIGITS = 1_000;

export class Changes {
  readonly all: Change[] = [];

  constructor(
    private readonly ledger: Ledger,
    private readonly users: number,
  ) {}

  add(change: Omit<Change, "name">): Change {
    const named = { ...change, name: `c${this.all.length}` };
    this.all.push(named);
    return named;
  }

  /** The changes of which a question to this user may be about. */
  inDoubt(user: number, sort: string, { marks }: Dish): Change[] {
    const isShown = ({ name, deletes }: Change): boolean => name in marks || deletes !== undefined;
    return this.all.filter((each) => each.user === user && each.sort === sort && !each.isSaved && isShown(each));
  }

  /** Call it when all pages have saved. */
  judge(stored: ReadonlyMap<string, Document<Dish>>): void {
    for (const sort of new Set(this.all.map((each) => each.sort))) {
      const changes = this.all.filter((each) => each.sort === sort);
      const document = stored.get(sort);
      this.#judgeMarks(sort, changes, document);
      if (document !== undefined) this.#judgeCreation(sort, changes, document);
      // A user who deletes an item and creates it again subtracts the votes of the others.
      if (document !== undefined && changes.every(({ deletes }) => deletes === undefined))
        this.#judgeSum(sort, changes, document.value);
    }
    for (const change of this.all) change.isSaved = true;
  }

  #judgeMarks(sort: string, changes: readonly Change[], document: Document<Dish> | undefined): void {
    const values = [document?.value, ...wholesIn(document)];
    // A save that was stored twice can conflict at its mark with a new creation of the item. The conflict then shows it.
    const disputed = document?.questions.flatMap(({ path }) => /^\/marks\/(.*)/.exec(path)?.[1] ?? []) ?? [];
    const marks = [...disputed, ...values.flatMap((value) => Object.keys(value?.marks ?? {}))];
    const deleted = new Set(changes.flatMap(({ deletes = [], discards = [] }) => [...deletes, ...discards]));
    for (const { name, user, deletes, isKept, isDiscarded } of changes) {
      if (!isKept || isDiscarded) continue;
      if (deletes === undefined && !marks.includes(name) && !deleted.has(name))
        this.ledger.report("kept-changes-arrive", `${sort} lacks the change ${name} of user ${user}`);
      // A change that the delete has not seen keeps the item, and so does a save that a user has repeated.
      const mayStay = changes.some((each) => each.repeats ?? (!each.deletes && !deletes?.includes(each.name)));
      if (deletes !== undefined && document !== undefined && !mayStay)
        this.ledger.report("kept-changes-arrive", `${sort} has outlasted the delete ${name} of user ${user}`);
    }
  }

  /**
   * Only a delete removes marks. So an item that has a change must also have the marks that its user saw, unless the user
   * has chosen to save it again (I2700). Concurrent creations are one item, but beside a predecessor they may be separate
   * values of its conflict.
   */
  #judgeCreation(sort: string, changes: readonly Change[], document: Document<Dish>): void {
    const { marks } = document.value;
    const earlier = changes.slice(
      0,
      changes.findIndex(({ name }) => name in marks),
    );
    const isInConcurrent = ({ name, saw }: Change): boolean =>
      !earlier.some(({ deletes }) => deletes?.some((each) => saw.includes(each))) &&
      wholesIn(document).some((side) => side && name in side.marks && saw.some((each) => each in side.marks));
    const chosen = changes.some(({ repeats }) => repeats !== undefined);
    for (const change of chosen ? [] : changes) {
      const { name, user, saw } = change;
      if (name in marks && saw.length > 0 && !saw.some((each) => each in marks) && !isInConcurrent(change))
        this.ledger.report(
          "a-change-reaches-its-creation",
          `${sort} has ${name} of user ${user}, meant for the item with ${saw.join()}`,
        );
    }
  }

  #judgeSum(sort: string, changes: readonly Change[], { votes, marks }: Dish): void {
    for (let user = 0; user < this.users; user++) {
      const own = changes.filter((each) => each.user === user && each.name in marks);
      const least = own.reduce((sum, each) => sum + each.votes, 0);
      const most = own.reduce((sum, each) => sum + each.votes * (each.repeats ?? 0), least);
      const count = Math.floor(votes / DIGITS ** user) % DIGITS;
      if (count < least || count > most)
        this.ledger.report("sums-are-exact", `user ${user} has counted ${least} to ${most} in ${sort}, not ${count}`);
    }
  }
}

/** The values of a conflict about the whole item. */
function wholesIn(document: Document<Dish> | undefined): (Dish | undefined)[] {
  const sides = document?.questions.flatMap(({ path, candidates }) => (path === "" ? candidates : [])) ?? [];
  return sides.map(({ value }) => value as Dish | undefined);
}
