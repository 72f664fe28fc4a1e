/**
 * What one client last saw of its documents, so that an update need not read first (decision 84). The owner checks such a value,
 * so these rules only choose when it is worth a try.
 */
import { sharedLimits } from "@kvorum/core/client";
import type { ReadResult } from "../read-result.js";
import { Recent } from "../transports/recent.js";

interface Seen {
  /** Undefined unless the document had one version. */
  readonly read: ReadResult | undefined;
  readonly context: string;
  /** How many reads must still find it unchanged. */
  doubts: number;
  seenAtMs: number;
  readonly weight: number;
}

/** After another writer was noticed. Updates of a shared document should read, and take their turns. */
const DOUBTS = 3;
/**
 * Only the member that wrote a version knows whether it has taken an update from it. If that is silent, the update is merged with what
 * others have written past it, where one that reads first would have seen that. They need longer than this to pass it over.
 */
const HEARD_MS = 500;
/** A tombstone stays for longer by default. So such a merge does not bring back a document of which no trace is left. */
const AGE_MS_MAX = 20_000;
/** About what an entry takes beside its state. */
const ENTRY_BYTES = 640;
/** A larger document would push out many, and a round trip is the least of its cost. */
const STATE_BYTES_MAX = 64 * 1024;

export class LastSeen {
  /** By the key's name. */
  readonly #seen = new Recent<Seen>(sharedLimits.clientLastSeenBytes);
  /** By a member's instance, when it last answered a write. */
  readonly #heardAtMs = new Map<number, number>();

  /** The document's state, if it is likely to be current, and the member that wrote it is likely to answer. */
  guess(name: string): ReadResult | undefined {
    const seen = this.#seen.get(name);
    const nowMs = performance.now();
    const version = seen?.doubts === 0 && nowMs - seen.seenAtMs < AGE_MS_MAX ? seen.read?.versions[0] : undefined;
    if (version === undefined || (version.expiresAtMs ?? Infinity) <= Date.now()) return undefined;
    const heardAtMs = this.#heardAtMs.get(version.dot.actor.instance) ?? -Infinity;
    return nowMs - heardAtMs < HEARD_MS ? seen?.read : undefined;
  }

  found(name: string, read: ReadResult): void {
    const seen = this.#seen.get(name);
    if (seen?.context !== read.contextText) return this.#set(name, read, seen === undefined ? 0 : DOUBTS);
    seen.doubts = Math.max(0, seen.doubts - 1);
    seen.seenAtMs = performance.now();
    this.#seen.set(name, seen, seen.weight);
  }

  wrote(name: string, after: ReadResult): void {
    const [version, other] = after.versions;
    if (version !== undefined && other === undefined)
      this.#heardAtMs.set(version.dot.actor.instance, performance.now());
    this.#set(name, after, this.#seen.get(name)?.doubts ?? 0);
  }

  /** An update from it has failed. */
  doubt(name: string): void {
    const seen = this.#seen.get(name);
    if (seen !== undefined) seen.doubts = DOUBTS;
  }

  forget(name: string): void {
    this.#seen.delete(name);
  }

  #set(name: string, read: ReadResult, doubts: number): void {
    const { contextText: context, body } = read;
    const isKept = body.length <= STATE_BYTES_MAX && read.versions.length === 1 && read.deletes.length === 0;
    const weight = ENTRY_BYTES + (isKept ? 256 * Math.ceil(body.length / 256) : 0);
    // An entry is weighed only when it is new.
    if (weight > (this.#seen.getYoung(name)?.weight ?? Infinity)) this.#seen.delete(name);
    const kept = isKept ? read.lastingCopy() : undefined;
    this.#seen.set(name, { read: kept, context, doubts, seenAtMs: performance.now(), weight }, weight);
  }
}
