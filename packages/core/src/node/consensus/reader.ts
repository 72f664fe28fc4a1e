/**
 * Reads a register from any node without involving the proposer. That works if the owners' votes show which state is
 * chosen (consensus/reading.ts). Usually any majority agrees, so only a majority is asked at first. The other owners
 * are asked if those disagree, fail or are slow.
 */
import type { KeyId } from "../../base/key-id.js";
import { compareBallots, NO_BALLOT, type Ballot } from "../../consensus/ballot.js";
import { majorityOf, type Electorate } from "../../consensus/majorities.js";
import { judgeRead, type ReadVerdict, type Report } from "../../consensus/reading.js";
import { decodeRegister, NO_REGISTER, type Register } from "../../consensus/register.js";
import type { CallRecord } from "../api/request.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Heard, Listener, Owners } from "./owners.js";
import { traced } from "./tracing.js";

export interface ReaderParts {
  readonly environment: Environment;
  readonly placements: Pick<Placements, "of">;
  readonly owners: Owners;
}

const UNHEARD: Report = { kind: "silent" };
const NOTHING: Report = { kind: "nothing" };

export class Reader implements Listener {
  readonly #reports = new Map<string, Report>();
  readonly #states: { readonly ballot: Ballot; readonly body: Uint8Array }[] = [];
  readonly #electorate: Electorate;
  #done: ((register: Register | undefined) => void) | undefined;
  #listener: Listener = this;
  /** The other owners that seem alive and were not asked yet, the least busy first. */
  #unasked: string[] = [];
  #unanswered = 0;
  #isSlow = false;

  /**
   * `done` gets the register's chosen state, or undefined if the owners' responses do not show it, so that the read
   * must go to the proposer.
   */
  constructor(
    readonly parts: ReaderParts,
    readonly key: KeyId,
    done: (register: Register | undefined) => void,
  ) {
    this.#electorate = parts.owners.electorateOf(parts.placements.of(key.partition));
    this.#done = done;
  }

  /**
   * Starts the read. If this node is an owner, it reads its own record first, and tells the others that ballot, so that
   * they need not send the same state.
   */
  start(calls: CallRecord[] | undefined): void {
    const { environment, placements, owners } = this.parts;
    const { self, clock } = environment;
    const { all } = placements.of(this.key.partition);
    const others = all.filter((member) => member !== self && owners.seemsAlive(member));
    const isOwner = all.includes(self);
    for (const set of this.#electorate.writers) {
      for (const member of set)
        if (member === self ? !isOwner : !others.includes(member)) this.#reports.set(member, UNHEARD);
    }
    if (calls !== undefined) this.#listener = traced(this, [{ calls }], "state", clock);
    this.#unasked = owners.leastSurveyedFirst(others);
    if (isOwner) this.#ask([self]);
    else this.#askOthers();
  }

  #askOthers(): void {
    const { readers, writers } = this.#electorate;
    const isFirst = this.#reports.size <= 1 && writers.length === 1 && !this.#isSlow;
    const [own] = this.#reports.values();
    const count = isFirst ? majorityOf(readers) - Number(own?.kind === "vote" || own?.kind === "nothing") : Infinity;
    if (this.#unasked.length === 0) this.#end(undefined);
    else this.#ask(this.#unasked.splice(0, Math.max(1, count)));
  }

  #ask(members: readonly string[]): void {
    const { key } = this;
    const term = { epoch: this.#electorate.epoch, round: 0 };
    const survey = { id: key.id, term, known: this.#states[0]?.ballot ?? NO_BALLOT };
    this.#unanswered += members.length;
    for (const member of members) this.parts.owners.survey(member, key, survey, this.#listener);
  }

  hear(member: string, heard: Heard): void {
    if (this.#done === undefined) return;
    const hasState = heard.kind === "vote" || heard.kind === "copy";
    if (hasState && heard.body.length > 0) this.#states.push(heard);
    this.#reports.set(member, hasState ? heard : heard.kind === "nothing" ? NOTHING : UNHEARD);
    const reading = this.#judge();
    if (reading.kind === "absent") return this.#end(NO_REGISTER);
    if (reading.kind === "chosen") return this.#end(this.#stateOf(reading.ballot));
    if (reading.kind === "unclear") return this.#end(undefined);
    if (--this.#unanswered === 0) this.#askOthers();
    else if (this.#isSlow) this.slow();
  }

  slow(): void {
    if (this.#done === undefined) return;
    this.#isSlow = true;
    if (this.#unasked.length > 0) return this.#askOthers();
    // An owner is slow to respond. If a majority has responded without showing which state is chosen, stop waiting, and
    // let the read go to the proposer. The proposer needs only a majority, so that is faster than waiting for the slow
    // owner.
    const { readers } = this.#electorate;
    if (readers.filter((member) => this.#reports.has(member)).length > readers.length / 2) this.#end(undefined);
  }

  late(): void {
    this.#end(undefined);
  }

  #judge(): ReadVerdict {
    return judgeRead(this.#electorate, this.#reports);
  }

  #stateOf(chosen: Ballot): Register | undefined {
    const state = this.#states.find(({ ballot }) => compareBallots(ballot, chosen) === 0);
    return state && decodeRegister(this.parts.environment.primitives.text, state.body);
  }

  #end(register: Register | undefined): void {
    const done = this.#done;
    this.#done = undefined;
    done?.(register);
  }
}
