/** The limits of the HTTP server: the fixed ones, and those that follow from its share of memory. */
import { ampleMemory, limits, type MemoryLimits } from "@kvorum/core";

export type HttpLimits = MemoryLimits & { readonly [Name in keyof typeof limits]: number } & {
  /**
   * The share of memory, in bytes, for the HTTP connections from one IP address together. They can exceed it, but may
   * then be closed if connections from other addresses need the memory.
   */
  readonly httpShareBytesMax: number;
  /**
   * With a small memory budget, a large request might never fit into `httpBytesMax`, the limit for all HTTP connections
   * together. So one large connection at a time is exempt from that limit, as long as all connections, including that
   * one, hold at most this many bytes. It is 0 if `httpBytesMax` has its full size, and no exemption is needed.
   */
  readonly httpOverdraftBytesMax: number;
};

export function httpLimits(memory = ampleMemory): HttpLimits {
  const part = memory.httpBytesMax / ampleMemory.httpBytesMax;
  return {
    ...limits,
    ...memory,
    httpShareBytesMax: memory.httpBytesMax / 2,
    httpOverdraftBytesMax: part < 1 ? ampleMemory.httpBytesMax : 0,
    // The connections of watchers and event streams never count as idle, and so are not normally closed to make room
    // for others. Their limits therefore shrink with the memory, to leave some for ordinary requests.
    httpWatchersMax: Math.ceil(limits.httpWatchersMax * part),
    httpEventStreamsMax: Math.ceil(limits.httpEventStreamsMax * part),
  };
}
