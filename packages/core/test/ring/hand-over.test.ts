// tier: more
/**
 * A model of one partition that changes owners. Members learn its assignments at different times, and the outsider, for
 * which no step waits, perhaps never. Any member may
 * coordinate one write, and then one read; messages arrive in any order, while new owners merge and former owners
 * delete. A read that begins after the write was acknowledged must find it (I18, I57 to I59). The model uses the rules of
 * the shipped code. Small cases are explored completely, larger ones by random histories.
 */
import { describe, expect, it } from "vitest";
import { Rng } from "../../src/base/rng.js";
import { majority } from "../../src/quorum/needed.js";
import { readersOf, writersOf, type Assignment } from "../../src/ring/assignment.js";
import { sourcesOf, stepAfter, successorOf, type AssignmentStep } from "../../src/ring/assignment-step.js";
import { count } from "../counts.js";

/** A rule that is broken on purpose, to show that the model detects it. */
type Mistake = "none" | "merges-early" | "one-source" | "reads-unmerged" | "previous-epoch" | "acknowledges-late";

interface Case {
  readonly from: string;
  readonly to: string;
}

interface State {
  /** The index of the newest assignment. */
  top: number;
  known: Record<string, number>;
  has: Record<string, boolean>;
  merged: Record<string, string>;
  /**
   * `sent`: by replica, the assignment with which a `store` in flight was sent. `storing`: the same for
   * replicas that have accepted it and wait for their disk. `acks`: the members that have the write on disk.
   */
  write: {
    by: string;
    sent: Record<string, number>;
    storing: Record<string, number>;
    acks: string;
    done: boolean;
  } | null;
  read: { by: string; plan: number; asked: string; answers: Record<string, boolean> } | null;
  verdict: "open" | "found" | "missed";
}

interface Rules {
  readonly writers: ReturnType<typeof writersOf>;
  readonly owners: readonly string[];
  readonly readers: readonly string[];
  readonly sources: Readonly<Record<string, readonly string[]>>;
}

type Event = (state: State) => void;

const anyone = (): boolean => true;
const OUTSIDER = "o";

class Model {
  readonly assignments: Assignment[];
  readonly members: readonly string[];
  /** What the rules say of each assignment. Every state asks for it, and it never changes. */
  readonly #rules: readonly Rules[];

