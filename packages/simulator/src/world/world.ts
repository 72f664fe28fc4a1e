/**
 * A simulated cluster as clients, checkers and scenarios see it: virtual time, members that can be asked and hurt, and the content of their disks.
 * simulated-world.ts implements it; the members run the code that ships.
 */
import type {
  ClientPuts,
  ClientWatch,
  SubscriptionRequest,
  GetCommand,
  Image,
  KeyId,
  Message,
  Node,
  Primitives,
  PutCommand,
  Rng,
  Transact,
} from "@kvorum/core";
import type { Weather } from "./path.js";
import type { WorldShape } from "./shape.js";
import type { Slowness } from "./slowness.js";

/** The consistent buckets: of the clients that compete, and of those that retry late. */
export const REGISTERS = "registers";
export const TOTALS = "totals";
/** The available bucket of the clients that retry late. */
export const PATCHED = "patched";

/** `kill`: the process ends, and what it has written remains. `power`: of what was not flushed, only a random first part remains. */
export type CrashKind = "kill" | "power";

/** The events of a world, for aiming faults, for checkers and for the trace. `node` names a member unless it says otherwise. */
export type WorldEvent =
  /** The coordinator of a write has just sent its acknowledgement, to a client or to the member that had forwarded the request. */
  | {
      readonly kind: "acknowledged";
      readonly node: string;
      readonly to: string;
      readonly message: PutCommand;
      readonly needed: number;
      readonly received: number;
      /** The token of the answer's causal context. */
      readonly context: Uint8Array;
    }
  /** A client's request has reached a member. */
  | {
      readonly kind: "asked";
      readonly node: string;
      readonly client: string;
      readonly message: GetCommand | PutCommand;
    }
  /** A flush has begun, or has ended and made `batches` of them durable. */
  | { readonly kind: "flushing"; readonly node: string; readonly batches: number }
  | { readonly kind: "flushed"; readonly node: string; readonly batches: number }
  /** A replica has received a state from another member and begins to merge it. `among`: so many states came in the message. */
  | {
      readonly kind: "merging";
      readonly node: string;
      readonly from: string;
      readonly id: Uint8Array;
      readonly among: number;
    }
  /** A member has a new ring. */
  | { readonly kind: "ring"; readonly node: string; readonly version: string }
  /** A member that was asked to leave holds nothing any more. Its process ends now. */
  | { readonly kind: "departed"; readonly node: string }
  | { readonly kind: "up"; readonly node: string; readonly boot: number }
  | { readonly kind: "down"; readonly node: string; readonly how: string }
  /**
   * A node has reported that it cannot go on. The world acts as an operator would: it empties the disk if that was
   * damaged, an old copy, or the second that has joined under its name, and starts the node again unless it was leaving.
   */
  | { readonly kind: "fatal"; readonly node: string; readonly cause: string; readonly reason: string }
  /** An exception has left the node's code, which is always a bug. */
  | { readonly kind: "thrown"; readonly node: string; readonly error: string }
  | { readonly kind: "fault"; readonly fault: string; readonly node: string; readonly about: string }
  | {
      readonly kind: "log";
      readonly node: string;
      readonly level: string;
      readonly text: string;
      readonly about: Readonly<Record<string, unknown>>;
    };

export type WorldListener = (event: WorldEvent) => void;

export interface World {
  readonly shape: Pick<WorldShape, "streams" | "partitions" | "replicas">;
  readonly primitives: Primitives;
  readonly nowMs: number;
  /** A random stream that depends only on the seed and on `meaning`. */
  rng(meaning: string): Rng;
  /** Calls `run` after this many virtual milliseconds. The returned function cancels it. */
  after(delayMs: number, run: () => void): () => void;
  /** Lets virtual time pass. Must not be called from within an event. */
  run(forMs: number): void;
  /** Lets time pass until `condition` holds, checking it every `everyMs` (default 1). Returns false if it did not within `limitMs`. */
  until(condition: () => boolean, limitMs: number, everyMs?: number): boolean;

