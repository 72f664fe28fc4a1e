/**
 * A model of one register with three owners, on the shipped rules of `consensus/`. Any owner may win a term at any time, proposals arrive anywhere
 * at any time or never, and repair copies states. A prepare and a read round are one step each. A value is the list of the writes that made it.
 */
import { compareBallots, compareTerms, NO_BALLOT, termAfter } from "../../src/consensus/ballot.js";
import type { Ballot, Term } from "../../src/consensus/ballot.js";
import { isMajority, type Electorate } from "../../src/consensus/majorities.js";
import { judgeRead, type Report } from "../../src/consensus/reading.js";
import { judgeAccept, judgePrepare, judgeReadRound } from "../../src/consensus/voting.js";
import { readersOf, writersOf, type Assignment } from "../../src/ring/assignment.js";

/** A rule that is broken on purpose, to show that the model detects it. */
export type Mistake =
  | "copy counts as a vote"
  | "no read round"
  | "refill only copies the promise"
  | "vote before the refill"
  | "one set is enough"
  | "votes of an old epoch are read";

export interface Bounds {
  /**
   * - `wipe`: one member loses its disk and is refilled.
   * - `exchange`: `d` takes the place of `c`, and the members learn each phase one by one.
   * - `exchange in step`: they learn it at once, which makes far fewer states.
   */
  readonly event: "none" | "wipe" | "exchange" | "exchange in step";
  readonly terms: number;
  /** Writes and write-backs together. */
  readonly proposals: number;
}

interface Held {
  readonly ballot: Ballot;
  readonly value: string;
}

interface Member {
  readonly epoch: number;
  readonly promise: Term;
  readonly held: Held;
  readonly isVote: boolean;
  /** The term that it has won, and after the read round the state that it builds on. */
  readonly term?: Term | undefined;
  readonly base?: Held | undefined;
  readonly refill?: "raising" | "merging" | undefined;
}

export interface State {
  readonly members: Readonly<Record<string, Member>>;
  /** Votes stay counted when their disk is lost: the answer may be on its way. */
  readonly proposals: readonly (Held & { readonly voters: readonly string[] })[];
  readonly terms: number;
  readonly isWiped: boolean;
  /** From how many old owners the new one has merged. */
  readonly merged: number;
  /** The latest value that a client can have been told, by the answer to a write or by a read. */
  readonly told: string;
  readonly isViolated: boolean;
}

const OLD = ["a", "b", "c"];
const NEW = ["a", "b", "d"];
const ASSIGNMENTS: readonly Assignment[] = [
  { epoch: 1, from: [], to: OLD, phase: 3 },
  { epoch: 2, from: OLD, to: NEW, phase: 1 },
  { epoch: 3, from: OLD, to: NEW, phase: 2 },
  { epoch: 4, from: [], to: NEW, phase: 3 },
];
const anyone = (): boolean => true;
const NOTHING: Held = { ballot: NO_BALLOT, value: "" };
const EMPTY: Member = { epoch: 1, promise: NO_BALLOT, held: NOTHING, isVote: false };

export class RegisterModel {
  readonly #names: readonly string[];
  readonly #electorates: readonly Electorate[];