  constructor(
    { from, to }: Case,
    readonly mistake: Mistake,
  ) {
    this.members = [...new Set((from + to + OUTSIDER).split(""))];
    this.assignments = [{ epoch: 1, from: [], to: from.split(""), phase: 3 }];
    for (;;) {
      const next = successorOf(this.assignment(this.assignments.length - 1), to.split(""), anyone);
      if (next === undefined) break;
      this.assignments.push(next);
    }
    this.#rules = this.assignments.map((each) => ({
      writers: writersOf(each, anyone),
      owners: [...new Set(writersOf(each, anyone).flat())],
      readers: readersOf(each, anyone),
      sources: Object.fromEntries(this.members.map((name) => [name, sourcesOf(each, name, anyone)])),
    }));
  }

  start(): State {
    const all = <T>(value: T): Record<string, T> => Object.fromEntries(this.members.map((name) => [name, value]));
    const idle = { merged: all(""), write: null, read: null } as const;
    return { top: 0, known: all(0), has: all(false), ...idle, verdict: "open" };
  }

  /** All events that can follow. Each changes the state that it is given. */
  events(state: State): Event[] {
    const events: Event[] = [];
    const add = (event: Event): void => void events.push(event);
    if (state.verdict !== "open") return events;
    const step = this.#step(state);
    if (step.kind === "unaccepted") add((next) => void next.top++);
    for (const name of this.members) this.#ofMember(state, step, name, add);
    if (state.write !== null && !state.write.done && this.#isWritten(state)) {
      add((next) => {
        if (next.write !== null) next.write.done = true;
      });
    }
    if (state.read !== null) this.#answer(state.read, add);
    return events;
  }

  assignment(index: number): Assignment {
    return this.assignments[index] as Assignment;
  }

  #ofMember(state: State, step: AssignmentStep, name: string, add: (event: Event) => void): void {
    const own = this.assignment(state.known[name] as number);
    if ((state.known[name] as number) < state.top) add((next) => void (next.known[name] = next.top));
    for (const source of this.#mayMerge(state, step, name)) {
      add((next) => {
        next.has[name] ||= next.has[source] === true;
        next.merged[name] += source;
      });
    }
    const isSwept = own.phase === 3 && own.epoch > 1 && !own.to.includes(name);
    if (isSwept && state.has[name] === true) add((next) => void (next.has[name] = false));
    const isOwner = this.#isOwner(state, name);
    const mayCoordinate = isOwner || name === OUTSIDER;
    if (state.write === null && mayCoordinate) {
      add((next) => {
        next.has[name] = isOwner;
        next.write = { by: name, sent: {}, storing: {}, acks: isOwner ? name : "", done: false };
        this.#sendToReplicas(next);
      });
    }
    if (state.write?.done === true && state.read === null && mayCoordinate) {
      const plan = state.known[name] as number;
      add((next) => void (next.read = { by: name, plan, asked: this.#at(plan).readers.join(""), answers: {} }));
    }
    if (state.write?.sent[name] !== undefined) add((next) => this.#store(next, name));
    if (state.write?.storing[name] !== undefined) add((next) => this.#stored(next, name));
    if (state.read?.asked.includes(name) === true) add((next) => this.#ask(next, name));
  }

  /** Proposals matter only when authors are removed (succession.test.ts). Here one is in force at once. */
  #step(state: State): AssignmentStep {
    return stepAfter(this.assignment(state.top), {
      members: this.members,
      isMember: anyone,
      needsAll: false,
      proposal: undefined,
      hasAccepted: anyone,
      target: this.assignment(this.assignments.length - 1).to,
      hasSeen: (name) => state.known[name] === state.top,
      hasConfirmed: (name) => this.#hasMerged(state, name),
    });
  }

  #hasMerged(state: State, name: string): boolean {
    if (this.mistake === "reads-unmerged") return true;
    const sources = this.#sources(state, name);
    const merged = state.merged[name] as string;
    return this.mistake === "one-source" ? merged.length > 0 : sources.every((source) => merged.includes(source));
  }

  #mayMerge(state: State, step: AssignmentStep, name: string): readonly string[] {
    if (this.assignment(state.top).phase !== 1) return [];
    const isBegun = this.mistake === "merges-early" || step.kind !== "unseen";
    const merged = state.merged[name] as string;
    return isBegun ? this.#sources(state, name).filter((source) => !merged.includes(source)) : [];
  }

  /** Sends the write to every replica of the coordinator's present assignment that was not sent it yet. */
  #sendToReplicas({ write, known }: State): void {
    if (write === null) return;
    const newest = known[write.by] as number;
    for (const name of this.#at(newest).owners) {
      const isDue = !write.acks.includes(name) && (write.sent[name] ?? write.storing[name]) === undefined;
      if (isDue) write.sent[name] = newest;
    }
  }

  #store(state: State, name: string): void {
    const { write } = state;
    if (write === null) return;
    const sentBy = write.sent[name] as number;
    delete write.sent[name];
    if (this.#isOwner(state, name) && this.#serves(state, name, sentBy)) write.storing[name] = sentBy;
    else this.#shareNewest(state, name, write.by);
    this.#sendToReplicas(state);
  }

  /** The replica's disk has the write. The replica may have another assignment by now. */
  #stored(state: State, name: string): void {
    const { write } = state;
    if (write === null) return;
    const sentBy = write.storing[name] as number;
    delete write.storing[name];
    state.has[name] = true;
    if (this.mistake === "acknowledges-late" || this.#serves(state, name, sentBy)) write.acks += name;
    else this.#shareNewest(state, name, write.by);
    this.#sendToReplicas(state);
  }

  #serves({ known }: State, name: string, by: number): boolean {
    return Math.abs((known[name] as number) - by) <= (this.mistake === "previous-epoch" ? 1 : 0);
  }

  /** The member with the older assignment learns the newer one. */
  #shareNewest({ known }: State, a: string, b: string): void {
    known[a] = known[b] = Math.max(known[a] as number, known[b] as number);
  }

  #isWritten({ write, known }: State): boolean {
    if (write === null) return false;
    const sets = this.#at(known[write.by] as number).writers;
    return sets.every((set) => set.filter((name) => write.acks.includes(name)).length >= majority(set.length));
  }

  #ask(state: State, name: string): void {
    const { read } = state;
    if (read === null) return;
    read.asked = read.asked.replace(name, "");
    if (!this.#serves(state, name, read.plan)) {
      // The coordinator repeats the read with the newer assignment.
      this.#shareNewest(state, name, read.by);
      state.read = null;
    } else if (this.#isOwner(state, name)) {
      read.answers[name] = state.has[name] === true;
    }
  }

  #answer(read: NonNullable<State["read"]>, add: (event: Event) => void): void {
    const answers = Object.values(read.answers);
    if (answers.length < majority(this.#at(read.plan).readers.length)) return;
    add((next) => void (next.verdict = answers.includes(true) ? "found" : "missed"));
  }

  #at(index: number): Rules {
    return this.#rules[index] as Rules;
  }

  #sources({ top }: State, name: string): readonly string[] {
    return this.#at(top).sources[name] as string[];
  }

  #isOwner({ known }: State, name: string): boolean {
    return this.#at(known[name] as number).owners.includes(name);
  }
}

