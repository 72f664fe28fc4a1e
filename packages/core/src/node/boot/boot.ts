/**
 * The current start of this node: asks other members to confirm that its data folder is not an old copy (I55, decision
 * 25), and stores what the next start needs to know.
 */
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import type { Task } from "../../base/task.js";
import type { Storage } from "../../ports/storage.js";
import type { Hello } from "../../wire/greeting-messages.js";
import type { StartMark, StartAnswer } from "../../wire/start-messages.js";
import { encodeDisowned } from "../api/identity.js";
import type { Environment } from "../environment.js";
import type { CatchUp } from "../membership/catch-up.js";
import type { FactStore } from "../membership/facts/fact-store.js";
import type { MemberTable } from "../membership/members/member-table.js";
import type { Placements } from "../membership/placement/placements.js";
import { refusals } from "../membership/members/refusals.js";
import { encodeBoot, provisionalBirth, smallBirth, type Actors, type BootRecord } from "../replica/actors.js";
import type { Peers } from "../rpc/peers.js";
import { ask } from "../rpc/waits.js";
import { CloneCheck } from "./clone-check.js";
import type { Ticks } from "./ticks.js";

export interface BootOptions {
  readonly environment: Environment;
  /** Owns the clone check. */
  readonly scope: Scope;
  readonly storage: Storage;
  readonly peers: Peers;
  readonly memberTable: MemberTable;
  readonly placements: Placements;
  readonly actors: Actors;
  readonly catchUp: CatchUp;
  readonly ticks: Ticks;
  /** The record of this start. It is already on disk. */
  readonly record: BootRecord;
  /** This start, after the earlier ones that no other member had confirmed when it began. */
  readonly starts: readonly StartMark[];
  readonly facts: FactStore;
  readonly links: { readonly isEmpty: boolean };
  readonly hasEnded: () => boolean;
  /** This node's folder is a copy, or another process runs on a copy of it: this node must end. */
  readonly onDisowned: (reason: string) => void;
}

/** `drawn` is the random number of this start, by which it differs from the start of a copy. */
export function startsToReport(record: BootRecord, drawn: number): readonly StartMark[] {
  return record.unproven.length > 0 ? record.unproven : [{ boot: record.boot, start: drawn }];
}

const WITNESSES_MAX = 16;

export class Boot {
  readonly #options: BootOptions;
  readonly #check: CloneCheck;
  /** Starts that no other member has confirmed, including this one. The next start asks about them too. */
  #unproven: readonly StartMark[];
  /**
   * Another process has created dots with this instance's actors. So none of these actors may be used after a restart.
   */
  #isImitated = false;
  /** The number of starts. It is higher if another member claimed a higher one, and this node had to exceed it. */
  #number: number;
  #isContradicting = false;
  /** The process of each other instance. */
  readonly #processes = new Map<number, number>();

  constructor(options: BootOptions) {
    this.#options = options;
    const { environment, memberTable, placements, actors, record } = options;
    const { self, clock, rng } = environment;
    this.#unproven = record.unproven;
    this.#number = record.boot;
    this.#check = new CloneCheck(
      {
        clock,
        scope: options.scope,
        others: () => memberTable.members().flatMap(({ name }) => (name === self ? [] : [name])),
        addressOf: (name) => memberTable.addressOf(name)?.address,
        isCaughtUp: () => options.catchUp.isDone(),
        ask: (name) => this.#ask(name),
        // The marks of earlier starts can't be recognised, if the folder has its key only since this one.
        onClaim: () => {
          if (record.isKeyNew === true) this.disown(refusals.copied(self));
        },
        onOver: (confirmed) => this.#checked(confirmed),
      },
      record.boot > 1,
    );
    placements.isFolderInQuestion = this.#check.isOpen;
    if (this.#check.isOpen) actors.doubt(provisionalBirth(rng.fork("births").float()));
  }

  /** Whether it is still possible that the data folder is an old copy. */
  get isInQuestion(): boolean {
    return this.#check.isOpen;
  }

  /** Whether other members have confirmed that it is none. */
  get isConfirmed(): boolean {
    return this.#check.isConfirmed;
  }

  /** Whether one of the folder's starts needs no further confirmation. */
  isAccepted(boot: number): boolean {
    const { record, starts } = this.#options;
    return boot === record.boot ? this.isConfirmed : !starts.some((unproven) => unproven.boot === boot);
  }

  /** Only at its first start is a folder certain to be no copy. */
  get isFirst(): boolean {
    return this.#options.record.boot === 1;
  }

