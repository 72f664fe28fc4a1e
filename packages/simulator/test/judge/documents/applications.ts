/** One random history of a todo list: applications write at three replicas, which exchange their states now and then. */
import { isDeepStrictEqual } from "node:util";
import { Rng } from "../../../../core/src/base/rng.js";
import {
  applyAnswers,
  KVORUM_PATCH_TYPE,
  MERGE_PATCH_TYPE,
  mergeVersions,
  type OpenPath,
} from "../../../../core/src/checks.js";
import type { KeyState } from "../../../../core/src/versions/key-state.js";
import { merge as reconcile } from "../../../../core/src/versions/merge.js";
import { DocumentKey, type Editing } from "../../../../core/test/merging/document-key.js";
import { hashing, type Read } from "../../../../core/test/merging/support.js";
import type { Writes } from "../../../src/check/path-history.js";
import type { Excuse, ExcuseName } from "../../../src/excuses.js";
import { Tally } from "../../../src/tally.js";
import { byOlderProgram } from "./older-program.js";
import { DocumentOracle, unchanged, type View, type Writing } from "./oracle.js";
import { edit, firstList, timeOf, type TodoList } from "./todo-list.js";

export interface Setting {
  /** The share of stale forms whose read the owner cannot find. They get no change record. */
  readonly forgotten: number;
  /** A key with a mistake. */
  readonly Key?: typeof DocumentKey;
  readonly tell?: (line: string) => void;
}

/** `isPartial`: after a forgotten form, the context of the answer does not cover the versions that carry its questions. */
type Form = View & Read & { readonly isPartial?: boolean };
type Replica = Form & { readonly state: KeyState };

const STEPS = 40;
const REPLICAS = 3;

export class Applications {
  readonly found: string[] = [];
  readonly excused = new Tally<ExcuseName>();
  readonly oracle: DocumentOracle;
  readonly #rng: Rng;
  readonly #key: DocumentKey;
  readonly #replicas: Replica[] = [];
  readonly #forms: Form[] = [];
  #node = 0;

