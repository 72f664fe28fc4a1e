/** Helpers for the tests of the typed client. */
import { onTestFinished } from "vitest";
import { withoutReadName } from "@kvorum/client/internal";
import { openFake, type FakeKvorum } from "@kvorum/client/testing";

export { rejection } from "../rejection.js";

/** A Kvorum in memory, which is closed after the test. */
export async function fake(): Promise<FakeKvorum> {
  const kv = await openFake();
  onTestFinished(() => kv.close());
  return kv;
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

/** A copy of a result, or of a list of them, that is equal for all reads of one version. */
export function unnamed(result: unknown): unknown {
  if (Array.isArray(result)) return result.map(unnamed);
  const { context } = (result ?? {}) as { context?: string };
  return context === undefined ? result : { ...(result as object), context: withoutReadName(context) };
}
