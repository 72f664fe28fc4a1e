/**
 * What a node learns about the others by gossip (Dynamo §4.8): who is a member, how alive each one seems, and what each
 * one reports. Any member can record that another one joins, leaves or is removed. All nodes compute the same ring from
 * these events (I1).
 */
import { HybridClock, NO_STAMP, type Stamp } from "../../base/hlc.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { waitFor, type Task } from "../../base/task.js";
import type { AskStart, StartAnswer, StartMark } from "../../wire/start-messages.js";
import type { Received } from "../../gossip/state.js";
import type { Address, Link } from "../../ports/network.js";
import { majority } from "../../quorum/needed.js";
import type { Ring } from "../../ring/ring.js";
import type { Gossip, Hello } from "../../wire/messages.js";
import type { MemberHealth, MemberStatus } from "../api/api.js";
import type { AdvertisedAddresses } from "../api/settings.js";
import type { Environment } from "../environment.js";
import type { Calls } from "../rpc/calls.js";
import { BacklogReport, type Backlog } from "./gossip/backlog-report.js";
import { ClockReport } from "./clock/clock-report.js";
import type { ClockDoubt, ClusterClock } from "./clock/cluster-clock.js";
import { Contact } from "./gossip/contact.js";
import { DiskReport } from "./gossip/disk-report.js";
import { encodeSnapshots, type FactStore } from "./facts/fact-store.js";
import * as facts from "./facts/facts.js";
import { GossipRounds } from "./gossip/gossip-rounds.js";
import { Liveness } from "./gossip/liveness.js";
import { MemberTable } from "./members/member-table.js";
import { refusals } from "./members/refusals.js";
import { RingStatus } from "./gossip/ring-status.js";

export interface MembershipOptions {
  readonly environment: Environment;
  /**
   * The same clock as `environment.clock`, with the methods by which gossip passes it the readings of the other
   * members' clocks.
   */
  readonly clock: ClusterClock;
  readonly scope: Scope;
  readonly facts: FactStore;
  readonly calls: Calls;
  /**
   * The starts of this node that it reports to the others, oldest first. The last is the current start. Those before it
   * are earlier starts for which the cluster has not confirmed that the data directory is not an old copy.
   */
  readonly starts: readonly StartMark[];
  /**
   * Returns this node's unfinished work, which it reports by gossip: the hints that it has yet to deliver, and its
   * pending transfers of partitions.
   */
  readonly backlog: () => Backlog;
  /** For how many milliseconds this node's disk has made no progress; 0 if it works, or has nothing to write. */
  readonly diskStalledMs: () => number;
  readonly onRing: (ring: Ring) => void;
  /** Called when a member reports the digest of its assignments. */
  readonly onAssignments: (name: string, digest: bigint) => void;
  /** Called when another process gossips with this node's instance id. This node must then stop. */
  readonly onRival: () => void;
  /**
   * Called when another member gossips data in this node's name that is ahead of anything this node has published, and
   * that claims `boot` starts of it. Had a copy of this data directory published that data, it would be signed with the
   * directory's secret key, and `onRival` would be called instead. Without such a proof, the data counts as false.
   */
  readonly onFalseClaim: (boot: number) => void;
  /** Called when a round of gossip begins. `lateMs`: how late it is, because this process was paused. */
  readonly onRound: (lateMs: number) => void;
  /** Called when a round of gossip has asked a member, and when gossip from a member arrives. */
  readonly onGossip: (name: string, step: "asked" | "heard") => void;
}

export class Membership {
  readonly memberTable: MemberTable;
  readonly #options: MembershipOptions;
  readonly #hlc = new HybridClock(limits.clockSkewMaxMs);
  readonly #liveness: Liveness;
  readonly #ringStatus: RingStatus;
  readonly #clockReport: ClockReport;
  readonly #backlogReport: BacklogReport;
  readonly #diskReport: DiskReport;
  readonly #rounds: GossipRounds;
  readonly #contact: Contact;
  #started = false;
  #addresses: AdvertisedAddresses = { address: "", http: "" };