  constructor(
    private readonly seed: number,
    private readonly setting: Setting,
  ) {
    const { Key = DocumentKey } = setting;
    this.#rng = new Rng(seed);
    const isTimeRuled = this.#rng.chance(0.5);
    this.#key = new Key({ "/count": "sum", "/tags": "set", ...(isTimeRuled && { "/updatedAt": "max" }) });
    this.oracle = new DocumentOracle((...found) => this.#report(...found), { isTimeRuled });
  }

  /** Ends at the first step that finds something. */
  play(): this {
    const rng = this.#rng;
    const first = firstList(rng.pick([3, 4, 6, 6, 20]));
    const syncing = rng.pick([0.1, 0.3, 0.6]);
    this.#key.edit("put", first);
    this.#look(this.oracle.wrote(undefined, first).bit, false);
    while (this.#replicas.length < REPLICAS) this.#replicas.push(this.#here);
    const update = (): void => this.#save("update", this.#here);
    const form = (): void => this.#save("put", this.#staleForm());
    const rare = [() => this.#resolve(), update];
    const writers = [update, update, update, form, form, () => this.#patch(), () => this.#decide()];

    for (let step = 0; step < STEPS && this.found.length === 0; step++) {
      this.#node = rng.below(REPLICAS);
      this.#key.state = this.#here.state;
      if (rng.chance(syncing)) this.#receive(rng.pick(this.#replicas));
      if (this.#here.versions.length > 1 && rng.chance(0.03)) this.#moveToCopy();
      this.#forms.push(this.#here);
      rng.pick([...writers, rng.pick(rare)])();
    }
    if (this.found.length === 0) for (const replica of this.#replicas) this.#receive(replica);
    return this;
  }

  get #here(): Replica {
    return this.#replicas[this.#node] as Replica;
  }

  #staleForm(): Form {
    return this.#rng.pick(this.#forms.slice(-this.#rng.pick([3, 3, 20])));
  }

  #receive({ state, past }: Replica): void {
    const known = this.#here.past;
    if ((past | known) === known) return;
    this.#key.state = reconcile(this.#key.state, state, "siblings");
    this.setting.tell?.(`replica ${this.#node} receives`);
    this.#look(past | known, (past | known) !== past);
  }

  /** All applications go on with an import of this replica's export. */
  #moveToCopy(): void {
    const { past, value, questions } = this.#here;
    this.setting.tell?.(`replica ${this.#node} is copied`);
    this.#key.replaceByCopy();
    this.#look(past, false);
    this.oracle.judgeWrite(this.#here, value, questions.map(unchanged));
    this.#replicas.fill(this.#here);
    this.#forms.length = 0;
  }

  #edited(list: TodoList): TodoList {
    const copy = structuredClone(list);
    edit(this.#rng, copy, this.oracle.next, this.setting.forgotten === 0);
    return copy;
  }

  #save(action: "put" | "update", read: Form): void {
    const mayBeForgotten = action === "put" && this.#rng.chance(this.setting.forgotten);
    // The owner reads a quorum first. SPEC.md has the gap that remains if that lacks what the form was read from.
    for (const replica of mayBeForgotten || read.isPartial ? this.#replicas : [])
      if (read.past & ~this.#here.past) this.#receive(replica);
    const isForgotten = mayBeForgotten && read.past !== this.#here.past;
    const edited = this.#edited(read.value);
    const { meant: saved, sent } = this.#rng.chance(0.2)
      ? byOlderProgram(read.value, edited)
      : { meant: edited, sent: edited };
    const own = this.#send(action, sent, { read, isForgotten });
    const { bit, open } = this.#wrote(read, saved, { action, isUnrecorded: isForgotten });
    // The form stays open, and may be saved again with the context of the answer.
    if (action === "put")
      this.#forms.push({
        ...own,
        past: read.past | bit,
        value: saved,
        questions: open.map(({ question }) => question),
        isPartial: isForgotten || read.isPartial,
      });
  }

  #patch(): void {
    const { value } = this.#here;
    const serial = this.oracle.next;
    const fields = this.#rng.pick([{ title: `Patched ${serial}` }, { updatedAt: timeOf(serial) }]);
    const tag = `tag${serial}`;
    const [contentType, patch, result] = this.#rng.pick([
      [MERGE_PATCH_TYPE, fields, fields],
      [KVORUM_PATCH_TYPE, { increment: { "/count": 5 } }, { count: value.count + 5 }],
      [KVORUM_PATCH_TYPE, { add: { "/tags": [tag] } }, { tags: [...value.tags, tag] }],
    ] as [string, object, object][]);
    this.#send("patch", patch, { contentType });
    const named = patch === fields ? Object.keys(fields).map((name) => `/${name}`) : [];
    this.#wrote(this.#here, { ...value, ...result }, { action: "patch", named });
  }

  #decide(): void {
    const form = this.#rng.pick([this.#here, this.#staleForm()]);
    const read = "state" in form ? form : this.#here;
    const questions = read.questions.filter(() => this.#rng.chance(0.6));
    if (questions.length === 0) return;
    const { answers, decided } = this.#answer(read, questions);
    const body = answers.map(({ path, value }) => (value === undefined ? [path] : [path, value]));
    this.#send("decide", body, { read });
    this.#wrote(read, decided, { action: "decide", named: questions.map(({ path }) => path) });
  }

  /** A program that uses `bucket`, with a resolver that answers every question. */
  #resolve(): void {
    const read = this.#here;
    const saved = this.#edited(this.#answer(read, read.questions).decided);
    this.#key.put(saved, read, { node: this.#node });
    this.#wrote(read, saved, { named: read.questions.map(({ path }) => path) });
  }

  #answer(read: Form, questions: readonly OpenPath[]) {
    const answers = questions.map((question) => ({ ...question, value: this.#rng.pick(question.candidates).value }));
    const others = read.questions.filter((each) => !each.order && !questions.includes(each));
    const shown = others.map((each) => ({ ...each, value: each.candidates.at(-1)?.value }));
    const { draft } = mergeVersions(read.versions, this.#key.rules, hashing);
    return { answers, decided: applyAnswers(draft, [...answers, ...shown]) as unknown as TodoList };
  }

  #send(action: "put" | "update" | "patch" | "decide", body: unknown, how: Editing): Read {
    const answer = this.#key.edit(action, body, { ...how, node: this.#node });
    if (typeof answer === "string") throw new Error(`seed ${this.seed}: a ${action} was refused with ${answer}`);
    return answer;
  }

  #wrote(read: Form, saved: TodoList, how: Writing) {
    this.setting.tell?.(`write ${this.oracle.next} at replica ${this.#node}: ${JSON.stringify(how)}`);
    const { bit, open } = this.oracle.wrote(read, saved, how);
    const isAlone = read.context.vector.dominates(this.#here.context.vector) && "state" in read;
    this.#look(this.#here.past | read.past | bit, !isAlone);
    if (!isAlone) return { bit, open };
    this.oracle.judgeWrite(this.#here, saved, open);
    const { length } = this.#here.versions;
    const losers = (isOrder: boolean): number =>
      Math.max(
        0,
        ...open.map(({ question: { order, candidates } }) => (isOrder === !!order ? candidates.length - 1 || 1 : 0)),
      );
    if (length > 1 + losers(false) + losers(true))
      this.#report("siblings-are-bounded", `${length} versions are more than the candidates need`);
    return { bit, open };
  }

  /** Reads the key at this replica, after it has changed. */
  #look(past: Writes, isMerge: boolean): void {
    const key = this.#key;
    const read = key.read();
    const { bytes, questions } = key.show();
    const value = JSON.parse(Buffer.from(bytes).toString()) as TodoList;
    this.#replicas[this.#node] = { ...read, state: key.state, past, value, questions };
    this.oracle.judge(this.#here);
    if (!isMerge) return;
    for (const path of this.oracle.countMerge(this.#here)) this.setting.tell?.(`needless: ${path}`);
    const other = key.show({ ...read, versions: read.versions.toReversed() });
    if (!isDeepStrictEqual([bytes, questions.map(asked)], [other.bytes, other.questions.map(asked)]))
      this.#report("readers-agree", "the order of the versions makes a difference");
  }

  #report(invariant: string, what: string, excuse: Excuse = false): void {
    if (excuse !== false) return this.excused.mark(excuse);
    this.found.push(`${invariant}: seed ${this.seed}, after write ${this.oracle.next - 1}: ${what}`);
  }
}

function asked({ path, kind, ancestor, candidates }: OpenPath): unknown {
  return [path, kind, ancestor, candidates.map(({ value }) => value)];
}
