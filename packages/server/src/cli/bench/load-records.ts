/** Writes the records that a benchmark reads and updates, before its measurement begins. */
import { setTimeout as pause } from "node:timers/promises";
import { KvorumError, ValidationError } from "@kvorum/client/internal";
import { ERROR_PAUSE_MS, type Target } from "./load.js";
import { recordKey, type ValueSource } from "./workloads.js";

const LOAD_ATTEMPTS = 10;

/**
 * Fills the benchmark's bucket with records 0 to `records` - 1. After any error of the client but a `ValidationError`,
 * a write is retried, with pauses of about ten seconds in all. If a write fails in the end, the promise is rejected.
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
