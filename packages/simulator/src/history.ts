/**
 * What the clients of a run requested and which answers they got, as plain data for the checkers: a history in the sense of Herlihy and
 * Wing, in which an operation may also have an unknown outcome.
 */
import type { QuorumArg } from "@kvorum/core";

/** `not-done`: certainly nothing was written. `unknown`: the write may take effect or not, and both are correct. */
export type Outcome = "done" | "not-done" | "unknown";

export type OperationKind = "put" | "delete" | "get";

/** One operation that a client requested, with all its attempts. Times are virtual milliseconds of the world. */
export interface Operation {
  readonly index: number;
  readonly client: string;
  /** Whether the client has a session, which must not return less than it has seen or written. */
  readonly session: boolean;
  /** The node of the first attempt. */
  readonly node: string;
  readonly kind: OperationKind;
  readonly bucket: string;
  readonly key: string;
  /** R of a read or W of a write; undefined: the bucket's setting, which is a quorum. */
  readonly quorum: QuorumArg | undefined;
  /** Whether fallbacks may count. */
  readonly sloppy: boolean;
  /** Whether the bucket keeps only the newest version. */
  readonly lww: boolean;
  /** A delete without a context: the coordinator removes the versions that a quorum has. */
  readonly isBlindDelete: boolean;
  /** A put that must create the key: it is refused if the key has a value. */
  readonly ifAbsent: boolean;
  /** Seconds after which the value expires; undefined if never. */
  readonly ttlSeconds: number | undefined;
  /**
   * The text in the written value that identifies it; `delete#<index>` for a delete, whose tombstone has no value;
   * empty for a get.
   */
  readonly tag: string;
  /** The tags that the client had seen when it got the context of this write; empty without a context. */
  readonly sawTags: readonly string[];
  /**
   * Earlier writes of the same client that this one replaces too, if its coordinator has them; undefined for a write
   * that replaces only what its context covers.
   */
  readonly ownTags: readonly string[] | undefined;
  readonly idempotencyKey: string | undefined;
  readonly startMs: number;
  /** When the operation's last answer arrived; Infinity if none did. */
  endMs: number;
  outcome: Outcome;
  /** Replies that the quorum of a done operation needed; 0 before. */
  needed: number;
  /** How many replies came from fallbacks. With any of these, the quorum need not overlap another one. */
  fallbacks: number;
  /**
   * The version that a successful write created, from the context in its answer. A delete that found nothing creates
   * none.
   */
  version: Version | undefined;
  /** The versions that a successful get returned. */
  returned: readonly Returned[];
  attempts: number;
  /** The number of the attempt that was answered as done; 0 while none was. */
  doneBy: number;
  /** The error of the last failed attempt, for printing the run. */
  failure: string | undefined;
}

export interface Version {
  /** `actor:n`. */
  readonly dot: string;
  readonly stamp: number;
}

/** One version that a read showed. */
export interface Returned extends Version {
  /** Of its write; empty for a tombstone whose delete was never acknowledged. */
  readonly tag: string;
  readonly deleted: boolean;
}

/** The fields of an operation that are known when it begins. */
export type Begun = Omit<
  Operation,
  "index" | "endMs" | "outcome" | "needed" | "fallbacks" | "version" | "returned" | "attempts" | "doneBy" | "failure"
>;

/** All pages of a list of keys. */
export interface Listing {
  readonly prefix: string;
  readonly node: string;
  readonly bucket: string;
  readonly keys: readonly string[];
  readonly startMs: number;
  readonly endMs: number;
}

export class History {
  readonly operations: Operation[] = [];
  readonly listings: Listing[] = [];
  readonly #byKey = new Map<string, Operation[]>();
  readonly #byTag = new Map<string, Operation>();
  readonly #byDot = new Map<string, Operation>();

  begin(about: Begun): Operation {
    const index = this.operations.length;
    const operation: Operation = {
      // Field by field, because a spread costs several times as much, and a run has hundreds of operations.
      index,
      client: about.client,
      session: about.session,
      node: about.node,
      kind: about.kind,
      bucket: about.bucket,
      key: about.key,
      quorum: about.quorum,
      sloppy: about.sloppy,
      lww: about.lww,
      isBlindDelete: about.isBlindDelete,
      ifAbsent: about.ifAbsent,
      ttlSeconds: about.ttlSeconds,
      tag: about.kind === "delete" ? `delete#${index}` : about.tag,
      sawTags: about.sawTags,
      ownTags: about.ownTags,
      idempotencyKey: about.idempotencyKey,
      startMs: about.startMs,
      endMs: Infinity,
      outcome: "unknown",
      needed: 0,
      fallbacks: 0,
      version: undefined,
      returned: [],
      attempts: 0,
      doneBy: 0,
      failure: undefined,
    };
    this.operations.push(operation);
    const name = nameOf(operation);
    const ofKey = this.#byKey.get(name);
    if (ofKey === undefined) this.#byKey.set(name, [operation]);
    else ofKey.push(operation);
    if (operation.tag !== "") this.#byTag.set(operation.tag, operation);
    return operation;
  }

  /** The operations of each key, by `bucket/key`, in the order of their start. */
  get keys(): ReadonlyMap<string, readonly Operation[]> {
    return this.#byKey;
  }

  /** The write of this value; undefined if no client wrote it. */
  writerOf(tag: string): Operation | undefined {
    return this.#byTag.get(tag);
  }

  /** A write was acknowledged as this version. */
  made(operation: Operation, version: Version): void {
    operation.version = version;
    const name = `${nameOf(operation)} ${version.dot}`;
    if (version.dot !== "" && !this.#byDot.has(name)) this.#byDot.set(name, operation);
  }

  /** The acknowledged write that created this version of a key. */
  makerOf(key: string, dot: string): Operation | undefined {
    return this.#byDot.get(`${key} ${dot}`);
  }

  /** Counts the acknowledged writes and those with an unknown outcome. */
  count(): { readonly acknowledged: number; readonly unknown: number } {
    let acknowledged = 0;
    let unknown = 0;
    for (const { kind, outcome } of this.operations) {
      if (kind === "get") continue;
      if (outcome === "done") acknowledged++;
      else if (outcome === "unknown") unknown++;
    }
    return { acknowledged, unknown };
  }
}

export function nameOf({ bucket, key }: { readonly bucket: string; readonly key: string }): string {
  return `${bucket}/${key}`;
}

export function isWrite(operation: Operation): boolean {
  return operation.kind !== "get";
}

/**
 * Whether the context in the answer covers more than the write itself and what its client had seen: the versions of a
 * quorum read, or the client's own earlier writes.
 */
export function coversWhatItFound({ isBlindDelete, ifAbsent, ownTags }: Operation): boolean {
  return isBlindDelete || ifAbsent || ownTags !== undefined;
}
