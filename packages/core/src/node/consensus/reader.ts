/** Reads a register at any node, in one round trip, if the owners' votes show what is chosen (consensus/reading.ts). */
import type { KeyId } from "../../base/key-id.js";
import { compareBallots, NO_BALLOT, type Ballot } from "../../consensus/ballot.js";
import type { Electorate } from "../../consensus/majorities.js";
import { judgeRead, type Reading, type Report } from "../../consensus/reading.js";
import { decodeRegister, NO_REGISTER, type Register } from "../../consensus/register.js";
import type { CallRecord } from "../api/request.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placements.js";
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
  #askOthers: (() => void) | undefined;

  /** `done` gets undefined if only the proposer can tell. */
  constructor(
    readonly parts: ReaderParts,
    readonly key: KeyId,
    done: (register: Register | undefined) => void,
  ) {
    this.#electorate = parts.owners.electorateOf(parts.placements.of(key.partition));
    this.#done = done;
  }

  /** An owner looks at its own record first, so that the others need not send the same state. */
  start(calls: CallRecord[] | undefined): void {
    const { environment, placements, owners } = this.parts;
    const { self, clock } = environment;
    const { key } = this;
    const { all } = placements.of(key.partition);
    const term = { epoch: this.#electorate.epoch, round: 0 };
    const listener = calls === undefined ? this : traced(this, [{ calls }], "state", clock);
    const asked = all.filter((member) => member !== self && owners.seemsAlive(member));
    for (const set of this.#electorate.writers) {
      for (const member of set)
        if (!asked.includes(member) && (member !== self || !all.includes(self))) this.#reports.set(member, UNHEARD);
    }
    const askOthers = (): void => {
      const survey = { id: key.id, term, known: this.#states[0]?.ballot ?? NO_BALLOT };
      for (const member of asked) owners.survey(member, key, survey, listener);
    };
    if (!all.includes(self)) return asked.length === 0 ? this.#end(undefined) : askOthers();
    this.#askOthers = askOthers;
    owners.survey(self, key, { id: key.id, term, known: NO_BALLOT }, listener);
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
    const askOthers = this.#askOthers;
    this.#askOthers = undefined;
    askOthers?.();
  }

  /** The proposer needs only a majority, so it is faster than waiting for the last owner. */
  slow(): void {
    const { readers } = this.#electorate;
    if (readers.filter((member) => this.#reports.has(member)).length > readers.length / 2) this.#end(undefined);
  }

  late(): void {
    this.#end(undefined);
  }

  #judge(): Reading {
    const { injectedBugs } = this.parts.environment;
    if (injectedBugs.size === 0) return judgeRead(this.#electorate, this.#reports);
    const highest = this.#states
      .map(({ ballot }) => ballot)
      .sort(compareBallots)
      .at(-1);
    const epoch = injectedBugs.has("old-epoch-votes-read") ? highest?.epoch : undefined;
    const reading = judgeRead(epoch === undefined ? this.#electorate : { ...this.#electorate, epoch }, this.#reports);
    const heard = [...this.#reports.values()].filter(({ kind }) => kind !== "silent").length;
    const isTaken = injectedBugs.has("no-write-back") && heard > this.#electorate.readers.length / 2;
    return isTaken && highest !== undefined ? { kind: "chosen", ballot: highest } : reading;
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