  constructor(options: MembershipOptions) {
    const { environment, clock, facts: store, calls, diskStalledMs } = options;
    const { self, primitives, rng, settings, log } = environment;
    this.#options = options;
    this.memberTable = new MemberTable({
      environment,
      facts: store,
      hlc: this.#hlc,
      onRing: (ring) => this.#ringChanged(ring),
    });
    this.#clockReport = new ClockReport(clock, log);
    this.#backlogReport = new BacklogReport(clock);
    this.#diskReport = new DiskReport(primitives, clock);
    this.#liveness = new Liveness({
      self,
      clock,
      gossipIntervalMs: settings.gossipIntervalMs,
      disks: this.#diskReport,
      diskStalledMs,
      hasAddress: (instance) => this.memberTable.addressOfInstance(instance) !== undefined,
    });
    this.#ringStatus = new RingStatus({
      self,
      facts: store,
      members: () => this.memberTable.members(),
      version: () => this.memberTable.ring.version,
      seemsDown: (member) => this.#liveness.seems(member) === "down",
    });
    this.#rounds = new GossipRounds({
      primitives,
      clock,
      scope: options.scope,
      rng: rng.fork("membership"),
      calls,
      facts: store,
      intervalMs: settings.gossipIntervalMs,
      peers: () => this.#peers(),
      addressOf: (instance) => this.memberTable.addressOfInstance(instance)?.address,
      onRound: (lateMs) => this.#atRound(lateMs),
      onAsked: (address) => this.#saidToBeAt(address).forEach(({ name }) => options.onGossip(name, "asked")),
    });
    this.#contact = new Contact({ calls, clock, log, saidToBeAt: (address) => this.#saidToBeAt(address) });
    this.memberTable.understand();
  }

  get gossipBytesSent(): number {
    return this.#rounds.bytesSent;
  }

  /** Starts to gossip, and publishes this node's addresses. */
  start(addresses: AdvertisedAddresses): void {
    const { facts: store, environment, clock } = this.#options;
    const { identity } = environment;
    const former = this.memberTable.addressOfInstance(identity.instance)?.address;
    this.#started = true;
    this.#addresses = addresses;
    // Gossip this node's current address, but do not store it until another member has been in contact. So if the node
    // restarts before that, its disk still has its previous address. It may need that address to find the cluster: if
    // members have swapped addresses, another member now listens there.
    store.say(facts.addressKey, this.#ownAddressFact());
    if (environment.access.memberKey !== undefined && store.gossip.get(identity.instance, facts.proofKey) === undefined)
      store.publish(facts.proofKey, facts.YES, () => {});
    const { isExposed, version } = addresses;
    if (version !== undefined) store.say(facts.versionKey, facts.encodeVersion(environment.primitives, version));
    if (isExposed !== undefined) store.say(facts.exposedKey, Uint8Array.of(facts.FACT_VERSION, isExposed ? 1 : 0));
    this.memberTable.understand();
    this.#liveness.expect(this.memberTable.members());
    this.#countClocks();
    clock.start();
    this.#ringStatus.report();
    // Compare this node's assignments with the digests that the other members had reported before this start, because
    // it may have lost assignments through a damaged record. Gossip would not trigger that comparison, since it reports
    // only changes.
    for (const { instance } of this.memberTable.members())
      if (instance !== identity.instance) this.#heardRing(instance);
    // If two members swap their addresses at a restart, each finds the other only by connecting to its own previous
    // address, which it reads from its disk. So a node stores its very first address at once, to have it for such a
    // restart. A changed address is stored only after contact with another member, because it overwrites the previous
    // one.
    if (former === undefined) store.publish(facts.addressKey, this.#ownAddressFact(), () => {});
    this.#options.scope.start(this.#gossip(former === addresses.address ? undefined : former));
  }

  /**
   * Runs the gossip rounds. `former` is this node's address before this start, if it has changed. That address is
   * contacted first, in case the original of this data directory still runs there.
   */
  *#gossip(former: Address | undefined): Task {
    const { instance } = this.#options.environment.identity;
    if (former !== undefined)
      yield* waitFor("its former address", (done) => this.#contact.greetFormer({ instance, address: former }, done));
    yield* this.#rounds.run();
  }

  /** The member's status: up, suspect or down, or `leaving` if it was asked to leave. */
  status(name: string): MemberStatus {
    const member = this.memberTable.member(name);
    return member === undefined ? "down" : this.#liveness.status(member);
  }

  /** The member's status: up, suspect or down. */
  seemsOf(name: string): MemberStatus {
    const member = this.memberTable.member(name);
    return member === undefined ? "down" : this.#liveness.seems(member);
  }

  seemsAlive(name: string): boolean {
    return this.seemsOf(name) === "up";
  }

  /**
   * Whether a majority of the members, counting this node, seems alive. After a network partition this stays true until
   * the failure detector notices the others' silence.
   */
  seesMajority(): boolean {
    const members = this.memberTable.members();
    const { self } = this.#options.environment;
    return members.filter(({ name }) => name === self || this.seemsAlive(name)).length >= majority(members.length);
  }

  /**
   * Called when a member has sent a request. The request counts as a heartbeat only if the member does not seem up.
   * Otherwise it would distort the intervals between heartbeats, from which the failure detector learns what is normal.
   */
  heardFrom(name: string): void {
    const member = this.memberTable.member(name);
    if (member !== undefined) this.#liveness.heardIfOverdue(member.instance);
  }

  /** The reasons for the member's status, for people. */
  health(name: string): MemberHealth {
    const health = this.#liveness.health(this.memberTable.member(name));
    const obstacle = this.seemsOf(name) === "up" ? undefined : this.obstacleTo(name);
    return obstacle === undefined ? health : { ...health, why: `${health.why}; connections to it fail: ${obstacle}` };
  }

  /** What has lately kept this node from connecting to the member, such as a certificate that TLS refuses. */
  obstacleTo(name: string): string | undefined {
    const address = this.memberTable.addressOfInstance(this.memberTable.instanceOf(name) ?? 0)?.address;
    return address === undefined ? undefined : this.#options.calls.network.obstacleAt?.(address);
  }

  get areClocksTied(): boolean {
    return this.#options.clock.isTied;
  }

  /** Returns a new timestamp of the hybrid logical clock, higher than `floor` and than all earlier timestamps. */
  stamp(floor: Stamp = NO_STAMP): Stamp {
    return this.#hlc.next(this.#options.clock.wallMs(), floor);
  }

  /** By how many milliseconds the member's wall clock is ahead of the cluster's time; 0 if it agrees or is unknown. */
  clockAheadMs(name: string): number {
    const { clock, environment } = this.#options;
    return clock.aheadMs(name === environment.self ? undefined : (this.memberTable.instanceOf(name) ?? 0));
  }

  /**
   * Whether this node has adopted the cluster's time from a member that was already running before this node's start.
   */
  get wasTimeTold(): boolean {
    return this.#options.clock.wasTold;
  }

  /**
   * For how many more milliseconds deduplication records may look older than they are, because a member whose clock is
   * far behind may have written their timestamps. While this is above 0, nothing that a retry needs is discarded
   * because of its age (I348, I373).
   */
  get ageDoubtMs(): number {
    return this.#options.clock.ageDoubtMs;
  }

  /**
   * By how many milliseconds this machine's clock is ahead of the cluster's time (negative if behind), if it is too
   * wrong to order writes by last-write-wins. Otherwise 0.
   */
  get clockOffMs(): number {
    return this.#options.clock.offMs;
  }

  /**
   * The range of times that the members' clocks show, as long as the members have not agreed on the time. Otherwise
   * undefined.
   */
  get clockDoubt(): ClockDoubt | undefined {
    return this.#options.clock.doubt;
  }

  /**
   * Gossips which assignments this node knows, and how many partitions it still has to move or receive. From these
   * reports every member can tell when rebalancing has finished.
   */
  reportProgress(progress: Omit<facts.RingState, "version">): void {
    if (this.#ringStatus.progressed(progress)) this.spread();
  }

  /** Whether all reachable members know all membership events that this node knows. */
  allKnowRing(): boolean {
    return this.#ringStatus.allKnow();
  }

  /** Whether at least one other member knows all membership events that this node knows. */
  someKnowRing(): boolean {
    return this.#ringStatus.someKnow();
  }

  /**
   * Whether all reachable members have the same ring and assignments. Unlike {@link settled}, this can be true while
   * partitions still have to be moved, for example because a move needs a member that is down.
   */
  allKnowAssignments(): boolean {
    return !this.isIsolated && this.#ringStatus.allKnowAssignments();
  }

  /** Whether all reachable members have the same ring and assignments, and no partition has to be moved or received. */
  settled(): boolean {
    return !this.isIsolated && this.#ringStatus.settled();
  }

  /** Whether there are other members, but none was heard since this node's start. */
  get isIsolated(): boolean {
    return this.memberTable.members().length > 1 && !this.#contact.hasMet;
  }

  /**
   * Tells a starting member whether its data directory is an old copy, which is the case if this node knows a later
   * start of the same instance. If so, this node first sends it the records of the starts that it knows. They are
   * signed with that directory's secret key, so the member can verify the claim.
   */
  judgeStart(question: AskStart, link: Link): StartAnswer {
    const answer = this.memberTable.boots.judge(question.instance, question.starts);
    if (answer === "later")
      this.#rounds.sendMarks(question.instance, this.memberTable.boots.marksOf(question.instance), link);
    return answer;
  }

  /** Starts an extra gossip round with several members shortly, for news that others are waiting for. */
  spread(): void {
    this.#rounds.spread();
  }

  /** Opens a round of gossip with this address at once. */
  gossipAt(address: Address): void {
    this.#rounds.open([address]);
  }

  /** The address that this node publishes. */
  get address(): Address {
    return this.#addresses.address;
  }

  /** This node's address before this start, if it has changed. */
  get formerAddress(): Address | undefined {
    return this.#contact.former;
  }

  /**
   * The unfinished work that a member has reported by gossip: the hints that it has yet to deliver, and its pending
   * transfers of partitions. Undefined if it has reported nothing since its start.
   */
  backlogOf(name: string): facts.BacklogFact | undefined {
    const member = this.memberTable.member(name);
    const fact = member && this.#options.facts.gossip.get(member.instance, facts.backlogKey);
    return fact && facts.decodeBacklog(this.#options.environment.primitives, fact);
  }

  /** The version of the member's program; undefined if it has not told it. */
  versionOf(name: string): string | undefined {
    const member = this.memberTable.member(name);
    const fact = member && this.#options.facts.gossip.get(member.instance, facts.versionKey);
    return fact && facts.decodeVersion(this.#options.environment.primitives, fact);
  }

  /** Whether the member has reported that other machines can reach it without tokens or TLS. */
  isExposed(name: string): boolean {
    const member = this.memberTable.member(name);
    return member !== undefined && this.#options.facts.gossip.get(member.instance, facts.exposedKey)?.[1] === 1;
  }

  /**
   * Returns why an incoming connection is refused, or undefined if it is accepted. A member is refused if its instance
   * was removed or replaced, or is this node's own. Joining nodes and clients are always accepted.
   */
  admit(hello: Hello): string | undefined {
    const { identity } = this.#options.environment;
    if (hello.role !== "member") return undefined;
    const { proof } = this.#options.facts.options;
    if (hello.instance === identity.instance) return refusals.copied(hello.name, proof.answerTo(hello.process));
    return this.memberTable.refusalOf(hello.name, hello.instance);
  }

  /** The other member that has published this address as its own. */
  nameAt(address: Address): string | undefined {
    return this.#saidToBeAt(address)[0]?.name;
  }

  /** Called when a connection to `address` has turned out to lead to this node itself. */
  metItself(address: Address): void {
    this.#contact.metItself(address);
  }

  /** Processes one gossip message and replies on its connection. */
  receive({ payload, clock }: Gossip, link: Link): void {
    const { instance } = link.hello;
    if (clock !== undefined && instance !== this.#options.environment.identity.instance)
      this.#options.clock.heard(instance, clock);
    this.#options.onGossip(link.hello.name, "heard");
    this.#rounds.receive(
      payload,
      link,
      (received) => this.#notice(received),
      (received) => this.#act(received),
    );
  }

  /** Everything that this node knows by gossip, for a node that joins. */
  encodeKnown(): Uint8Array {
    return encodeSnapshots(this.#options.environment.primitives, this.#options.facts.snapshots());
  }

  /**
   * Processes the heartbeats and disk reports of a gossip message immediately. Unlike the message's durable facts, they
   * do not wait for this node's disk. Otherwise a later message could overtake them, and an outdated report of a
   * hanging disk would stay in effect permanently (I331).
   */
  #notice({ heard, changes }: Received): void {
    this.#liveness.heard(heard);
    for (const { instance, key, value } of changes) if (key === facts.diskKey) this.#diskReport.heard(instance, value);
  }

  #act(received: Received): void {
    if (received.heard.length > 0 && this.#contact.met())
      this.#options.facts.publish(facts.addressKey, this.#ownAddressFact(), () => {});
    if (received.rival) this.#options.onRival();
    else if (received.claimedBoot !== undefined) this.#options.onFalseClaim(received.claimedBoot);
    let isAboutMembers = false;
    for (const { instance, key, value } of received.changes) {
      if (key.startsWith(facts.memberPrefix) || key === facts.addressKey) isAboutMembers = true;
      else if (key === facts.ringStateKey && value !== undefined) this.#heardRing(instance);
    }
    if (isAboutMembers) this.memberTable.understand();
  }

  #heardRing(instance: number): void {
    const state = this.#ringStatus.of(instance);
    const member = this.memberTable.members().find((each) => each.instance === instance);
    if (state !== undefined && member !== undefined) this.#options.onAssignments(member.name, state.assignments);
  }

  #ringChanged(ring: Ring): void {
    this.#liveness.expect(ring.members);
    if (this.#started) this.#countClocks();
    this.#ringStatus.report();
    this.spread();
    // Before `start` is called, the node's other parts cannot use a ring yet, so they are not notified of the change.
    // They read the current ring when they start.
    if (this.#started) this.#options.onRing(ring);
  }

  #countClocks(): void {
    const { environment, clock } = this.#options;
    const members = this.memberTable.members();
    const live = members.filter((member) => member.name !== environment.self && this.#liveness.status(member) === "up");
    clock.count(
      live.map(({ instance }) => instance),
      members.length,
    );
  }

  #atRound(lateMs: number): void {
    const { facts: store, environment, backlog, diskStalledMs, onRound } = this.#options;
    this.#liveness.wasLate(lateMs);
    onRound(lateMs);
    if (this.isIsolated) this.#contact.stillIsolated();
    else this.#contact.notIsolated();
    this.#countClocks();
    this.#clockReport.look();
    const backlogFact = this.#backlogReport.due(backlog());
    if (backlogFact !== undefined)
      store.say(facts.backlogKey, facts.encodeBacklog(environment.primitives, backlogFact));
    const disk = this.#diskReport.due(diskStalledMs());
    if (disk !== undefined) store.say(facts.diskKey, disk);
  }

  #peers(): { live: Address[]; down: Address[]; seeds: Address[] } {
    const { self, settings } = this.#options.environment;
    const live: Address[] = [];
    const down: Address[] = [];
    for (const member of this.memberTable.members()) {
      const address = this.memberTable.addressOfInstance(member.instance)?.address;
      if (member.name === self || address === undefined) continue;
      (this.#liveness.seems(member) === "down" ? down : live).push(address);
    }
    const seeds = [...settings.seeds, ...this.#contact.placesToTry];
    return { live, down, seeds: seeds.filter((seed) => seed !== this.#addresses.address) };
  }

  #ownAddressFact(): Uint8Array {
    const { environment, starts } = this.#options;
    return facts.encodeAddressFact(environment.primitives, { name: environment.self, ...this.#addresses, starts });
  }

  /** The other members that have published this address as theirs. */
  #saidToBeAt(address: Address): { readonly name: string; readonly wasHeard: boolean }[] {
    return this.memberTable.members().flatMap(({ name, instance }) => {
      const isOther = name !== this.#options.environment.self;
      const isThere = isOther && this.memberTable.addressOfInstance(instance)?.address === address;
      return isThere ? [{ name, wasHeard: this.#liveness.wasHeard(instance) }] : [];
    });
  }
}
