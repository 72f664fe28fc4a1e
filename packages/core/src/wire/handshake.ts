/**
 * The handshake of a connection. It decides how each side treats the frames that it receives, and keeps clusters apart.
 *
 * The side that opened the connection sends the greeting `hello`. The other side responds with its own `hello`, or with
 * `refused` and closes. Between members, that response contains a challenge, and the first side then sends a `proof`
 * (decision 50). After that, every frame must carry the same cluster id. This costs 8 bytes a frame, and detects with
 * the first frame when an address now belongs to a member of another cluster.
 */
import { MalformedError } from "../base/bytes.js";
import { NO_CLUSTER, type Frame } from "./frame.js";
import type { Hello, Proof } from "./messages.js";
import { refusalKindOf, refusalWords, UNPROVEN, type RefusalKind } from "./refusal.js";
import { COMMON_PROTOCOL, OLDEST_PROTOCOL, PROTOCOL_VERSION } from "./protocol.js";

/**
 * What the transport must do with a frame that it has received.
 * - `greeted`: the other side's greeting was accepted.
 * - `challenged`: the other side has greeted, but must still prove its identity.
 * - `deliver`: handle the message.
 * - `refuse`: send the reason to the other side, then close the connection.
 * - `refused`: the other side has refused the connection.
 */
export type Verdict = "greeted" | "challenged" | "deliver" | "refuse" | "refused";

/** The identity in the other side's certificate, after TLS has verified it. */
export interface Certified {
  readonly role: "member" | "client";
  /**
   * The names in the certificate. A client's has one name. A member's may have several, because members that get their
   * files from one place, as in Kubernetes, may share a certificate.
   */
  readonly names: readonly string[];
}

/** The other end of a connection. */
export interface Remote {
  /** The other side's `host:port`. */
  readonly address?: string | undefined;
  /** Whether the connection is a WebSocket on the HTTP port. */
  readonly isWebSocket?: boolean | undefined;
  /**
   * Set if there is no connection: the client runs in the node's process, and hands its messages over unencoded. Its
   * requests count as coming through this API. `http` is for the simulator, which has no HTTP server.
   */
  readonly inProcess?: "embedded" | "http" | undefined;
  /** Lets code register a listener that is called when this connection closes. */
  readonly hangup?: { watch(listener: () => void): unknown } | undefined;
  /** The maximum number of connections that the port on which this one arrived accepts. */
  readonly connectionsMax?: number | undefined;
}

export interface Host {
  clusterId(): bigint;
  /**
   * Creates this side's greeting. `to` is the address to which this side is opening a connection, or the other side's
   * greeting if this side has accepted the connection.
   */
  hello(to?: string | Hello): Hello;
  /**
   * If the sender of `hello` must prove its identity, returns this side's greeting with a challenge. Returns undefined
   * if no proof is needed, and `admit` can decide at once.
   */
  challenge?(hello: Hello): Hello | undefined;
  /**
   * Decides whether to accept an incoming connection with the greeting `hello`. Returns the reason to refuse it, or
   * undefined. `certified` is undefined without TLS, or without a certificate. `own` is set if this side has responded
   * with a challenge: it is that response, and the credential in `hello` is then the proof that the other side sent
   * afterwards.
   */
  admit(hello: Hello, certified?: Certified, own?: Hello, remote?: Remote): string | undefined;
  /**
   * Called when a member of another cluster connects, and expects one of its own members at this address. The
   * connection is refused in any case, normally with a text that just names the two clusters' IDs. This may return a
   * more helpful text to send to that member instead.
   */
  sought?(hello: Hello, certified?: Certified): string | undefined;
  /**
   * Checks the greeting `hello` with which the other side has responded on a connection that this side opened. Returns
   * the reason not to trust it, or undefined. Clients trust every node.
   */
  doubt?(hello: Hello, certified?: Certified, own?: Hello, remote?: Remote): string | undefined;
  /**
   * Computes the proof of this side's identity. `own` is this side's greeting, and `answer` is the other side's, which
   * contains the challenge.
   */
  prove?(own: Hello, answer: Hello): Proof | undefined;
}

export class Handshake {
  /** The other side's greeting, once it was accepted. */
  hello: Hello | undefined;
  /** Why the connection was refused. It is set once `judge` has returned `refuse` or `refused`. */
  reason = "";
  refusal: RefusalKind = "other";
  /**
   * The handshake message, if any, that this side must send next, before anything else: its own greeting, or its proof
   * of identity. `judge` sets it when it has handled the other side's greeting or proof, and returns `greeted` or
   * `challenged`.
   */
  next: Hello | Proof | undefined;
  /**
   * This side's greeting, kept because a proof of identity is computed or checked against it. It is undefined on the
   * accepting side of a connection if that side asks for no proof.
   */
  #own: Hello | undefined;
  /** The other side's greeting, while this side is waiting for the proof of its identity. */
  #unproven: Hello | undefined;

