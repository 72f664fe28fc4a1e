/**
 * Reports when this process has run out of file descriptors. That could otherwise go unnoticed: new connections are
 * dropped or left waiting without an error in this process, and the existing ones keep working.
 */
import { close, open } from "node:fs";
import { devNull } from "node:os";
import type { Faults } from "@kvorum/core";

const LOOK_MS = 2_000;
const EXHAUSTED: ReadonlySet<string | undefined> = new Set(["EMFILE", "ENFILE"]);
const EVENT =
  "no file descriptors left: new connections wait or are refused; raise the limit (ulimit -n), or close connections";

/**
 * Tries to open a file every two seconds, and reports a fault if the process has run out of file descriptors. The
 * returned function stops the checks.
 */
export function watchDescriptors(faults: Faults): () => void {
  let isExhausted = false;
  const timer = setInterval(() => {
    open(devNull, (error, descriptor) => {
      // Test for any falsy value: without an error, Node.js passes null, but some versions of Deno pass undefined.
      if (!error) close(descriptor);
      const wasExhausted = isExhausted;
      isExhausted = EXHAUSTED.has(error?.code);
      if (isExhausted && !wasExhausted) faults.report("request-failed", EVENT);
      if (isExhausted !== wasExhausted) faults.lasts("request-failed", isExhausted);
    });
  }, LOOK_MS);
  timer.unref();
  return () => clearInterval(timer);
}
