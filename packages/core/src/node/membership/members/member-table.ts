/**
 * Who is a member, as which instance and at which address, and the ring that follows (Dynamo §4.8.1): all of it read
 * from gossiped facts.
 */
import { NO_STAMP, type HybridClock, type Stamp } from "../../../base/hlc.js";
import type { Member } from "../../../ring/members.js";
import { membershipEventId, type MembershipEvent } from "../../../ring/membership-log.js";
import type { Ring } from "../../../ring/ring.js";
import type { AskStart, StartAnswer } from "../../../wire/start-messages.js";
import { START_KEY, type PublishedEntry } from "../../../gossip/state.js";
import type { Environment } from "../../environment.js";
import type { Callee } from "../../rpc/calls.js";
import type { FactStore } from "../facts/fact-store.js";
import * as facts from "../facts/facts.js";
import { KnownBoots } from "./known-boots.js";
import { MemberLog } from "./member-log.js";

export interface MemberTableOptions {
  readonly environment: Environment;
  readonly facts: FactStore;
  /**
   * This node's hybrid logical clock. It is told the timestamps of membership events, so that its next timestamps
   * exceed them.
   */
  readonly hlc: HybridClock;
  /** Called when the ring has changed. */
  readonly onRing: (ring: Ring) => void;
}

export class MemberTable {
  readonly #options: MemberTableOptions;
  readonly #log: MemberLog;
  /**
   * How often each other member's process has been started, as far as this node knows. A member that later reports
   * fewer starts runs on an old copy of its data directory.
   */
  readonly boots: KnownBoots;
  #members = new Map<string, Member>();
  #names = new Map<number, string>();
  /** The names of all members that were ever removed. Some may have joined again. */
  #removed = new Set<string>();
  readonly #addresses = new Map<number, facts.AddressFact>();
  /**
   * The values of the gossiped facts about members' addresses and starts that this table has already processed. They
   * are recognized by reference, because gossip keeps the same byte array until a fact changes.
   */
  readonly #read = new WeakSet<Uint8Array>();
  /** The highest timestamp of the membership events that this node has written or is writing. */
  #newestRecorded = NO_STAMP;
  /**
   * The membership events, such as joins, that this node is publishing as its own facts right now. Their author has
   * lost them, because it was started from an old copy of its data directory, and they would otherwise vanish from
   * gossip.
   */
  readonly #republishing = new Set<string>();

  /**
   * The names of nodes whose join events this node may have lost, because stored facts were damaged. They are the nodes
   * that its assignments name as owners, but that it knows neither as members nor as removed.
   */
  #lost: readonly string[] = [];

  constructor(options: MemberTableOptions) {
    this.#options = options;
    const { primitives, identity } = options.environment;
    const { partitions, replicas } = identity;
    this.#log = new MemberLog(primitives, { partitions, replicas });
    this.boots = new KnownBoots((instance) => options.facts.gossip.bootOf(instance));
  }

  get ring(): Ring {
    return this.#log.ring;
  }

  isMember(name: string): boolean {
    return this.#members.has(name);
  }

  /**
   * Whether an owner that an assignment names still counts as one, because it is not known to be removed. The
   * assignment may be newer than this node's membership log: an owner whose join it has not heard of counts (I313).
   */
  readonly isCounted = (name: string): boolean => this.#members.has(name) || !this.#removed.has(name);

  /**
   * Whether this node's ring may lack members, because their join events were lost through damage to its disk. That
   * lasts until gossip brings those events again.
   */
  get isIncomplete(): boolean {
    return this.#lost.length > 0;
  }

  /**
   * Called with the owners that the assignments name, after stored facts were found damaged. If one of them is neither
   * a member nor known to be removed, its join event may have been lost. The ring then counts as incomplete, because it
   * would give that owner's partitions to others (I200).
   */
  suspectLoss(owners: readonly string[]): void {
    this.#lost = [...new Set(owners)].filter((name) => !this.isMember(name) && this.isCounted(name));
  }

  members(): readonly Member[] {
    return this.ring.members;
  }

  member(name: string): Member | undefined {
    return this.#members.get(name);
  }

  /** The current instance of a member. */
  instanceOf(name: string): number | undefined {
    return this.#members.get(name)?.instance;
  }

  /** The name of the member whose current instance this is. */
  nameOf(instance: number): string | undefined {
    return this.#names.get(instance);
  }

  /** How often the member's data directory was started, as far as this node knows. */
  bootOf(name: string): number | undefined {
    const member = this.#members.get(name);
    return member && this.#options.facts.gossip.bootOf(member.instance);
  }

