/** Judges what readers of a todo list are shown, by what its writers were shown and have saved (I642). */
import { isDeepStrictEqual } from "node:util";
import type { DocumentAction } from "../../../../core/src/base/document-action.js";
import type { OpenPath } from "../../../../core/src/checks.js";
import { type Change, has, isWithin, PathHistory, valuesOf, type Writes } from "../../../src/check/path-history.js";
import { SumHistory } from "../../../src/check/sum-history.js";
import type { Report } from "../../../src/excuses.js";
import { leavesOf } from "../../../src/workload/documents.js";
import { candidateLeaves, candidatesAfter, type Leaves } from "./deciding.js";
import type { TodoList } from "./todo-list.js";

export interface View {
  /** The writes that have reached the reader. */
  readonly past: Writes;
  readonly value: TodoList;
  readonly questions: readonly OpenPath[];
}

export interface Writing {
  readonly action?: DocumentAction;
  /** The paths that it decides explicitly. */
  readonly named?: readonly string[];
  readonly isUnrecorded?: boolean;
}

/** A question that a write leaves open, and its candidates after that. An order has none here. */
export interface Waiting {
  readonly question: OpenPath;
  readonly left: readonly Leaves[];
  /** A drag closes a conflict about the order if it may be of a disputed todo (I1472). */
  readonly mayClose?: boolean;
}

export function unchanged(question: OpenPath): Waiting {
  const { path, order, candidates } = question;
  return { question, left: order ? [] : candidates.map(({ value }) => candidateLeaves(path, value)) };
}

/** The older values of a larger conflict go to the history. */
const CANDIDATES_MAX = 6;
const COUNTER = "/count";
const TIME = "/updatedAt";
const LIST = "/todos";

const idsOf = ({ todos }: TodoList): string[] => todos.map(({ id }) => id);
const common = (ids: unknown, others: unknown): string[] =>
  (ids as string[]).filter((id) => (others as string[]).includes(id));
const agree = (a: unknown, b: unknown): boolean => common(a, b).join() === common(b, a).join();

/** The order that a write has saved, and the todo that it has certainly dragged, if that is known. */
interface Reordering {
  readonly ids: readonly string[];
  readonly dragged: string | undefined;
}

/** The todos of which one drag explains the difference: one, or two neighbours that were exchanged. */
const draggedBetween = (before: readonly string[], after: readonly string[]): string[] =>
  common(after, before).filter((id) =>
    agree(
      before.filter((each) => each !== id),
      after,
    ),
  );

export class DocumentOracle {
  /** Merges of concurrent writes, those with a question, and those with a question that contains no conflict. */
  readonly counts = { merges: 0, asking: 0, needless: 0 };
  /**
   * Changes to a value that a concurrent writer was shown at that path anyway, and has replaced. As in git, they may yield
   * without a question (decision 62). No other change may.
   */
  readonly repeats = new Set<Change>();
  readonly #shown: ReadonlyMap<string, unknown>[] = [];
  readonly #values = new PathHistory();
  /** For each todo, the writes that may have moved it. */
  readonly #moves = new PathHistory();
  /** A decision to keep a todo does not set its fields anew. For each such field, the write that has set it. */
  readonly #origins = new Map<Change, number>();
  /** The conflicting values beside a save whose read was forgotten, each with the write that had set it. */
  readonly #leftAlone = new Map<Change, number>();
  readonly #sum = new SumHistory();
  /** The paths and values that were too old for a conflict of `CANDIDATES_MAX`. */
  readonly #surplus = new Set<string>();
  #unrecorded: Writes = 0n;

  constructor(
    private readonly report: Report,
    private readonly how: { readonly isTimeRuled: boolean },
  ) {}

  get next(): number {
    return this.#shown.length;
  }

