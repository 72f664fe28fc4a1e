/**
 * Starts a node from its data directory. With a directory that was used before, the node continues where it stopped.
 * With an empty one, it bootstraps a cluster or, if it has seeds, joins one. The node's identity is on disk before it
 * talks to any other node.
 */
import { Scope } from "../../base/scope.js";
import { wait, type Task } from "../../base/task.js";
import { Faults } from "../../ports/faults.js";
import { heldBack } from "../../ports/no-network.js";
import type { Address, Link, NetworkHandler } from "../../ports/network.js";
import type { Losses } from "../../ports/storage.js";
import { NO_CLUSTER } from "../../wire/frame.js";
import type { Certified, Remote } from "../../wire/handshake.js";
import type { Envelope, Hello, Proof, Message } from "../../wire/messages.js";
import { PROTOCOL_VERSION } from "../../wire/protocol.js";
import type { RefusalKind } from "../../wire/refusal.js";
import { Access } from "../access/access.js";
import {
  decodeDisowned,
  decodeIdentity,
  decodeJoining,
  disownedMetaName,
  drawInstance,
  encodeJoining,
  identityMetaName,
  joiningMetaName,
  type Identity,
} from "../api/identity.js";
import { Node } from "../node.js";
import { bootMetaName } from "../replica/actors.js";
import { WatchedStorage } from "../replica/watched-storage.js";
import { asFounder, asJoiner, type Identified } from "./first-records.js";
import { bootFolder, type Known } from "./folder-boot.js";
import { readMeta, write } from "./folder.js";
import { Joining } from "./joining.js";
import { OwnCredentials } from "./own-credentials.js";
import { diskFailed, FACTS_LOST, StartFailure, unusable } from "./start-failure.js";
import type { StartOptions } from "./start-options.js";

const STILL_STARTING = "this node is still starting";

/**
 * Runs a node's startup. It also handles the network's events for the whole life of the process: first for joining, and
 * then by passing them to the node.
 */
export class Starter implements NetworkHandler {
  readonly #options: StartOptions & { readonly storage: WatchedStorage; readonly faults: Faults };
  /**
   * A random number that identifies this process, and distinguishes it from earlier runs of the same node. See
   * {@link Hello}.
   */
  readonly #process: number;
  #identity: Identity | undefined;
  #joining: Joining | undefined;
  #node: Node | undefined;
  #access: Access | undefined;
  readonly #credentials: OwnCredentials;
  /**
   * The `Scope` in which the startup task runs, and by which it can be canceled. Other tasks belong to the node's
   * background jobs, which do not exist yet during startup.
   */
  readonly #scope: Scope;