  constructor(
    readonly bounds: Bounds,
    readonly mistake?: Mistake,
  ) {
    const isExchange = bounds.event.startsWith("exchange");
    this.#names = isExchange ? [...OLD, "d"] : OLD;
    this.#electorates = ASSIGNMENTS.slice(0, isExchange ? undefined : 1).map((assignment) => {
      const readers = readersOf(assignment, anyone);
      const writers = mistake === "one set is enough" ? [assignment.to] : writersOf(assignment, anyone);
      return { epoch: assignment.epoch, readers, writers };
    });
  }

  get start(): State {
    const members = Object.fromEntries(this.#names.map((name) => [name, EMPTY]));
    return { members, proposals: [], terms: 0, isWiped: false, merged: 0, told: "", isViolated: false };
  }

  /** The state after every read that is possible in it. */
  judged(state: State): State {
    return this.#outlook(this.#read(state));
  }

  /** All states that can follow. */
  *next(state: State): Iterable<State> {
    for (const name of this.#names) {
      yield* this.#lead(state, name);
      yield* this.#vote(state, name);
      yield* this.#repair(state, name);
      yield* this.#refill(state, name);
      yield* this.#exchange(state, name);
    }
  }

  *#lead(state: State, name: string): Iterable<State> {
    const own = at(state, name);
    const { readers, epoch } = this.#electorateOf(own.epoch);
    const { term, base } = own;
    const count = state.proposals.length;
    if (!readers.includes(name) || !this.#votes(own) || count === this.bounds.proposals) return;
    for (const other of readers.filter((each) => each !== name && this.#votes(at(state, each)))) {
      const pair = [own, at(state, other)] as const;
      const highest = higher(pair[0].promise, pair[1].promise);
      const asked = termAfter(highest, epoch);
      // Members that are alike need not each be tried as the first proposer.
      const isAlike = state.terms === 0 && (this.#names === OLD ? name + other !== "ab" : name === "b");
      const mayPrepare = state.terms < this.bounds.terms && !isAlike;
      if (mayPrepare && pair.every((member) => judgePrepare(member, asked) === "agreed")) {
        const won = changed(promised(state, [name, other], asked), name, { term: asked, base: undefined });
        yield { ...won, terms: state.terms + 1 };
      }
      if (term !== undefined && !base && pair.every((member) => judgeReadRound(member, term) === "agreed")) {
        const found = this.mistake === "no read round" ? own.held : later(own.held, pair[1].held);
        yield changed(promised(state, [other], term), name, { base: found });
      }
    }
    if (term === undefined || base === undefined) return;
    const ballot = { ...term, n: compareTerms(base.ballot, term) === 0 ? base.ballot.n + 1 : 1 };
    if (judgeAccept(own, own.held.ballot, ballot) !== "agreed") return;
    for (const value of ballot.n === 1 && base.value !== "" ? [base.value + count, base.value] : [base.value + count]) {
      const held = { ballot, value };
      const proposals = [...state.proposals, { ...held, voters: [name] }];
      yield { ...changed(state, name, { held, base: held, isVote: true }), proposals };
    }
  }

  *#vote(state: State, name: string): Iterable<State> {
    const own = at(state, name);
    const { writers } = this.#electorateOf(own.epoch);
    if (!writers.some((set) => set.includes(name)) || !this.#votes(own)) return;
    for (const proposal of state.proposals) {
      const { ballot, value } = proposal;
      const isRepeat = own.isVote && compareBallots(own.held.ballot, ballot) === 0;
      if (isRepeat || judgeAccept(own, own.held.ballot, ballot) !== "agreed") continue;
      const voters = [...new Set([...proposal.voters, name])].sort();
      const proposals = state.proposals.map((each) => (each === proposal ? { ...each, voters } : each));
      const voted = changed(promised(state, [name], ballot), name, { held: { ballot, value }, isVote: true });
      const isChosen = isMajority(writers, voters) && !state.told.startsWith(value);
      yield isChosen ? telling({ ...voted, proposals }, value) : { ...voted, proposals };
    }
  }

  *#repair(state: State, name: string): Iterable<State> {
    const { readers } = this.#electorateOf(at(state, name).epoch);
    for (const source of readers.includes(name) ? readers : []) {
      const next = merged(state, name, source);
      if (next !== state) yield next;
    }
  }

  *#refill(state: State, name: string): Iterable<State> {
    const { refill } = at(state, name);
    const others = OLD.filter((other) => other !== name);
    if (this.bounds.event === "wipe" && !state.isWiped) {
      yield { ...state, members: { ...state.members, [name]: { ...EMPTY, refill: "raising" } }, isWiped: true };
    } else if (refill === "raising") {
      const highest = others.map((other) => at(state, other).promise).reduce(higher);
      const isCopied = this.mistake === "refill only copies the promise";
      const raised = isCopied ? promised(state, [name], highest) : promised(state, OLD, termAfter(highest, 1));
      yield changed(raised, name, { refill: "merging" });
    } else if (refill === "merging") {
      const filled = others.reduce((result, source) => merged(result, name, source), state);
      yield changed(filled, name, { refill: undefined });
    }
  }

  /** A member learns the next assignment. That exists when all have the last one, and after phase 1 when the new owner has merged. */
  *#exchange(state: State, name: string): Iterable<State> {
    const { epoch } = at(state, name);
    const isKnownToAll = this.#names.every((each) => at(state, each).epoch >= epoch);
    if (epoch === this.#electorates.length || !isKnownToAll) return;
    const old = epoch === 2 ? OLD[state.merged] : undefined;
    const learn = (result: State, each: string): State =>
      changed(result, each, { epoch: epoch + 1, term: undefined, base: undefined });
    if (old === undefined) yield (this.bounds.event === "exchange" ? [name] : this.#names).reduce(learn, state);
    else if (name === "d") yield { ...merged(state, name, old), merged: state.merged + 1 };
  }

  /** What a read that needs no proposer would return now, in each epoch. */
  #read(state: State): State {
    let result = state;
    for (const electorate of this.#electorates) {
      const asked = this.#names.filter((name) => at(state, name).epoch === electorate.epoch);
      if (asked.length < 2) continue;
      const reports = new Map(asked.map((name) => [name, this.#report(at(state, name))]));
      const reading = judgeRead(electorate, reports);
      if (reading.kind === "absent") result = telling(result, "");
      if (reading.kind !== "chosen") continue;
      const holder = asked.find((name) => (reports.get(name) as Partial<Held>).ballot?.n === reading.ballot.n);
      result = telling(result, at(state, holder as string).held.value);
    }
    return result;
  }

  /** One term more than the bounds allow: whichever majority the next proposer asks, it must find all that was told. */
  #outlook(state: State): State {
    for (const { epoch, readers } of this.#electorates) {
      const asked = readers.map((name) => at(state, name)).filter((each) => each.epoch === epoch && this.#votes(each));
      const found = asked.flatMap((a, i) => asked.slice(i + 1).map((b) => later(a.held, b.held)));
      if (found.some(({ value }) => !value.startsWith(state.told))) return { ...state, isViolated: true };
    }
    return state;
  }

  #report(member: Member): Report {
    const { held, isVote, epoch } = member;
    if (!this.#votes(member)) return { kind: "silent" };
    if (held.ballot === NO_BALLOT) return { kind: "nothing" };
    const kind = isVote || this.mistake === "copy counts as a vote" ? "vote" : "copy";
    // `n` alone tells the ballots apart, also where the mistake hides their epoch.
    const ballot = { ...held.ballot, n: numberOf(held.ballot) };
    return { kind, ballot: this.mistake === "votes of an old epoch are read" ? { ...ballot, epoch } : ballot };
  }

  #votes({ refill }: Member): boolean {
    return refill === undefined || this.mistake === "vote before the refill";
  }

  #electorateOf(epoch: number): Electorate {
    return this.#electorates[epoch - 1] as Electorate;
  }
}

/** A short text that is the same for states with the same future. */
export function keyOf({ members, proposals, terms, isWiped, merged: sources, told }: State): string {
  let key = `${terms}${proposals.length}${+isWiped}${sources} ${told}`;
  const all = Object.values(members);
  for (const { epoch, promise, held, isVote, term, base, refill = "" } of all) {
    // A member whose term is outranked can do nothing with it.
    const lead = term && compareTerms(term, promise) === 0 ? `L${base ? textOf(base) : ""}` : "";
    key += ` ${epoch}${promise.epoch}${promise.round}${textOf(held)}${isVote ? "v" : ""}${lead}${refill}`;
  }
  for (const proposal of proposals) {
    if (all.every(({ epoch }) => epoch > proposal.ballot.epoch)) continue;
    key += ` ${textOf(proposal)}${told.startsWith(proposal.value) ? "" : proposal.voters.join("")}`;
  }
  return key;
}

function textOf({ ballot, value }: Held): string {
  return `${numberOf(ballot)}:${value}`;
}

function numberOf({ epoch, round, n }: Ballot): number {
  return epoch * 100 + round * 10 + n;
}

/** Linearizability: every answer contains all the writes of the answers before it. */
function telling(state: State, value: string): State {
  return value.startsWith(state.told) ? { ...state, told: value } : { ...state, isViolated: true };
}

/** A merge ignores the promise and raises it. The result is a copy, not a vote. */
function merged(state: State, name: string, source: string): State {
  const { held } = at(state, source);
  if (later(at(state, name).held, held) === at(state, name).held) return state;
  return changed(promised(state, [name], held.ballot), name, { held, isVote: false });
}

function promised(state: State, names: readonly string[], { epoch, round }: Term): State {
  const raise = (result: State, name: string): State =>
    changed(result, name, { promise: higher(at(result, name).promise, { epoch, round }) });
  return names.reduce(raise, state);
}

function changed(state: State, name: string, change: Partial<Member>): State {
  const { epoch, promise, held, isVote, term, base, refill } = at(state, name);
  const member = Object.assign({ epoch, promise, held, isVote, term, base, refill }, change);
  return { ...state, members: { ...state.members, [name]: member } };
}

function at({ members }: State, name: string): Member {
  return members[name] as Member;
}

function higher(a: Term, b: Term): Term {
  return compareTerms(a, b) >= 0 ? a : b;
}

function later(a: Held, b: Held): Held {
  return compareBallots(a.ballot, b.ballot) >= 0 ? a : b;
}
