/** Writes the records of a run before it begins. */
import { setTimeout as pause } from "node:timers/promises";
import { KvorumError, ValidationError } from "@kvorum/client/internal";
import { ERROR_PAUSE_MS, type Target } from "./load.js";
import { recordKey, type ValueSource } from "./workloads.js";

const LOAD_ATTEMPTS = 10;

/**
 * Writes records 0 to `records` - 1. A write that fails is retried for some seconds; if it still fails, the promise is
 * rejected.
 */
export async function loadRecords(
  target: Target,
  records: number,
  values: ValueSource,
  concurrency: number,
  progress: (done: number) => void = () => {},
): Promise<void> {
  let next = 0;
  let done = 0;
  const writer = async (): Promise<void> => {
    while (next < records) {
      await writeRecord(target, recordKey(next++), values.next());
      progress(++done);
    }
  };
  await Promise.all(Array.from({ length: Math.min(concurrency, records) }, writer));
}

async function writeRecord(target: Target, key: string, value: Uint8Array): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await target.update(key, value);
      return;
    } catch (error) {
      const mayPass = error instanceof KvorumError && !(error instanceof ValidationError);
      if (!mayPass || attempt === LOAD_ATTEMPTS) throw error;
      await pause(ERROR_PAUSE_MS * 2 ** attempt);
    }
  }
}
