/** The limits of the HTTP server: the fixed ones, and those that follow from its share of memory. */
import { ampleMemory, limits, type MemoryLimits } from "@kvorum/core";

export type HttpLimits = MemoryLimits & { readonly [Name in keyof typeof limits]: number } & {
  /**
   * How many bytes of the memory for HTTP connections those from one IP address may hold, while other addresses need
   * some.
   */
  readonly httpShareBytesMax: number;
  /**
   * With a small memory budget, a large request might never fit into `httpBytesMax`, the limit for all HTTP connections
   * together. So one connection at a time may exceed that limit, until all together hold this many bytes. It is 0 if
   * `httpBytesMax` is large enough for every request.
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
