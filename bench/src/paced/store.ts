/** A store under a paced load: its servers on this machine, and its callers. */
import type { Load, Sample } from "./load.js";
import type { Kind } from "./requests.js";

/** The frames that all nodes have sent so far, to each other and to clients. */
export interface Frames {
  readonly own: number;
  readonly background: number;
}

export interface Caller {
  /** The title of its lines in a table. */
  readonly title: string;
  /** Undefined if the store has no such request. */
  senderOf(kind: Kind): ((load: Load) => Promise<Sample[]>) | undefined;
}

export interface Store {
  readonly title: string;
  /** What the store is; printed below the table. */
  readonly about: string;
  /** Whether its servers are native code, which needs no warm-up. */
  readonly isCompiled?: boolean;
  readonly pids: readonly number[];
  readonly callers: readonly Caller[];
  /** Writes the documents that requests of this kind need, and starts their worker. Gives the function that stops it. */
  prepare(kind: Kind): Promise<(() => Promise<void>) | undefined>;
  readonly frames?: (() => Promise<Frames>) | undefined;
  close(): Promise<void>;
}