/** Explores all reachable states. @returns their number, and whether a read missed or found the write in any of them */
function exploreAll(model: Model): { states: number; missed: boolean; found: boolean } {
  const seen = new Set<string>();
  const pending = [model.start()];
  let found = false;
  for (let state = pending.pop(); state !== undefined; state = pending.pop()) {
    const key = JSON.stringify(state);
    if (seen.has(key)) continue;
    seen.add(key);
    if (state.verdict === "missed") return { states: seen.size, missed: true, found };
    found ||= state.verdict === "found";
    for (const event of model.events(state)) {
      const next = JSON.parse(key) as State;
      event(next);
      pending.push(next);
    }
  }
  return { states: seen.size, missed: false, found };
}

/** Follows one random history to its end. */
function randomHistory(model: Model, rng: Rng): State["verdict"] {
  const state = model.start();
  for (;;) {
    const events = model.events(state);
    if (events.length === 0) return state.verdict;
    rng.pick(events)(state);
  }
}

const larger: readonly Case[] = [
  { from: "abc", to: "abd" },
  { from: "abc", to: "ade" },
  { from: "abc", to: "def" },
  { from: "abc", to: "ab" },
  { from: "a", to: "abc" },
  { from: "abcde", to: "abc" },
  { from: "ab", to: "bcd" },
];
const histories = count(400, 60_000);

describe("a partition that changes owners", () => {
  it.each<Case>([
    { from: "a", to: "b" },
    { from: "a", to: "ab" },
    { from: "ab", to: "a" },
  ])("never loses sight of an acknowledged write, in any order of events: $from to $to", (each) => {
    const { states, missed, found } = exploreAll(new Model(each, "none"));
    expect({ missed, found }).toEqual({ missed: false, found: true });
    expect(states).toBeGreaterThan(100);
  });

  it.each(larger)("never loses sight of an acknowledged write, in random histories: $from to $to", (each) => {
    const model = new Model(each, "none");
    const rng = new Rng(7).fork(`${each.from}/${each.to}`);
    let found = 0;
    for (let i = 0; i < histories; i++) {
      const verdict = randomHistory(model, rng);
      expect(verdict).not.toBe("missed");
      if (verdict === "found") found++;
    }
    // Some histories end before the read begins.
    expect(found).toBeGreaterThan(histories / 4);
  });

  it.each<[Mistake, Case]>([
    ["reads-unmerged", { from: "a", to: "b" }],
    ["merges-early", { from: "a", to: "b" }],
    ["previous-epoch", { from: "a", to: "b" }],
    ["acknowledges-late", { from: "a", to: "b" }],
  ])("loses sight of one when a rule is broken: %s", (mistake, each) => {
    expect(exploreAll(new Model(each, mistake)).missed).toBe(true);
  });

  it("loses sight of one if a new owner confirms after merging from a single old owner", () => {
    const model = new Model({ from: "abc", to: "d" }, "one-source");
    const rng = new Rng(11);
    let tried = 0;
    while (randomHistory(model, rng) !== "missed" && tried < 20_000) tried++;
    expect(tried).toBeLessThan(20_000);
  });
});
