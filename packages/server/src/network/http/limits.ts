/** The limits of the HTTP server: the fixed ones, and those that follow from its share of memory. */
import { ampleMemory, limits, type MemoryLimits } from "@kvorum/core";

export type HttpLimits = MemoryLimits & { readonly [Name in keyof typeof limits]: number } & {
  /** What one address may hold while others need room. */
  readonly httpShareBytesMax: number;
  /** What all connections may hold while one large request exceeds `httpBytesMax`; 0 if none needs to. */
  readonly httpOverdraftBytesMax: number;
};

export function httpLimits(memory = ampleMemory): HttpLimits {
  const part = memory.httpBytesMax / ampleMemory.httpBytesMax;
  return {
    ...limits,
    ...memory,
    httpShareBytesMax: memory.httpBytesMax / 2,
    httpOverdraftBytesMax: part < 1 ? ampleMemory.httpBytesMax : 0,
    // These connections are never closed for room, so they must leave some.
    httpWatchersMax: Math.ceil(limits.httpWatchersMax * part),
    httpEventStreamsMax: Math.ceil(limits.httpEventStreamsMax * part),
  };
}
