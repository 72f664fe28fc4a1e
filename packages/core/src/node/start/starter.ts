/**
 * Starts a node from its data folder. A folder that was used before goes on where it stopped; an empty one founds a cluster or, with seeds,
 * joins one. The node's identity is on disk before it talks to any other node.
 */
import { MalformedError } from "../../base/bytes.js";
import { stampAt } from "../../base/hlc.js";
import { Faults } from "../../ports/faults.js";
import type { Address, Link, NetworkHandler } from "../../ports/network.js";
import type { MetaWrite, StorageError } from "../../ports/storage.js";
import { decodeAssignments } from "../../ring/assignment-codec.js";
import type { Assignment } from "../../ring/assignment.js";
import { membershipEventId, type MembershipEvent } from "../../ring/membership-log.js";
import { isRingConfig, PARTITIONS_DEFAULT, REPLICAS_DEFAULT } from "../../ring/ring.js";
import { NO_CLUSTER, PROTOCOL_VERSION } from "../../wire/frame.js";
import type { Certified } from "../../wire/handshake.js";
import type { Envelope, Hello, Proof, Welcome, Message } from "../../wire/messages.js";
import { Access } from "../access/access.js";
import {
  decodeDisowned,
  decodeIdentity,
  decodeJoining,
  encodeIdentity,
  disownedMetaName,
  drawInstance,
  encodeJoining,
  identityMetaName,
  joiningMetaName,
  type Identity,
} from "../api/identity.js";
import { NO_INJECTED_BUGS } from "../api/injected-bugs.js";
import { AssignmentTable } from "../membership/assignment-table.js";
import { wallMsOf } from "../membership/cluster-clock.js";
import { decodeSnapshots, FactStore } from "../membership/fact-store.js";
import { allProtocol3Key, encodeMemberFact, factProblem, memberPrefix, upgradedKey, YES } from "../membership/facts.js";
import { oldClusterRefusal } from "../membership/old-members.js";
import { Node } from "../node.js";
import { SyncedPartitions } from "../rebalancing/synced-partitions.js";
import { WatchedStorage } from "../replica/watched-storage.js";
import { FolderBoot, type Known } from "./folder-boot.js";
import { Joining, welcomeProblem } from "./joining.js";
import { OwnCredentials } from "./own-credentials.js";
import type { StartOptions } from "./start-options.js";

const SECRET_BYTES = 32;

/** The network's handler for the life of the process: first for joining, then for the node. */
export class Starter implements NetworkHandler {
  readonly #options: StartOptions & { readonly storage: WatchedStorage; readonly faults: Faults };
  /** Identifies this process, also among earlier starts of the same node: see {@link Hello}. */
  readonly #process: number;
  #identity: Identity | undefined;
  #joining: Joining | undefined;
  #node: Node | undefined;
  #access: Access | undefined;
  readonly #credentials: OwnCredentials;
  /**
   * Whether the store has lost records whose keys are unknown. Then this node proves no key absent until it has merged
   * all partitions again (I63).
   */
  #hasLosses = false;