  constructor(
    readonly side: "opener" | "acceptor",
    readonly host: Host,
    readonly certified: () => Certified | undefined = () => undefined,
    readonly remote: Remote = {},
  ) {}

  /** The greeting with which this side opens a connection to `address`. */
  open(address: string): Hello {
    this.#own = this.host.hello(address);
    return this.#own;
  }

  /** Decides about each frame, in order. Throws {@link MalformedError} for a frame that is not allowed at this point. */
  judge(frame: Frame): Verdict {
    const { message } = frame.envelope;
    if (message.kind === "refused") {
      const isBelieved = !this.#isUnproven || refusalKindOf(message.reason) === "own-process";
      this.#refuse(isBelieved ? message.reason : `${UNPROVEN}${message.reason}`);
      return "refused";
    }
    this.next = undefined;
    if (this.hello === undefined) {
      if (this.#unproven !== undefined && message.kind === "proof")
        return this.#judge({ ...this.#unproven, credential: message.proof });
      if (this.#unproven !== undefined || message.kind !== "hello")
        throw new MalformedError(`${message.kind} before any greeting`);
      return this.#greet(frame, message);
    }
    if (message.kind === "hello" || message.kind === "proof") throw new MalformedError("a second greeting");
    const foreign = this.#foreign(frame.clusterId, this.hello);
    return foreign === undefined ? "deliver" : this.#refuse(foreign);
  }

  #greet(frame: Frame, hello: Hello): Verdict {
    // Check for a connection to this very process first. Otherwise a node that has connected to itself could conclude
    // that its data directory was copied, or that it has met another cluster.
    if (this.#isOwn(hello)) return this.#refuse(refusalWords["own-process"]);
    const foreign = this.#foreign(frame.clusterId, hello);
    if (foreign !== undefined) {
      const isSeeking = this.side === "acceptor" && hello.sought !== undefined;
      return this.#refuse((isSeeking ? this.host.sought?.(hello, this.certified()) : undefined) ?? foreign);
    }
    if (this.side === "opener") return this.#judge(hello);
    this.#own = this.host.challenge?.(hello);
    if (this.#own === undefined) return this.#judge(hello);
    this.next = this.#own;
    this.#unproven = hello;
    return "challenged";
  }

  /**
   * A joining node of too old a release gets an answer that every release reads. Otherwise it would retry for ever instead
   * of asking to join, and being told its upgrade step.
   */
  #answerTo(hello: Hello): Hello {
    const own = this.host.hello(hello);
    const { role, protocol = PROTOCOL_VERSION } = hello;
    return role === "joiner" && protocol < OLDEST_PROTOCOL ? { ...own, protocol: COMMON_PROTOCOL } : own;
  }

  #judge(hello: Hello): Verdict {
    const certified = this.certified();
    const reason =
      this.side === "acceptor"
        ? this.host.admit(hello, certified, this.#own, this.remote)
        : this.host.doubt?.(hello, certified, this.#own, this.remote);
    if (reason !== undefined) return this.#refuse(reason);
    this.hello = hello;
    if (this.side === "acceptor") this.next = this.#own === undefined ? this.#answerTo(hello) : undefined;
    else if (this.#own !== undefined && hello.challenge !== undefined) this.next = this.host.prove?.(this.#own, hello);
    return "greeted";
  }

  /**
   * Whether this side has sent a challenge, and the other side has not proven its identity yet. A refusal that arrives
   * now is not trusted, because any process at a member's address could have sent it.
   */
  get #isUnproven(): boolean {
    return this.hello === undefined && this.#own?.challenge !== undefined;
  }

  #isOwn({ process }: Hello): boolean {
    return process !== 0 && process === this.host.hello().process;
  }

  #refuse(reason: string): Verdict {
    this.reason = reason;
    this.refusal = refusalKindOf(reason);
    return "refuse";
  }

  /**
   * Returns the reason to refuse a frame from another cluster, or undefined. Members must belong to the same cluster,
   * but joining nodes and clients need not know their cluster's id yet.
   */
  #foreign(clusterId: bigint, from: Hello): string | undefined {
    const own = this.host.clusterId();
    if (clusterId === own) return undefined;
    if (this.side === "opener" ? own === NO_CLUSTER : clusterId === NO_CLUSTER && from.role !== "member")
      return undefined;
    if (own === NO_CLUSTER) return "this node belongs to no cluster yet";
    return `${refusalWords["foreign-cluster"]}${clusterText(clusterId)}: this node belongs to ${clusterText(own)}`;
  }
}

/** Formats a cluster id for display, as 16 hex digits. */
export function clusterText(clusterId: bigint): string {
  return clusterId === NO_CLUSTER ? "none" : clusterId.toString(16).padStart(16, "0");
}
