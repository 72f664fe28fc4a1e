/**
 * Reads and writes keys as promises, for work that takes several steps, such as the resolution of a conflict. The steps
 * through one `NodeKeys` share one timeout, and `renewed` starts a new one.
 */
import {
  EMPTY_STATE,
  Reader,
  WRITE_SIBLINGS,
  decodeState,
  limits,
  withWriters,
  type Clock,
  type Computation,
  type MergeRules,
  type KeyId,
  type KeyState,
  type Log,
  type NodeApi,
  type Primitives,
} from "@kvorum/core";
import type { ConflictQuery, ConflictViews, Got, PutCommand, PutDone, Reply, Sibling, Siblings } from "@kvorum/core";
import type { Table } from "../dynamodb/model/table.js";
import { asked, NodeFailure } from "../base/node-failure.js";
import { computed } from "../base/pacing.js";
import type { Catalog } from "../dynamodb/catalog/catalog.js";

/** Identifies a key, or an item of an ordered bucket. `sort` is set if and only if the bucket is ordered. */
export interface Name {
  readonly bucket: string;
  readonly key: string;
  readonly sort?: string | undefined;
}

/** Copies only the bucket, key and sort key from an object that may have more fields. */
export function nameIn({ bucket, key, sort }: Name): Name {
  return sort === undefined ? { bucket, key } : { bucket, key, sort };
}

/**
 * A string that uniquely identifies a key or an item. Stored documents contain it, so its format must not change. The
 * two forms cannot collide, because no bucket's name contains a space.
 */
export function nameOf({ bucket, key, sort }: Name): string {
  return sort === undefined ? `${bucket}/${key}` : `${bucket} ${JSON.stringify([key, sort])}`;
}

export interface ReadKey extends Pick<Got, "merging"> {
  /** Whether the key also has expired versions, which `state` lacks and `context` covers. */
  readonly hasExpired: boolean;
  /** The versions, without expired ones but with deletes. */
  readonly state: KeyState;
  readonly body: Uint8Array;
  /** The causal context that covers everything in `state`, with which a write replaces those versions. */
  readonly context: Uint8Array;
}

/**
 * Identifies one save of a document (the write of an edited copy that was read earlier), so that it applies only once
 * if it is sent again. `readName` is the random name of the read that the save is based on (decision 109), and `caller`
 * is the name of the sender's token.
 */
export interface Saver {
  readonly readName: string;
  readonly caller: string;
}

export interface KeyWrite {
  /** The new value, or undefined to delete the key. */
  readonly value: Uint8Array | undefined;
  readonly contentType?: string;
  readonly context: Uint8Array;
  /**
   * The value's time to live, where 0 means that it never expires. Without this and `expiresAtMs`, the bucket's TTL
   * applies.
   */
  readonly ttlSeconds?: number | undefined;
  /** When the value expires, in milliseconds since the epoch. */
  readonly expiresAtMs?: number | undefined;
  readonly writer?: string | undefined;
  /**
   * The write's idempotency key. A retry with the same one has no further effect, as long as the key's owners remember
   * it (`limits.operationMemoryMs`).
   */
  readonly operation?: string;
  /**
   * Set if this write stores an edited copy of a document that was read earlier. The write's idempotency key is then
   * derived from `saver`, which identifies that read and its caller, and `operation` is not used.
   */
  readonly saver?: Saver | undefined;
  /**
   * Set if no write with the idempotency key `operation` was sent before, so that the owners need not search for an
   * earlier attempt.
   */
  readonly isFirst?: boolean;
  /**
   * Says that the write has been checked to be valid for the DynamoDB table that the bucket holds. Without this, a
   * table's bucket rejects the write.
   */
  readonly isOfTable?: boolean;
  /** The change record, which says what the write changes. Without one, the coordinator computes it if it can. */
  readonly changes?: Uint8Array | undefined;
  readonly document?: PutCommand["document"];
}

export interface SiblingsCall extends Pick<KeyWrite, "isOfTable"> {
  /**
   * The write's idempotency key. A retry with the same one has no further effect, as long as the key's owners remember
   * it (`limits.operationMemoryMs`).
   */
  readonly operation: string;
  /**
   * A hash of the write's content, which detects an idempotency key that is reused for another write. It may be left
   * out if `operation` determines the content.
   */
  readonly check?: number;
  readonly isRetry: boolean;
}

export interface KeysOptions {
  readonly node: NodeApi;
  readonly primitives: Primitives;
  readonly clock: Clock;
  readonly log: Log;
  readonly timeoutMs: number;
  readonly tables?: Pick<Catalog, "ofBucket"> | undefined;
}

export class NodeKeys {
  readonly #options: KeysOptions;
  readonly #deadlineAtMs: number;

  constructor(options: KeysOptions) {
    this.#options = options;
    this.#deadlineAtMs = options.clock.monotonicMs() + options.timeoutMs;
  }