  get isHearing(): boolean {
    return this.#check.isHearing;
  }

  /** Calls `run` when every member that is up has answered, or after `withinMs`. */
  whenHeard(withinMs: number, run: () => void): void {
    this.#check.whenHeard(withinMs, run);
  }

  /** Whether the member may get this node's records. Those of an old copy would bring deleted keys back (I1152). */
  mayShareWith(name: string): boolean {
    return !this.#isImitated && this.#check.mayShareWith(name);
  }

  /** Starts to ask, as soon as the members are known. */
  begin(): void {
    this.#check.begin();
    this.#options.catchUp.whenDone(limits.cloneCheckMs, () => this.#check.ask());
  }

  /** Asks the members that have not answered yet. */
  ask(): void {
    this.#check.ask();
  }

  /** Must be called for each member that gossips, or answers the question about this start. */
  hear({ name, instance, process }: Hello): void {
    const { actors, record } = this.#options;
    this.#processes.set(instance, process);
    if (record.witnesses?.includes(process) === true) actors.witnessed();
    this.#check.heardFrom(name);
  }

  /** What this start leaves for the next one. `clean`: each dot that it minted is on disk, or known not to be. */
  shutdownRecord(clean: boolean): BootRecord {
    const { actors, record } = this.#options;
    const closing = actors.closing(clean && !this.#isImitated);
    const witnesses = closing.clean ? [...this.#processes.values()].slice(-WITNESSES_MAX) : [];
    return { ...closing, witnesses, boot: this.#number, unproven: this.#unproven, key: record.key };
  }

  /**
   * Records were lost whose keys are unknown. So no existing actor may create another dot, also after a restart (I5).
   */
  retireActors(): void {
    this.#options.actors.retireAll();
    this.#writeRecord();
  }

  /**
   * Another member claimed to speak for this one, with that number of starts, and others believed it. They ignore what
   * this node gossips until it has a higher number. The number is written to disk first, since the next start must
   * exceed it. If the disk is full, the next round of gossip brings the claim again.
   */
  contradict(claimed: number): void {
    const { environment, storage, facts, hasEnded } = this.#options;
    if (hasEnded() || this.#isContradicting || claimed < facts.gossip.self.boot) return;
    this.#isContradicting = true;
    this.#number = Math.max(this.#number, claimed + 1);
    // The claim is true if this process was put back with its memory. Then the witnesses have the proof.
    this.#options.ticks.sendToAll();
    environment.log("warn", "another member gossiped in this one's name; contradicting it", { claimed });
    storage.apply(
      { meta: [encodeBoot(environment.primitives, this.shutdownRecord(false))], reserve: "start" },
      (error) => {
        this.#isContradicting = false;
        if (error === undefined) facts.gossip.reincarnate(this.#number, facts.options.proof.entry(this.#number));
      },
    );
  }

  /**
   * Ends the node, because its data folder is a copy, or because another process uses a copy. The folder is refused at
   * all later starts.
   */
  disown(reason: string): void {
    const { environment, storage, hasEnded, onDisowned } = this.#options;
    this.#isImitated = true;
    if (hasEnded()) return;
    storage.apply({ meta: [encodeDisowned(environment.primitives, reason)], reserve: "start" }, () => {});
    onDisowned(reason);
  }

  #writeRecord(): void {
    const { environment, storage } = this.#options;
    storage.apply(
      { meta: [encodeBoot(environment.primitives, this.shutdownRecord(false))], reserve: "start" },
      () => {},
    );
  }

  *#ask(name: string): Task<StartAnswer | undefined> {
    const { environment, peers, starts, ticks } = this.#options;
    const message = { kind: "start", instance: environment.identity.instance, starts } as const;
    const reply = yield* ask(peers, name, message, limits.cloneCheckMs);
    if (reply.kind !== "start-said") return undefined;
    return ticks.agreeWith(name, reply.ticks) ? reply.answer : "later";
  }

  #checked(confirmed: boolean): void {
    const { environment, memberTable, placements, actors, links } = this.#options;
    placements.isFolderInQuestion = false;
    this.#options.ticks.look();
    if (confirmed) {
      this.#unproven = [];
      this.#writeRecord();
      // Twins of a linked site are likely to meet, so it keeps the births with more random bits.
      return actors.proven(links.isEmpty ? smallBirth(environment.rng.fork("small births").float()) : undefined);
    }
    if (memberTable.members().length <= 1) return;
    const event =
      "no other member could confirm that this data directory is not an old copy; continuing with new actors";
    environment.log("warn", event, {});
  }
}
