/**
 * The current start of this node: asks the other members to confirm that its data directory is not an old copy (I55,
 * decision 25), and stores what the next start needs to know.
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
  /**
   * The group of tasks, cancelled together when the node stops, in which this node asks other members whether its data
   * directory is an old copy.
   */
  readonly scope: Scope;
  readonly storage: Storage;
  readonly peers: Peers;
  readonly memberTable: MemberTable;
  readonly placements: Placements;
  readonly actors: Actors;
  readonly catchUp: CatchUp;
  readonly ticks: Ticks;
  /** The boot record of the current start, which is already on disk. */
  readonly record: BootRecord;
  /**
   * The node's current start (last), preceded by the earlier starts for which the cluster had not confirmed that the
   * data directory is not an old copy.
   */
  readonly starts: readonly StartMark[];
  readonly facts: FactStore;
  readonly links: { readonly isEmpty: boolean };
  readonly hasEnded: () => boolean;
  /** Called when this node must exit, because its data directory is a copy, or another process runs on a copy of it. */
  readonly onDisowned: (reason: string) => void;
}

/**
 * Returns the starts of its process that this node reports to other members, so that they can tell whether its data
 * directory is an old copy. These are the current start, and the earlier ones for which the members never ruled that
 * out. `drawn` is the random id of the current start, by which it differs from a start of a copy of the directory.
 */
export function startsToReport(record: BootRecord, drawn: number): readonly StartMark[] {
  return record.unproven.length > 0 ? record.unproven : [{ boot: record.boot, start: drawn }];
}

const WITNESSES_MAX = 16;

export class Boot {
  readonly #options: BootOptions;
  readonly #check: CloneCheck;
  /**
   * The starts, including the current one, for which the cluster has not confirmed that the data directory is not an
   * old copy. They are stored, and the next start asks about them too.
   */
  #unproven: readonly StartMark[];
  /**
   * Whether a process on another copy of this data directory is known to have run. It may have created dots with this
   * node's actors, so none of these actors may be used after a restart.
   */
  #isImitated = false;
  /**
   * The number of the current start. It normally counts the starts of the data directory, but is raised if this node
   * must override another member's false claim of a later start.
   */
  #number: number;
  #isContradicting = false;
  /** The random id of each other member's current process, by instance id. */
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
        // Another member claims that this node has had a later start, so that its data directory is an old copy.
        // Normally the member must prove that with a record of that start, signed with the secret key that is stored in
        // the directory. But if this node has only created that key at the current start, it can verify no such proof,
        // and so believes the claim.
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

  /** Whether it is still possible that the data directory is an old copy. */
  get isInQuestion(): boolean {
    return this.#check.isOpen;
  }

  /** Whether the other members have confirmed that the data directory is not an old copy. */
  get isConfirmed(): boolean {
    return this.#check.isConfirmed;
  }

  /**
   * Whether the cluster has accepted this node's start with the number `boot`, that is, whether that start is no longer
   * suspected of running on an old copy of the data directory.
   */
  isAccepted(boot: number): boolean {
    const { record, starts } = this.#options;
    return boot === record.boot ? this.isConfirmed : !starts.some((unproven) => unproven.boot === boot);
  }

  /** Whether this is the data directory's first start, the only one at which it is certain not to be an old copy. */
  get isFirst(): boolean {
    return this.#options.record.boot === 1;
  }

  get isHearing(): boolean {
    return this.#check.isHearing;
  }

  /**
   * Calls `run` when every reachable member has said whether it knows of a later start of this node, or after
   * `withinMs`.
   */
  whenHeard(withinMs: number, run: () => void): void {
    this.#check.whenHeard(withinMs, run);
  }

  /**
   * Whether this node may send its records to the member. It may not while its data directory could be an old copy,
   * whose records would bring deleted keys back (I1152).
   */
  mayShareWith(name: string): boolean {
    return !this.#isImitated && this.#check.mayShareWith(name);
  }

  /**
   * Starts to ask the other members whether the data directory is an old copy. It asks again once gossip has brought
   * this node's list of members up to date.
   */
  begin(): void {
    this.#check.begin();
    this.#options.catchUp.whenDone(limits.cloneCheckMs, () => this.#check.ask());
  }

  /**
   * Asks other members whether they know of a later start of this node than the current one, which would mean that its
   * data directory is an old copy. Members that have already said no are not asked again.
   */
  ask(): void {
    this.#check.ask();
  }

  /**
   * Must be called for each member that gossips with this node, or that responds when this node asks whether its data
   * directory is an old copy. It notes that the member is up, and which process it runs.
   *
   * If this node already knew that process before its own last stop, it has rejoined its original cluster, and not a
   * second one that was started from copies of all data directories. No copy of this node is then using its earlier
   * actors, so it may go on using them.
   */
  hear({ name, instance, process }: Hello): void {
    const { actors, record } = this.#options;
    this.#processes.set(instance, process);
    if (record.witnesses?.includes(process) === true) actors.witnessed();
    this.#check.heardFrom(name);
  }

  /**
   * Returns the boot record that this start leaves for the next one. `clean` means that every write for which this node
   * has created a dot has either reached the disk or is known to have failed.
   */
  shutdownRecord(clean: boolean): BootRecord {
    const { actors, record } = this.#options;
    const closing = actors.closing(clean && !this.#isImitated);
    const witnesses = closing.clean ? [...this.#processes.values()].slice(-WITNESSES_MAX) : [];
    return { ...closing, witnesses, boot: this.#number, unproven: this.#unproven, key: record.key };
  }

  /**
   * Retires all of this node's actors, and stores that, so that none creates another dot even after a restart. Called
   * when records were lost, because the node may then have forgotten dots that it has created (I5).
   */
  retireActors(): void {
    this.#options.actors.retireAll();
    this.#writeRecord();
  }

  /**
   * Overrides a false claim that this node has been started `claimed` times. The members that believe it ignore this
   * node's gossip until it uses a higher number. That number is written to disk first, since the next start must exceed
   * it. If the disk is full, the next round of gossip brings the claim again, and this is retried.
   */
  contradict(claimed: number): void {
    const { environment, storage, facts, hasEnded } = this.#options;
    if (hasEnded() || this.#isContradicting || claimed < facts.gossip.self.boot) return;
    this.#isContradicting = true;
    this.#number = Math.max(this.#number, claimed + 1);
    // Another member has gossiped that this node has had a later start than the current one, and that may be true. This
    // process may have been resumed from a snapshot of a virtual machine, including its memory, after the original had
    // gone on to write and restart. The members that store this node's ticks (the counter of its data changes, see
    // ticks.ts) would then have ticks that this process does not know. So contact them, and compare.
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
   * Makes the node exit, because its data directory is a copy, or because another process runs on a copy of it. The
   * reason is stored, so that the directory is also refused at later starts.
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
      // Each new actor gets a serial number (`birth`), counted up from a random value. While the data directory could
      // be an old copy, that value was very large, so that two copies would not create the same actors. The members
      // have now ruled that out, so the node switches to a small value, which V8 can store as a 31-bit integer. A node
      // with links to other sites keeps the large value, because over a link its writes could meet those of a copy of
      // the whole cluster.
      return actors.proven(links.isEmpty ? smallBirth(environment.rng.fork("small births").float()) : undefined);
    }
    if (memberTable.members().length <= 1) return;
    const event =
      "no other member could confirm that this data directory is not an old copy; continuing with new actors";
    environment.log("warn", event, {});
  }
}