  /**
   * A copy of this object with a new deadline, one full timeout from now. All calls through one object share its
   * deadline. A caller therefore takes a new copy for each step of work whose length grows with the data, or that must
   * not time out when it is half done.
   */
  renewed(): NodeKeys {
    return new NodeKeys(this.#options);
  }

  /**
   * Whether the bucket is last-write-wins, so that a write replaces all versions of a key, even those that its context
   * does not cover.
   */
  keepsLastWrite(bucket: string): boolean {
    return this.#options.node.bucketConfig(bucket).conflicts === "lww";
  }

  rulesOf(bucket: string): MergeRules {
    return this.#options.node.bucketConfig(bucket).merge ?? {};
  }

  /**
   * Runs a computation, such as a merge. If its input is large and the node has worker processes, it runs in one of
   * them, so that it does not block other requests.
   * @throws NodeFailure
   */
  compute<Input, Result>(computation: Computation<Input, Result>, input: Input): Promise<Result> {
    return computed(this.primitives, computation, input);
  }

  /**
   * Runs a computation like {@link compute}, for a result that the caller can do without. If it fails with `too-large`,
   * the result is undefined instead of an error.
   */
  computeIfPossible<Input, Result>(computation: Computation<Input, Result>, input: Input): Promise<Result | undefined> {
    return this.compute(computation, input).catch((error: unknown) => {
      if (error instanceof NodeFailure && error.problem.code === "too-large") return undefined;
      throw error;
    });
  }

  tableOf(bucket: string): Table | undefined {
    return this.#options.tables?.ofBucket(bucket);
  }

  get node(): NodeApi {
    return this.#options.node;
  }

  get primitives(): Primitives {
    return this.#options.primitives;
  }

  nowMs(): number {
    return this.#options.clock.wallMs();
  }

  leftMs(): number {
    return Math.max(1, this.#deadlineAtMs - this.#options.clock.monotonicMs());
  }

  keyOf({ bucket, key, sort }: Name): KeyId {
    return this.node.keyOf(bucket, key, undefined, sort);
  }

  async read(name: Name): Promise<ReadKey> {
    const { node } = this.#options;
    const { id } = this.keyOf(name);
    const { body, context, expiredStamp, merging } = await this.ask<Got>((reply) => {
      const request = node.request(id, { via: "http", timeoutMs: this.leftMs() });
      node.get(request, { kind: "get", id, r: undefined, sloppy: true, local: false, hops: 0 }, reply);
    });
    const { siblings, vector } = this.stateOf(body);
    const state = { siblings: withWriters(siblings, merging), vector };
    return { state, body, context, merging, hasExpired: expiredStamp !== undefined };
  }

  readExpired(name: Name): Promise<readonly Sibling[]> {
    const request = this.node.request(this.keyOf(name).id, { via: "http", timeoutMs: this.leftMs() });
    return this.ask((reply) => this.node.getExpired(request, reply));
  }

  conflicts(query: ConflictQuery): Promise<ConflictViews> {
    return this.ask((reply) => this.node.listConflicts(query, this.leftMs(), reply));
  }

  stateOf(body: Uint8Array): KeyState {
    return body.length === 0 ? EMPTY_STATE : decodeState(new Reader(this.#options.primitives.text, body));
  }

  /** Writes or deletes a key, and returns the context to use for its next write. */
  async write(name: Name, write: KeyWrite): Promise<Uint8Array> {
    const { node } = this.#options;
    const { id } = this.keyOf(name);
    const {
      value,
      contentType = "",
      context,
      ttlSeconds,
      expiresAtMs,
      writer,
      operation,
      saver,
      isFirst = false,
    } = write;
    const expiry = { ttlSeconds, expiresAtMs };
    const put = {
      id,
      value,
      contentType,
      context,
      ...expiry,
      writer,
      document: write.document,
      w: undefined,
      sloppy: true,
      ifAbsent: false,
      hops: 0,
    };
    const tag = operation === undefined ? undefined : node.operationOf(operation, put, isFirst ? 1 : undefined);
    const done = await this.ask<PutDone>((reply) => {
      const request = node.request(id, {
        via: write.isOfTable === true ? "dynamodb" : "http",
        timeoutMs: this.leftMs(),
      });
      const command = { kind: "put", ...put, operation: tag, changes: write.changes } as const;
      node.put(request, saver ? node.names.save(saver.caller, command, saver.readName, undefined) : command, reply);
    });
    return done.context;
  }

  /**
   * Stores several versions of a key as siblings, atomically: all of them or none. An undo restores a conflict's
   * versions in this way, and so does an import.
   */
  async writeSiblings(name: Name, argument: Siblings, call: SiblingsCall): Promise<void> {
    const { node, primitives } = this.#options;
    const via = call.isOfTable === true ? "dynamodb" : "http";
    const request = node.request(this.keyOf(name).id, { via, timeoutMs: this.leftMs() });
    const once = { id: primitives.hash64(Buffer.from(call.operation)), check: call.check ?? 0 };
    const ageMs = call.isRetry ? limits.operationMemoryMs : undefined;
    await this.ask((reply) =>
      node.functions.run(request, { function: WRITE_SIBLINGS, argument, name: once }, ageMs, reply),
    );
  }

  /**
   * Runs follow-up work after a write, such as updating the history of resolutions, which must not change the request's
   * outcome. The work gets a new timeout. If it fails with a `NodeFailure`, this logs the warning `lack`, which says
   * what is missing as a result, and returns undefined.
   */
  async afterwards<T>(lack: string, work: (keys: NodeKeys) => Promise<T>): Promise<T | undefined> {
    try {
      return await work(this.renewed());
    } catch (error) {
      if (!(error instanceof NodeFailure)) throw error;
      this.#options.log("warn", lack, { why: error.message });
      return undefined;
    }
  }

  /**
   * Turns a call of the node that takes a callback into a promise.
   * @throws NodeFailure if the call fails
   */
  ask<T>(question: (reply: Reply<T>) => void): Promise<T> {
    return asked(question);
  }
}