  /** Notes a write, and returns it with the questions that it leaves open, whose candidates have its edits. */
  wrote(read: View | undefined, saved: TodoList, how: Writing = {}): { bit: Writes; open: Waiting[] } {
    const write = this.next;
    const seen = read?.past ?? 0n;
    const questions = read?.questions ?? [];
    const bit = 1n << BigInt(write);
    const before = leavesOf(read?.value);
    const after = leavesOf(saved);
    const paths = [...new Set([...this.#values.paths, ...after.keys()])];
    const changed = paths.filter((path) => before.get(path) !== after.get(path));
    const isMoved = read === undefined || !agree(idsOf(read.value), idsOf(saved));
    const open = questions.flatMap((question): Waiting[] => {
      if (how.named?.includes(question.path) === true) return [];
      if (question.order && isMoved) return [{ question, left: [], mayClose: true }];
      const left = question.order ? [] : candidatesAfter(question, before, after, how.action);
      return left === undefined ? [] : [{ question, left }];
    });
    const decided = questions.filter((each) => !open.some(({ question }) => question === each));
    const isDecided = (path: string): boolean =>
      decided.some((each) => !each.order && isWithin(path, each.path)) && this.#values.heads(path, seen).length > 0;

    for (const path of new Set([...changed, ...paths.filter(isDecided)])) {
      const change = { write, seen, value: after.get(path) };
      const isKept = decided.some((each) => keepsPart(each, path, after));
      const origin = this.#values.of(path).find((old) => has(seen, old.write) && old.value === change.value);
      if (isKept) this.#origins.set(change, origin?.value === undefined ? 0 : this.#originOf(origin));
      // The write has seen the other values of a conflict that it leaves open, and has not replaced them.
      const rivals = open.find(({ question }) => question.path === path)?.left.slice(-CANDIDATES_MAX, -1) ?? [];
      for (const rival of rivals) {
        const kept = { write, seen, value: rival.get(path) };
        // If its read is forgotten, the write does not store them again, so a concurrent write may still replace them.
        const set = this.#values.of(path).find((old) => has(seen, old.write) && old.value === kept.value);
        if (how.isUnrecorded === true && set !== undefined) this.#leftAlone.set(kept, set.write);
        this.#values.add(path, kept);
      }
      this.#values.add(path, change);
    }
    const mayDecide = decided.some(({ order }) => order) || open.some(({ mayClose }) => mayClose);
    if (isMoved || mayDecide) {
      const ids = idsOf(saved);
      const dragged = read && isMoved ? draggedBetween(idsOf(read.value), ids) : [];
      const value: Reordering = { ids, dragged: dragged.length === 1 ? dragged[0] : undefined };
      for (const id of mayDecide || dragged.length === 0 ? ids : dragged) this.#moves.add(id, { write, seen, value });
    }
    if (how.isUnrecorded === true) this.#unrecorded |= bit;
    this.#shown.push(before);
    this.#sum.wrote(seen, read?.value.count ?? 0, saved.count, isDecided(COUNTER));
    return { bit, open };
  }

  /** After a write that had seen everything: the value is the saved one, and exactly the questions `open` remain. */
  judgeWrite({ value, questions }: View, saved: TodoList, open: readonly Waiting[]): void {
    if (!isDeepStrictEqual(leavesOf(value), leavesOf(saved)) || !agree(idsOf(value), idsOf(saved)))
      this.report("a-write-is-read-back", `${JSON.stringify(saved)} reads as ${JSON.stringify(value)}`);
    for (const { question, left } of open.filter(({ mayClose }) => mayClose !== true)) {
      const { path, order, candidates } = question;
      const kept = questions.find((each) => each.path === path)?.candidates ?? (order ? [{ value: idsOf(value) }] : []);
      const lost = order
        ? candidates.flatMap((old) => (kept.some((each) => agree(each.value, old.value)) ? [] : [old.value]))
        : left
            .slice(-CANDIDATES_MAX)
            .flatMap((old) =>
              kept.some((each) => isDeepStrictEqual(candidateLeaves(path, each.value), old)) ? [] : [[...old]],
            );
      for (const each of lost) this.report("a-question-stays-open", `${path} has lost ${JSON.stringify(each)}`);
    }
    for (const { path } of questions)
      if (!open.some(({ question }) => question.path === path))
        this.report("a-decision-holds", `${path} is asked after the write`);
  }

  judge(view: View): void {
    const shown = leavesOf(view.value);
    const asked = view.questions.flatMap(({ path, order, candidates }) =>
      order ? [] : { path, leaves: candidates.map(({ value }) => candidateLeaves(path, value)) },
    );
    for (const { leaves } of asked)
      for (const leaf of leaves.slice(0, -CANDIDATES_MAX).flatMap((each) => [...each]))
        this.#surplus.add(leaf.join(" "));
    for (const path of new Set([...this.#values.paths, ...shown.keys()])) {
      const question = asked.find((each) => isWithin(path, each.path));
      const offered = (question?.leaves ?? [shown]).map((leaves) => leaves.get(path));
      if (!offered.includes(shown.get(path))) this.report("no-value-is-invented", `${path} shows no candidate`);
      if (path === COUNTER) this.#judgeSum(view, question !== undefined);
      else this.#judgePath(path, view.past, offered);
    }
    this.#judgeOrder(view);
  }

  /** Returns the paths of the needless questions. */
  countMerge({ past, questions }: View): string[] {
    // A drag beside the conflict may have left it open, so the concurrent moves need not be the last ones.
    const isMovedTwice = (id: string): boolean => {
      const moves = this.#moves.of(id).filter(({ write }) => has(past, write));
      return moves.some((a) => moves.some((b) => a.write > b.write && !has(a.seen, b.write)));
    };
    const isConflict = (path: string): boolean =>
      path !== COUNTER && !this.#isRuled(path) && this.#values.isConflict(path, past);
    const isNeeded = ({ path, order }: OpenPath): boolean =>
      order
        ? this.#moves.paths.some(isMovedTwice)
        : this.#values.paths.some((each) => isWithin(each, path) && isConflict(each));
    const needless = questions.filter((question) => !isNeeded(question));
    this.counts.merges++;
    if (questions.length > 0) this.counts.asking++;
    if (needless.length > 0) this.counts.needless++;
    return needless.map(({ path }) => path);
  }

  #originOf(change: Change): number {
    return this.#origins.get(change) ?? change.write;
  }

  #isRuled(path: string): boolean {
    return isWithin(path, "/tags") || (path === TIME && this.how.isTimeRuled);
  }

  #judgePath(path: string, past: Writes, offered: readonly unknown[]): void {
    const follows = (a: Change, b: Change): boolean =>
      has(a.seen, this.#originOf(b)) && !has(b.seen, this.#originOf(a));
    const wasReplaced = (head: Change): boolean =>
      this.#leftAlone.has(head) &&
      this.#values
        .of(path)
        .some(
          ({ write, seen }) =>
            write !== head.write && has(past & ~head.seen, write) && has(seen, this.#leftAlone.get(head) as number),
        );
    const heads = this.#values
      .heads(path, past)
      .filter((head, _, all) => !all.some((other) => follows(other, head)) && !wasReplaced(head));
    // The latest time wins, and so does an addition to a set.
    const winner = this.#isRuled(path) ? [...valuesOf(heads)].filter(Boolean).map(String).sort().at(-1) : undefined;
    for (const head of heads) {
      const { write, seen, value } = head;
      if (offered.includes(value) || (winner !== undefined && value !== winner)) continue;
      if (this.#surplus.has([path, value].join(" "))) continue;
      const replacesValue = (other: Change): boolean =>
        has(past & ~seen, other.write) && other.value !== value && this.#shown[other.write]?.get(path) === value;
      const excuse = this.#values.of(path).some(replacesValue) && "same-value-replaced";
      if (excuse) this.repeats.add(head);
      const what = `${path} has ${JSON.stringify(offered)}, without ${String(value)} of ${write}`;
      this.report("no-change-is-lost", what, excuse);
    }
    const written = valuesOf(this.#values.of(path).filter(({ write }) => has(past, write)));
    for (const value of offered)
      if (value !== undefined && !written.has(value))
        this.report("no-value-is-invented", `${path} has ${JSON.stringify(value)}`);
  }

  #judgeSum({ past, value }: View, isAsked: boolean): void {
    const sum = this.#sum.of(past);
    if (!isAsked && value.count === sum) return;
    const excuse = isAsked ? (past & this.#unrecorded) !== 0n && "sum-in-conflict" : this.#sum.excuseFor(past);
    this.report("a-sum-is-exact", `${isAsked ? "a question" : value.count} instead of ${sum}`, excuse);
  }

  /** Compares the todos that every writer had in its list. The others have no place in some of the orders. */
  #judgeOrder({ past, value, questions }: View): void {
    const lasting = idsOf(value).filter((id) =>
      this.#values.of(`${LIST}/id=${id}`).every(({ write }) => write === 0 || !has(past, write)),
    );
    const offered = questions.find(({ order }) => order)?.candidates ?? [{ value: idsOf(value) }];
    for (const id of lasting) {
      const heads = this.#moves.heads(id, past);
      for (const { write, seen, value: saved } of heads) {
        const { ids, dragged } = saved as Reordering;
        if (heads.length > 1 && dragged !== id) continue;
        // A move decides on which side of each other todo it stands, unless that one was moved concurrently.
        const isStill = (other: string): boolean =>
          this.#moves.heads(other, past).every((head) => head.write === write || has(seen, head.write));
        const kept = common(ids, [id, ...lasting.filter(isStill)]);
        const isOffered = (other: string): boolean =>
          offered.some((each) => agree(common(kept, [id, other]), each.value));
        if (!kept.every(isOffered)) this.report("no-change-is-lost", `the place of ${id} after ${write} is gone`);
      }
    }
  }
}

/** Whether a decision leaves a path below its question as a candidate had it. */
function keepsPart(
  { path: outer, order, candidates }: OpenPath,
  path: string,
  after: ReadonlyMap<string, unknown>,
): boolean {
  if (order || path === outer || !isWithin(path, outer) || !after.has(outer)) return false;
  return candidates.some(({ value }) => value !== undefined && leavesOf(value, outer).get(path) === after.get(path));
}
