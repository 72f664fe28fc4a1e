/**
 * The greeting of a connection, and the separation of clusters: decides how each side treats the frames it receives.
 *
 * The side that opened the connection sends `hello`. The other side answers with its own `hello`, or with `refused` and
 * closes. Between members, that answer contains a challenge, and the first side then sends a `proof` (decision 50). After
 * that, every frame must carry the same cluster's id. This costs 8 bytes a frame, and detects with the first frame when
 * an address now belongs to a member of another cluster.
 */
import { MalformedError } from "../base/bytes.js";
import { NO_CLUSTER, type Frame } from "./frame.js";
import type { Hello, Proof } from "./messages.js";
import { refusalKindOf, refusalWords, UNPROVEN, type RefusalKind } from "./refusal.js";

/**
 * `greeted`: the greeting was accepted. `challenged`: the other side must prove it before it counts. `deliver`: handle the message. `refuse`: send the reason, then close.
 * `refused`: the other side refused.
 */
export type Verdict = "greeted" | "challenged" | "deliver" | "refuse" | "refused";

/** Whom the certificate of the other side names, after TLS has checked it. */
export interface Certified {
  readonly role: "member" | "client";
  /** One name for a client. Members whose files come from one place, as in Kubernetes, may share a certificate. */
  readonly names: readonly string[];
}

/** The other end of a connection. */
export interface Remote {
  /** The other side's `host:port`. */
  readonly address?: string | undefined;
  /** Whether it came through the HTTP port. */
  readonly isWebSocket?: boolean | undefined;
  /** Happens when it closes. */
  readonly hangup?: { watch(listener: () => void): unknown } | undefined;
  /** How many such connections the port has room for. */
  readonly connectionsMax?: number | undefined;
}

export interface Host {
  clusterId(): bigint;
  /** This side's greeting. `to`: the address to which it opens a connection, or the greeting that it answers. */
  hello(to?: string | Hello): Hello;
  /** The answer to a greeting that its sender must prove before it counts. Undefined if it is judged as it is. */
  challenge?(hello: Hello): Hello | undefined;
  /**
   * The reason to refuse this greeting, or undefined. `certified`: undefined without TLS, or without a certificate.
   * `own`: the answer that contained a challenge; the greeting's credential is then the proof that came after it.
   */
  admit(hello: Hello, certified?: Certified, own?: Hello, remote?: Remote): string | undefined;
  /** Hears of a member of another cluster that looks for a member here. May return a reason to refuse it with, in place of the usual one. */
  sought?(hello: Hello, certified?: Certified): string | undefined;
  /** The reason not to believe the answer to this side's greeting, or undefined. Clients believe every node. */
  doubt?(hello: Hello, certified?: Certified, own?: Hello, remote?: Remote): string | undefined;
  /** This side's proof, which the answer to its greeting asks for. */
  prove?(own: Hello, answer: Hello): Proof | undefined;
}

export class Handshake {
  /** The other side's greeting, once it was accepted. */
  hello: Hello | undefined;
  /** The reason, after `refuse` and `refused`. */
  reason = "";
  refusal: RefusalKind = "other";
  /** What this side must send after `greeted` and `challenged`, before anything else. */
  next: Hello | Proof | undefined;
  /** This side's greeting, if it has opened the connection or asked for a proof. */
  #own: Hello | undefined;
  /** The other side's greeting while its proof is awaited. */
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
    // Check this first. A node that connected to itself must not conclude that its data folder was copied, or that it
    // met another cluster.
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

  #judge(hello: Hello): Verdict {
    const certified = this.certified();
    const reason =
      this.side === "acceptor"
        ? this.host.admit(hello, certified, this.#own, this.remote)
        : this.host.doubt?.(hello, certified, this.#own, this.remote);
    if (reason !== undefined) return this.#refuse(reason);
    this.hello = hello;
    if (this.side === "acceptor") this.next = this.#own === undefined ? this.host.hello(hello) : undefined;
    else if (this.#own !== undefined && hello.challenge !== undefined) this.next = this.host.prove?.(this.#own, hello);
    return "greeted";
  }

  /** Any process at the address of a member could say so. Who proves itself says it only after that. */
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

  /** Members must belong to the same cluster. Joining nodes and clients need not know their cluster yet. */
  #foreign(clusterId: bigint, from: Hello): string | undefined {
    const own = this.host.clusterId();
    if (clusterId === own) return undefined;
    if (this.side === "opener" ? own === NO_CLUSTER : clusterId === NO_CLUSTER && from.role !== "member")
      return undefined;
    if (own === NO_CLUSTER) return "this node belongs to no cluster yet";
    return `${refusalWords["foreign-cluster"]}${clusterText(clusterId)}: this node belongs to ${clusterText(own)}`;
  }
}

/** A cluster's id for people: 16 hex digits. */
export function clusterText(clusterId: bigint): string {
  return clusterId === NO_CLUSTER ? "none" : clusterId.toString(16).padStart(16, "0");
}