  constructor(options: StartOptions) {
    const { log, clock, name } = options;
    const faults = options.faults ?? new Faults(log, clock, name);
    this.#credentials = new OwnCredentials(options.primitives, options.access);
    this.#options = {
      ...options,
      faults,
      storage: new WatchedStorage(options.storage, clock, faults, options.settings.unflushedBytesMax),
    };
    this.#process = 1 + Math.floor(options.rng.fork("process").float() * (2 ** 48 - 1));
  }

  /** The greeting that opens a connection to the address `to`, or answers the greeting `to`. */
  hello(to?: Address | Hello): Hello {
    const protocol = typeof to === "object" && to.role !== "member" ? undefined : PROTOCOL_VERSION;
    const who = { kind: "hello", name: this.#options.name, process: this.#process, protocol } as const;
    if (this.#identity === undefined) {
      const credential = typeof to === "string" ? this.#credentials.joinToken : undefined;
      return { ...who, role: "joiner", instance: this.#joining?.instance ?? 0, ...(credential && { credential }) };
    }
    const greeting = { ...who, role: "member", instance: this.#identity.instance } as const;
    return to === undefined ? greeting : (this.#access?.proofs?.greet(greeting, to) ?? greeting);
  }

  challenge(hello: Hello): Hello | undefined {
    // An old member could read no challenge, but it can read why it is refused.
    if (this.#node?.oldMemberRefusal(hello) !== undefined) return undefined;
    return this.#node && this.#access?.proofs?.challenge(this.hello(), hello);
  }

  prove(own: Hello, answer: Hello): Proof | undefined {
    return this.#access?.proofs?.prove(own, answer);
  }

  /** Who may use the cluster. Undefined until `onNode` is called. */
  get access(): Access | undefined {
    return this.#access;
  }

  clusterId(): bigint {
    return this.#identity?.clusterId ?? NO_CLUSTER;
  }

  start(): void {
    const { storage, log } = this.#options;
    storage.losses(({ records, facts }) => {
      if (facts)
        return this.#unusable("what it knew", "a part of the store that may have held facts about this member");
      if (records) log("error", "records were lost; every partition is filled from the other members again", {});
      this.#hasLosses = records;
      this.#find();
    });
  }

  #find(): void {
    const { storage, primitives } = this.#options;
    storage.getMeta(identityMetaName, (outcome) => {
      const identity = decodeIdentity(primitives, outcome);
      if (identity === "damaged") {
        this.#unusable("whose it is", "its identity record");
      } else if (identity !== undefined) {
        this.#resumeUnlessDisowned(identity);
      } else if (this.#options.settings.seeds.length > 0) {
        this.#join();
      } else {
        this.#foundUnlessJoining();
      }
    });
  }

  /** Founds a cluster, unless the folder was restored or has begun to join: then it belongs to an existing cluster. */
  #foundUnlessJoining(): void {
    const { storage, onFatal } = this.#options;
    storage.getMeta(joiningMetaName, (outcome) => {
      if (outcome.kind === "absent") return this.#found(drawInstance(this.#options.entropy));
      onFatal(
        "config",
        "this data folder was restored or has begun to join a cluster: start it with --seeds, the peer address of a member; only an empty folder founds a new cluster",
      );
    });
  }

  // ── NetworkHandler ──

  admit(hello: Hello, certified?: Certified, own?: Hello): string | undefined {
    if (this.#node !== undefined)
      return (
        this.#node.oldMemberRefusal(hello) ?? this.#access?.refusalOf(hello, certified, own) ?? this.#node.admit(hello)
      );
    // This node is waiting for its seeds. Another waiting node may connect, so that they can elect a founder.
    const isWaiting = this.#joining?.answer !== undefined && hello.role === "joiner";
    return isWaiting ? undefined : "this node is still starting";
  }

  doubt(hello: Hello, own?: Hello): string | undefined {
    return this.#identity === undefined ? undefined : this.#access?.doubt(hello, own);
  }

  markers(): readonly Message[] | undefined {
    return this.#node?.cuts.markers;
  }

  receive(envelope: Envelope, link: Link): void {
    if (this.#node !== undefined) return this.#node.dispatcher.receive(envelope, link);
    if (envelope.message.kind !== "join") return this.#joining?.take(envelope.requestId, envelope.message);
    const answer = this.#joining?.answer;
    if (answer !== undefined) link.reply(envelope.requestId, answer);
  }

  refused(address: Address, reason: string): void {
    if (this.#node === undefined) this.#joining?.refused(address, reason);
    else this.#node.refused(address, reason);
  }

  lost(address: Address, sent: boolean, lastRead?: number): void {
    this.#node?.lost(address, sent, lastRead);
  }

  // ── The three ways to begin ──

  #resumeUnlessDisowned(identity: Identity): void {
    const { storage, primitives, onFatal } = this.#options;
    storage.getMeta(disownedMetaName, (outcome) => {
      const reason = decodeDisowned(primitives, outcome);
      if (reason === undefined) return this.#resume(identity);
      onFatal("copy", `this data folder was refused before (${reason})`);
    });
  }

  #resume(identity: Identity): void {
    const { name, partitions, replicas, onFatal } = this.#options;
    if (identity.name !== name) {
      onFatal("config", `the data folder is of member ${identity.name}, not ${name}; use its name, or another folder`);
    } else if (partitions !== undefined && partitions !== identity.partitions) {
      onFatal(
        "config",
        `the cluster was founded with ${identity.partitions} partitions, which can't be changed to ${partitions}`,
      );
    } else if (replicas !== undefined && replicas !== identity.replicas) {
      onFatal(
        "config",
        `the cluster was founded with ${identity.replicas} replicas, which can't be changed to ${replicas}`,
      );
    } else {
      this.#boot(identity, []);
    }
  }

  #found(instance: number): void {
    const { primitives, entropy, name, settings, clock } = this.#options;
    const partitions = this.#options.partitions ?? PARTITIONS_DEFAULT;
    const identity: Identity = {
      clusterId: new DataView(entropy(8).buffer).getBigUint64(0) | 1n,
      secret: entropy(SECRET_BYTES),
      name,
      instance,
      partitions,
      replicas: this.#options.replicas ?? REPLICAS_DEFAULT,
    };
    const stamp = stampAt(wallMsOf(clock));
    const { zone, weight } = settings;
    const event: MembershipEvent = { kind: "joined", stamp, by: instance, name, instance, zone, weight };
    const [key, value] = [memberPrefix + membershipEventId(event), encodeMemberFact(primitives, event)];
    const problem = factProblem(primitives, key, value);
    if (problem !== undefined) return this.#options.onFatal("config", problem);
    const facts = [
      FactStore.ownMeta(primitives, key, value),
      ...[upgradedKey, allProtocol3Key].map((name) => FactStore.ownMeta(primitives, name, YES)),
    ];
    const all = new Set(Array.from({ length: partitions }, (_, partition) => partition));
    const assignment: Assignment = { epoch: 1, from: [], to: [name], phase: 3 };
    const owners = AssignmentTable.firstMeta(
      primitives,
      [...all].map((partition) => ({ partition, assignment })),
    );
    const whole = new SyncedPartitions(all).encode(primitives, partitions);
    const joined = { name: joiningMetaName, value: undefined };
    this.#options.log("info", "founding a cluster", { partitions, replicas: identity.replicas });
    const first = [encodeIdentity(primitives, identity), joined, ...facts, whole, ...owners];
    this.#enter(identity, first, this.#credentials.draw(entropy));
  }

  #join(): void {
    const { storage, primitives, entropy, clock, network, log, name, settings, onFatal } = this.#options;
    storage.getMeta(joiningMetaName, (outcome) => {
      const instance = decodeJoining(primitives, outcome) ?? drawInstance(entropy);
      storage.apply({ meta: [encodeJoining(primitives, instance)] }, (error) => {
        if (error !== undefined) return this.#diskFailed(error);
        this.#joining = new Joining({
          ...{ clock, network, log, name, settings, instance },
          onWelcome: (welcome) => this.#welcomed(instance, welcome),
          onElected: () => this.#found(instance),
          onRefused: (reason) => onFatal("config", reason),
        });
        this.#joining.ask();
      });
    });
  }

  #unusable(untold: string, damaged: string): void {
    this.#options.onFatal(
      "folder",
      `the data folder can't tell ${untold}: ${damaged} is damaged; start with an empty folder under the same name to refill it from the other members`,
    );
  }

  #diskFailed(error: StorageError): void {
    const what = error === "full" ? "has no space" : "failed";
    this.#options.onFatal("storage", `the disk under the data folder ${what}; nothing was started`);
  }

  #welcomed(instance: number, welcome: Welcome): void {
    const { primitives, name } = this.#options;
    const { clusterId, partitions, replicas } = welcome;
    const identity: Identity = { clusterId, secret: welcome.secret.slice(), name, instance, partitions, replicas };
    try {
      if (!isRingConfig(identity)) throw new MalformedError(`${partitions} partitions with ${replicas} replicas`);
      const known = decodeSnapshots(primitives, welcome.gossip.slice());
      const origins = known.map((snapshot) => FactStore.originMeta(primitives, snapshot));
      const joined = { name: joiningMetaName, value: undefined };
      const records = decodeAssignments(primitives.text, welcome.owners.slice());
      const problem = welcomeProblem(welcome, records);
      if (problem !== undefined) throw new MalformedError(problem);
      const refusal = oldClusterRefusal(primitives, known, records);
      if (refusal !== undefined) return this.#options.onFatal("config", refusal);
      const owners = AssignmentTable.firstMeta(primitives, records);
      this.#warnOfFoundingSettings(identity);
      const first = [encodeIdentity(primitives, identity), joined, ...origins, ...owners];
      this.#enter(identity, first, welcome.memberKey?.slice());
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      this.#options.onFatal("config", `the seed's welcome can't be read: ${error.message}; is it of another version?`);
    }
  }

  #warnOfFoundingSettings(identity: Identity): void {
    for (const setting of ["partitions", "replicas"] as const) {
      const given = this.#options[setting];
      if (given === undefined || given === identity[setting]) continue;
      const event = `--${setting} is ignored: it counts only when a cluster is founded; leave it out, or the next start is refused`;
      this.#options.log("warn", event, { [setting]: identity[setting], given });
    }
  }

  #enter(identity: Identity, first: readonly MetaWrite[], memberKey: Uint8Array | undefined): void {
    this.#credentials.keep(memberKey, (isKept) => {
      if (isKept) this.#boot(identity, first);
      else this.#diskFailed("failed");
    });
  }

  #boot(identity: Identity, news: readonly MetaWrite[]): void {
    new FolderBoot({
      ...this.#options,
      identity,
      process: this.#process,
      hasLosses: this.#hasLosses,
      onUnusable: (untold, damaged) => this.#unusable(untold, damaged),
      onDiskFailed: (error) => this.#diskFailed(error),
    }).run(news, (known) => this.#begin(identity, known));
  }

  #begin(identity: Identity, known: Known): void {
    const { primitives, clock, rng, entropy, storage, network, log, faults, settings } = this.#options;
    const { injectedBugs = NO_INJECTED_BUGS } = this.#options;
    this.#identity = identity;
    const access = new Access({
      ...{ primitives, entropy, log, facts: known.facts, isWanted: this.#options.access?.isWanted === true },
      monotonicMs: () => clock.monotonicMs(),
      memberKey: this.#credentials.keyOf(identity),
      tables: this.#options.tables,
    });
    this.#access = access;
    const given = { settings, primitives, clock, rng, log, faults };
    const environment = { self: identity.name, identity, ...given, injectedBugs, access };
    const node = new Node({
      ...known,
      environment,
      storage,
      network,
      indexesOf: this.#options.indexesOf,
      functions: this.#options.functions ?? [],
      recorderOf: this.#options.recorderOf,
      isFromRelease02: this.#options.isFromRelease02,
      dismissClients: this.#options.dismissClients,
      onDeparted: () => this.#options.onDeparted?.(),
      onFatal: (kind, reason) => this.#options.onFatal(kind, reason),
    });
    this.#options.onNode(node, (whereabouts) => {
      this.#node = node;
      node.start(whereabouts);
    });
  }
}
