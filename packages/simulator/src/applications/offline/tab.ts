/** One page of a user, from its start to its crash or close. It shows the list, changes it, and answers its questions. */
import type { ListEditor } from "@kvorum/client";
import { Kvorum } from "@kvorum/client/internal";
import type { Rng } from "@kvorum/core";
import type { LinkedWorld } from "../../sites/linked-world.js";
import { transportAt, type Seat } from "../client.js";
import type { Browser, Process } from "./browser.js";
import { DIGITS, type Change, type Changes, type Dish } from "./changes.js";

export const BUCKET = "dishes";
export const KEY = "party";
export const SETTINGS = { ordered: true, merge: { "/votes": "sum" } } as const;
/** Without `initial`, the votes of two users who create one item would be a conflict. */
export const MODEL = { ...SETTINGS, initial: { title: "", votes: 0, marks: {} } };

export const CRASHES = "tabs that have crashed";
export const REOPENED = "lists that were opened again in their page";
export const REFUSALS = "saves of an item that was created again";
export const QUESTIONS = "items that have reported outcome-unknown";

/** The first are never deleted, so their sums can be checked. */
const LASTING = ["soup", "salad", "bread"];
const PASSING = ["tea", "figs", "cake"];

export interface Owner {
  readonly at: number;
  readonly world: LinkedWorld;
  readonly rng: Rng;
  readonly browser: Browser;
  readonly changes: Changes;
  /** How many questions the user has answered. */
  questions: number;
}

export class Tab implements Process {
  hasEnded = false;
  readonly ended: Promise<void>;
  /** Undefined while the page starts or closes. */
  list: ListEditor<Dish> | undefined;
  readonly #transport: ReturnType<typeof transportAt>;
  #kv: Kvorum | undefined;
  #end: () => void = () => {};
  /** The changes that were made in `list`. */
  #made: Change[] = [];

  constructor(
    private readonly user: Owner,
    private readonly seat: Seat,
  ) {
    this.ended = new Promise((resolve) => (this.#end = resolve));
    this.#transport = transportAt(seat);
    this.#tell("starts");
    void user.browser.attach(this, this.#transport).then(() => {
      if (this.hasEnded) return;
      this.#kv = new Kvorum(this.#transport);
      this.#open();
    });
  }

  crash(): void {
    if (this.hasEnded) return;
    this.user.world.ledger.mark(CRASHES);
    this.#tell("crashes");
    this.noteReports();
    this.#stop();
  }

  /** Closes the client in good order. */
  close(): void {
    if (this.list === undefined) return;
    this.#tell("closes");
    const stop = (): void => this.#stop();
    void this.#leave((this.#kv as Kvorum).close()).then(stop);
  }

  /** Closes the list, and opens another at once. */
  reopen(): void {
    if (this.list === undefined) return;
    this.user.world.ledger.mark(REOPENED);
    this.#tell("opens its list again");
    void this.#leave(this.list.close());
    this.#open();
  }

  /** Creates, edits, counts in or deletes an item. */
  edit(): void {
    const { list } = this;
    if (list === undefined || list.status === "loading") return;
    const { at: user, rng, changes } = this.user;
    const sort = rng.pick(rng.chance(0.6) ? LASTING : PASSING);
    const item = list.items.find((each) => each.sort === sort);
    const shown = item?.value;
    const wholes = item?.stored?.questions.flatMap(({ path, candidates }) => (path === "" ? candidates : [])) ?? [];
    const discards = wholes.flatMap(({ value }) => Object.keys((value as Dish | undefined)?.marks ?? {}));
    const isDelete = shown !== undefined && PASSING.includes(sort) && rng.chance(0.25);
    const votes = !isDelete && rng.chance(0.6) ? 1 : 0;
    const change = changes.add({
      user,
      sort,
      votes,
      saw: Object.keys(shown?.marks ?? {}),
      ...(isDelete && { deletes: Object.keys(shown.marks), discards }),
    });
    this.#tell(`${isDelete ? "deletes" : `adds ${votes} to`} ${sort} as ${change.name}, from ${JSON.stringify(shown)}`);
    if (isDelete) list.delete(sort);
    else
      list.set(sort, {
        title: shown === undefined || rng.chance(0.1) ? change.name : shown.title,
        votes: (shown?.votes ?? 0) + votes * DIGITS ** user,
        marks: { ...shown?.marks, [change.name]: votes },
      });
    this.#made.push(change);
    this.noteReports();
  }

  answer(): void {
    const { list, user } = this;
    for (const { sort, value, error } of list?.items ?? []) {
      // Only an item that users delete can have a successor, which refuses the save.
      const isRefused = error?.code === "condition-failed" && PASSING.includes(sort);
      if (list === undefined || error === undefined || (error.code !== "outcome-unknown" && !isRefused)) continue;
      user.world.ledger.mark(isRefused ? REFUSALS : QUESTIONS);
      if (!isRefused) user.questions++;
      const isAgain = user.rng.chance(0.5);
      this.#tell(`${isAgain ? "saves again" : "discards"} after: ${error.message}`);
      for (const change of user.changes.inDoubt(user.at, sort, value))
        if (isAgain) change.repeats = (change.repeats ?? 0) + 1;
        else change.isDiscarded = true;
      if (isAgain) list.saveAgain(sort);
      else list.discard(sort);
    }
  }

  #open(): void {
    const collection = (this.#kv as Kvorum).documents<Dish>(BUCKET, MODEL).collection(KEY);
    this.#made = [];
    this.list = collection.editAll({ onChange: () => this.noteReports() });
  }

  /** A `close` that resolves reports all changes as kept. */
  async #leave(closing: Promise<void>): Promise<void> {
    const made = this.#made;
    this.list = undefined;
    const isKept = await closing.then(
      () => true,
      () => false,
    );
    if (isKept && !this.hasEnded) for (const change of made) change.isKept = true;
  }

  noteReports(): void {
    if (this.list?.isKept !== true) return;
    const fresh = this.#made.filter(({ isKept }) => !isKept);
    if (fresh.length > 0) this.#tell(`has kept ${fresh.map(({ name }) => name).join(", ")}`);
    for (const change of fresh) change.isKept = true;
  }

  #stop(): void {
    this.hasEnded = true;
    this.list = undefined;
    void this.#transport.close();
    this.#end();
  }

  #tell(text: string): void {
    this.user.world.tell(`${this.seat.name} ${text}`);
  }
}