  /** All members that were ever started, alive or dead, in the order of their first start. */
  readonly names: readonly string[];
  /** The same without members that have left or were removed. */
  readonly standing: readonly string[];
  /** Whether its process runs (perhaps paused) and its node has completed its start. */
  isUp(name: string): boolean;
  /** Whether it is kept down until the others have made progress without it. */
  isAbsent(name: string): boolean;
  /** The running node; undefined while it is dead or starting. For reading only. */
  node(name: string): Node | undefined;
  keyOf(bucket: string, key: string): KeyId;
  /** The encoded record that is flushed on disk, whether the member is alive or dead; undefined if it is missing. */
  flushed(name: string, bucket: string, key: string): Uint8Array | undefined;
  /** The encoded record that a read of the disk would find now, flushed or not. */
  stored(name: string, bucket: string, key: string): Uint8Array | undefined;
  /** The same for all registers of a member, also those that record transactions. */
  registers(name: string): readonly { readonly key: KeyId; readonly bytes: Uint8Array }[];
  /** The same for the records whose ids match. */
  records(name: string, matches: (id: Uint8Array) => boolean): ReturnType<World["registers"]>;
  /** All records of a member, and its order. */
  withOrder(name: string): Image;

  /**
   * Sends a client's request to a member over a simulated connection. Calls `done` once: with the reply, or with undefined if the connection broke or
   * `timeoutMs` passed. Then the outcome is unknown.
   */
  request(
    client: string,
    node: string,
    message: GetCommand | PutCommand | ClientPuts | Transact | ClientWatch | SubscriptionRequest,
    timeoutMs: number,
    done: (reply: Message | undefined) => void,
  ): void;

  /** Starts a new member or a dead one. With an empty disk it joins the cluster, and repeats that until it is admitted. */
  start(name: string): void;
  /** A member has left or was removed: it is neither waited for nor started again. */
  depart(name: string): void;
  /** An operator asks `by` to let the member leave. It moves its data away and then ends by itself, unless the leave is cancelled in time. */
  leave(name: string, by: string, cancelAfterMs?: number): void;
  /** An operator asks `by` to remove the member, whether it is alive or not. It is removed at once. */
  remove(name: string, by: string): void;
  crash(name: string, how: CrashKind): void;
  /** Stops cleanly: requests in flight are completed, then the process ends. */
  stop(name: string): void;
  /** Pauses the process. Messages that reach it meanwhile wait. */
  pause(name: string, forMs: number): void;
  /** Makes a member's current process, its disk or its lines slow. The returned function ends that. */
  slow(name: string, slowness: Slowness): () => void;
  /** Empties the disk of a dead member. */
  wipe(name: string): void;
  /** Copies the folder of a member, dead or running; later, when it is dead, puts that copy back. Returns false if there is no copy. */
  takeCopy(name: string): void;
  putBack(name: string): boolean;
  /**
   * Cuts the network: what `from` sends does not reach `to`; with `both`, also not the other way round. Works for clients too. The returned function
   * heals it.
   */
  partition(from: readonly string[], to: readonly string[], direction: "one-way" | "both"): () => void;
  /** Holds back what `from` sends to `to`, for less time than any time-out. The returned function ends it. */
  clog(from: readonly string[], to: readonly string[]): () => void;
  /** Loses, duplicates, reorders or delays what `from` sends to `to`. The returned function ends it. */
  storm(from: readonly string[], to: readonly string[], weather: Partial<Weather>): () => void;
  /** Repairs all connections, clocks and disks, and resumes paused processes. Dead members stay dead. */
  healAll(): void;
  /** Makes a member's wall clock jump. Its monotonic clock does not. */
  skew(name: string, byMs: number): void;
  /** A member's wall clock is set to the true time, as a time service does it. */
  setRight(name: string): void;
  /** How far a member's wall clock is ahead of the true time. */
  clockErrorMs(name: string): number;
  /** Flips a bit of a stored record. Returns false if the member has no such record. */
  damage(name: string, bucket: string, key: string): boolean;
  /**
   * Flips a bit of a fact, such as the node's identity; `pick` (0 to 1) selects it. If the node then refuses its folder, its operator gives it an
   * empty one. Returns false if there is no fact.
   */
  damageFact(name: string, pick: number): boolean;
  /** Makes writes fail for lack of space, until called with false. */
  fillDisk(name: string, full: boolean): void;
  /** While its memory is full, a member stores no key of which it has no record. */
  fillMemory(name: string, full: boolean): void;
  /** Makes the next flush fail. */
  failFlush(name: string): void;
  /** Reads and flushes take this many times as long; 1 is normal. */
  slowDisk(name: string, factor: number): void;

  /** Calls the listener for every event. The returned function ends that. */
  on(listener: WorldListener): () => void;
  /** How often each kind of fault had an effect. */
  readonly faults: ReadonlyMap<string, number>;
  /** The largest sizes so far, in bytes: of a connection's queue, and of a frame. */
  readonly peaks: { readonly queueBytes: number; readonly frameBytes: number };
}
