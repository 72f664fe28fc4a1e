/** The interface over which `RawClient` exchanges the messages of the peer protocol with a node. */
import type { Primitives } from "@kvorum/core/client";
import type { HedgeOptions } from "../port/request-options.js";
import type { CallRequest } from "./call-request.js";
import type { RingCache } from "./ring-cache.js";
import type { Tokens } from "./tokens.js";

/**
 * Carries a client's requests to a node, and its responses back. `ClientSession` sends them in frames to the members of
 * a cluster. `NodeChannel` hands them to a node in the same process.
 */
export interface Channel {
  readonly primitives: Primitives;
  /** The ID of the cluster, as in `GET /v1/cluster`. */
  readonly cluster: string;
  /** The name that is stored with the client's writes, if it has one. */
  readonly writer: string | undefined;
  readonly tokens: Pick<Tokens, "isProven" | "isRenewable" | "lastUser">;
  /** Undefined until a member has sent its ring. */
  readonly ring: Pick<RingCache, "partitions" | "valueBytesMax"> | undefined;
  readonly defaultTimeoutMs: number;
  /** Aborted when the channel is closed. */
  readonly end: AbortSignal;
  /**
   * Sends a request, and resolves with its result. Rejects if the call fails.
   * @throws ValidationError for an invalid timeout.
   */
  ask<T>(question: CallRequest<T>, options: HedgeOptions): Promise<T>;
  /** Reports that `ring` may be outdated. */
  doubtRing(): void;
  /** Calls that are still waiting for a response reject with a `ClosedError`. */
  close(): Promise<void>;
}