  constructor(options: StartOptions) {
    const { log, clock, name } = options;
    const faults = options.faults ?? new Faults(log, clock, name);
    this.#scope = new Scope(clock);
    this.#credentials = new OwnCredentials(options.primitives, options.access);
    this.#options = {
      ...options,
      faults,
      storage: new WatchedStorage(options.storage, clock, faults, options.settings.unflushedBytesMax),
    };
    this.#process = 1 + Math.floor(options.rng.fork("process").float() * (2 ** 48 - 1));
  }

  /**
   * Builds this node's handshake message. `to` is the address to which this node is connecting, or the handshake of the
   * peer to which it is responding.
   */
  hello(to?: Address | Hello): Hello {
    const who = {
      kind: "hello",
      name: this.#options.name,
      process: this.#process,
      protocol: PROTOCOL_VERSION,
    } as const;
    if (this.#identity === undefined) {
      const credential = typeof to === "string" ? this.#credentials.joinToken : undefined;
      return { ...who, role: "joiner", instance: this.#joining?.instance ?? 0, ...(credential && { credential }) };
    }
    const greeting = { ...who, role: "member", instance: this.#identity.instance } as const;
    if (to === undefined) return greeting;
    const marked = this.#withMarks(greeting, to);
    const proven: Hello = this.#access?.proofs?.greet(marked, to) ?? marked;
    // A node that connects to an address tells the other side which member it expects there (`sought`). On the wire,
    // that name is appended to the handshake's credential field, so a peer that checks this field would find a wrong
    // credential. The name is therefore sent only if the field is not checked: if members need not authenticate, or do
    // so by challenge and response, in which each proves that it has their shared key.
    const hasRoom = proven.challenge !== undefined || this.#access?.isRequired !== true;
    const sought = typeof to === "string" && hasRoom ? this.#node?.expectedAt(to) : undefined;
    return sought === undefined ? proven : { ...proven, sought };
  }

  #withMarks(greeting: Hello, to: Address | Hello): Hello {
    const gate = this.#node?.copyGate;
    const marks = typeof to === "string" ? gate?.marksFor(to) : gate?.answerTo(to);
    return marks === undefined ? greeting : { ...greeting, marks };
  }

  sought(hello: Hello): string | undefined {
    return this.#node?.sought(hello);
  }

  challenge(hello: Hello): Hello | undefined {
    // A connecting member is normally sent a *challenge*, to which it must respond with a proof that it has the
    // members' shared key. Send none to a member whose release is too old for this cluster. It could not decode the
    // challenge, and so would never read the reason why its connection is then refused.
    if (this.#node?.oldPeerRefusal(hello) !== undefined) return undefined;
    const answer = this.#node && this.#access?.proofs?.challenge(this.hello(), hello);
    // `answer` is this node's handshake, with a challenge by which the peer must prove that it is a member. Add to it
    // the last start and the ticks that this node knows of the peer. From those, the peer can tell whether this node
    // has been working with another copy of the peer's data directory.
    //
    // Leave them out for a peer that has this node's own instance ID, and so runs from a copy of this node's directory.
    // That peer finds out anyway: once it has sent its proof, its connection is refused with a reason that says that
    // this node is running.
    return answer && (hello.instance === answer.instance ? answer : this.#withMarks(answer, hello));
  }

  prove(own: Hello, answer: Hello): Proof | undefined {
    return this.#access?.proofs?.prove(own, answer);
  }

  /** Decides who may use the cluster, and with which permissions. Undefined until `onNode` is called. */
  get access(): Access | undefined {
    return this.#access;
  }

  clusterId(): bigint {
    return this.#identity?.clusterId ?? NO_CLUSTER;
  }

  start(): void {
    this.#scope.start(this.#run(), (failure) => failure && this.#options.onFatal(failure.kind, failure.reason));
  }

  /** Cancels a startup that has not created its node yet, such as one that is waiting for its seeds. */
  abandon(): void {
    this.#scope.stop();
  }

  // ── Events of the network: connections and messages (`NetworkHandler`) ──

  admit(hello: Hello, certified?: Certified, own?: Hello, remote?: Remote): string | undefined {
    if (hello.role !== "client" && this.#options.storage.isStartUnrecorded) return STILL_STARTING;
    if (this.#node !== undefined)
      return (
        this.#node.oldPeerRefusal(hello) ??
        this.#node.whyAside() ??
        this.#access?.refusalOf(hello, certified, own, remote) ??
        this.#node.admit(hello) ??
        this.#node.dispatcher.refusalOfUser(hello, certified, remote) ??
        this.#node.copyGate.admit(hello, remote)
      );
    // This node is waiting for its seeds. Another waiting node may connect, so that they can elect one of them to
    // bootstrap the cluster.
    const isWaiting = this.#joining?.answer !== undefined && hello.role === "joiner";
    return isWaiting ? undefined : STILL_STARTING;
  }

  doubt(hello: Hello, own?: Hello, remote?: Remote): string | undefined {
    if (this.#identity === undefined) return undefined;
    return this.#access?.doubt(hello, own) ?? this.#node?.copyGate.doubt(hello, remote);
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

  refused(address: Address, reason: string, kind: RefusalKind): void {
    if (this.#node === undefined) this.#joining?.refused(address, kind);
    else this.#node.refused(address, reason, kind);
  }

  lost(address: Address, sent: boolean, lastRead?: number): void {
    this.#node?.lost(address, sent, lastRead);
  }

  // ── Startup: finding or creating the node's identity, loading its metadata, and creating the node ──

  *#run(): Task<StartFailure | undefined> {
    const options = this.#options;
    const losses = yield* wait<Losses>((done) => options.storage.losses(done));
    if (losses.facts) return FACTS_LOST;
    if (losses.records)
      options.log(
        "error",
        "records may be lost; this node keeps the rest, and compares it with any other replicas",
        {},
      );

    const identified = yield* this.#identify();
    if (identified instanceof StartFailure) return identified;
    const { identity, firstRecords, memberKey } = identified;
    if (!(yield* this.#credentials.keep(memberKey))) return diskFailed("failed");

    const known = yield* bootFolder(
      { ...options, identity, process: this.#process, hasLosses: losses.records },
      firstRecords,
    );
    if (known instanceof StartFailure) return known;
    this.#begin(identity, known);
    return undefined;
  }

  *#identify(): Task<Identified | StartFailure> {
    const identity = yield* readMeta(this.#options, identityMetaName, decodeIdentity);
    if (identity === "damaged") return unusable("whose it is", "its identity record");
    if (identity !== undefined) return yield* this.#resume(identity);
    // There is no identity record. The first start stores that in one batch with the boot record, which counts the
    // node's starts. So a data directory that has a boot record is not new: it has lost its identity, and its records
    // belong to some cluster.
    const wasStarted = yield* readMeta(this.#options, bootMetaName, (_, { kind }) => kind !== "absent");
    if (wasStarted) return unusable("whose it is", "its identity record");
    return yield* this.#options.settings.seeds.length > 0 ? this.#join() : this.#found();
  }

  /**
   * Continues as the member to which this data directory belongs, unless the directory is known to be a copy, or the
   * settings contradict it.
   */
  *#resume(identity: Identity): Task<Identified | StartFailure> {
    const options = this.#options;
    const disowned = yield* readMeta(options, disownedMetaName, decodeDisowned);
    if (disowned !== undefined) return new StartFailure("copy", `this data directory was refused before (${disowned})`);
    if (identity.name !== options.name) {
      const reason =
        `the data directory belongs to member ${identity.name}, not ${options.name}; use its name, or another ` +
        "directory";
      return new StartFailure("config", reason);
    }
    for (const setting of ["partitions", "replicas"] as const) {
      const founded = identity[setting];
      const given = options[setting] ?? founded;
      const reason = `the cluster was created with ${founded} ${setting}, which can't be changed to ${given}`;
      if (given !== founded) return new StartFailure("config", reason);
    }
    return { identity, firstRecords: [] };
  }

  /**
   * Bootstraps a new cluster. That is refused if the data directory was restored or has begun to join, because it then
   * belongs to an existing cluster.
   */
  *#found(): Task<Identified | StartFailure> {
    const options = this.#options;
    const isEmpty = yield* readMeta(options, joiningMetaName, (_, { kind }) => kind === "absent");
    if (isEmpty) return asFounder(options, drawInstance(options.entropy), this.#credentials);
    return new StartFailure(
      "config",
      "this data directory was restored or has begun to join a cluster: start it with --seeds, the peer " +
        "address of a member; only an empty directory can bootstrap a new cluster",
    );
  }

  *#join(): Task<Identified | StartFailure> {
    const options = this.#options;
    const instance = (yield* readMeta(options, joiningMetaName, decodeJoining)) ?? drawInstance(options.entropy);
    const error = yield* write(options, { meta: [encodeJoining(options.primitives, instance)] });
    if (error !== undefined) return diskFailed(error);
    this.#joining = new Joining({ ...options, instance });
    const outcome = yield* this.#joining.run();
    if (outcome === "elected") return asFounder(options, instance, this.#credentials);
    return outcome instanceof StartFailure ? outcome : asJoiner(options, instance, outcome);
  }

  /**
   * Creates the node, and passes it to the option `onNode`. The program that has supplied that callback opens its
   * ports, and reports their addresses. Only then is the node started, and gets the network's events instead of this
   * class.
   */
  #begin(identity: Identity, known: Known): void {
    const { primitives, clock, rng, entropy, storage, network, log, faults, settings } = this.#options;
    this.#identity = identity;
    const access = new Access({
      primitives,
      entropy,
      log,
      facts: known.facts,
      isWanted: this.#options.access?.isWanted === true,
      monotonicMs: () => clock.monotonicMs(),
      memberKey: this.#credentials.keyOf(identity),
      hmac: this.#options.access?.hmac,
      tables: this.#options.tables,
    });
    this.#access = access;
    const given = { settings, primitives, clock, rng, log, faults };
    const environment = { self: identity.name, identity, ...given, access };
    const node = new Node({
      ...known,
      environment,
      storage,
      network: storage.isStartUnrecorded ? heldBack(network, () => storage.isStartUnrecorded) : network,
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