  addressOf(name: string): facts.AddressFact | undefined {
    const member = this.#members.get(name);
    return member && this.addressOfInstance(member.instance);
  }

  /** The last address that this instance published, also if it is not a member any more. */
  addressOfInstance(instance: number): facts.AddressFact | undefined {
    return this.#addresses.get(instance);
  }

  /** All members, each with the address that it has published. */
  places(): { readonly instance: number; readonly address: string | undefined }[] {
    return this.members().map(({ instance }) => ({ instance, address: this.addressOfInstance(instance)?.address }));
  }

  /** The instance and address of a member; undefined if its address is unknown. */
  callee(name: string): Callee | undefined {
    const member = this.#members.get(name);
    const address = member && this.addressOfInstance(member.instance)?.address;
    return address === undefined ? undefined : { instance: (member as Member).instance, address };
  }

  /**
   * Tells whether a starting node runs on an old copy of its data directory, by comparing the starts that it reports
   * with those that this node has heard of.
   */
  judgeStart({ instance, starts }: Pick<AskStart, "instance" | "starts">): StartAnswer {
    return this.boots.judge(instance, starts);
  }

  /**
   * Returns the text with which to refuse a connection from an instance that is no longer a member, for example because
   * it was removed or replaced. Undefined for a current member, and for an unknown instance.
   */
  refusalOf(name: string, instance: number): string | undefined {
    return this.#log.refusalOf(name, instance);
  }

  /** Whether the instance has recorded its own removal, which means that it left on request. */
  hasLeftByItself(instance: number): boolean {
    return this.#log.hasLeftByItself(instance);
  }

  /**
   * The timestamp that the next membership event (such as a join or a removal) must exceed: the highest of all known
   * events, and of those that this node is writing.
   */
  get newestStamp(): Stamp {
    return Math.max(this.#newestRecorded, this.ring.events.at(-1)?.stamp ?? NO_STAMP) as Stamp;
  }

  /** Writes a membership event to disk, then gossips it. `done` receives false if the disk refused it. */
  record(event: MembershipEvent, done: (kept: boolean) => void): void {
    const { environment, facts: store } = this.#options;
    this.#newestRecorded = Math.max(this.#newestRecorded, event.stamp) as Stamp;
    const key = facts.memberPrefix + membershipEventId(event);
    store.publish(key, facts.encodeMemberFact(environment.primitives, event), (error) => {
      if (error === undefined) this.understand();
      done(error === undefined);
    });
  }

  /**
   * Processes the new facts about members (their starts, addresses and membership events), and recomputes the ring if
   * needed.
   */
  understand(): void {
    const { environment, facts: store, hlc } = this.#options;
    const { primitives, clock } = environment;
    // At each start, a member publishes a signed record of that start, and then its address. Process them in the same
    // order. If a new address reveals that the member's data directory was copied, the signed record that proves it is
    // then already known.
    for (const { instance, value } of this.#unread(START_KEY)) this.boots.heardMark(instance, value);
    for (const { instance, value } of this.#unread(facts.addressKey)) {
      const address = facts.decodeAddressFact(primitives, value);
      if (address === undefined) continue;
      this.#addresses.set(instance, address);
      this.boots.heard(instance, address.starts);
    }
    const stamped = (stamp: Stamp): void => void hlc.observe(clock.wallMs(), stamp);
    const published = store.entries(facts.memberPrefix);
    const hasChanged = this.#log.learn(published, stamped);
    for (const event of this.#log.unpublished(published)) this.#republish(event);
    if (!hasChanged) return;
    const { ring } = this;
    this.#members = new Map(ring.members.map((member) => [member.name, member]));
    this.#names = new Map(ring.members.map(({ name, instance }) => [instance, name]));
    this.#removed = new Set(ring.events.flatMap(({ kind, name }) => (kind === "removed" ? name : [])));
    this.suspectLoss(this.#lost);
    this.#options.onRing(ring);
  }

  #unread(key: string): PublishedEntry[] {
    const unread = this.#options.facts.entries(key).filter(({ value }) => !this.#read.has(value));
    for (const { value } of unread) this.#read.add(value);
    return unread;
  }

  /**
   * Publishes a membership event in place of the member that wrote it, which has lost it. Otherwise nobody would gossip
   * the event. Members that join later would then compute another ring, and so would this node after its next start.
   */
  #republish(event: MembershipEvent): void {
    const id = membershipEventId(event);
    if (this.#republishing.has(id)) return;
    this.#republishing.add(id);
    this.record(event, () => void this.#republishing.delete(id));
  }
}
