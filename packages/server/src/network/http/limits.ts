/** The limits of the HTTP server: the fixed ones, and those that follow from its share of memory. */
import { ampleMemory, limits, type MemoryLimits } from "@kvorum/core";

export type HttpLimits = MemoryLimits & { readonly [Name in keyof typeof limits]: number } & {
  /** How much of the connections' memory one client address may hold while other addresses need some. */
  readonly httpShareBytesMax: number;
  /**
   * The hard limit for all connections together, while one of them exceeds `httpBytesMax` for a request that would
   * otherwise never fit. 0 if `httpBytesMax` is large enough for every request.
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
    // The connections of watchers and event streams are not closed to make room for others. So their limits shrink with
    // the memory, to leave some for ordinary requests.
    httpWatchersMax: Math.ceil(limits.httpWatchersMax * part),
    httpEventStreamsMax: Math.ceil(limits.httpEventStreamsMax * part),
  };
}
