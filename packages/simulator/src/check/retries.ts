/** An acknowledged write that is sent again with its idempotency key is the same write and keeps its dot. */
import { formatDot, type PutCommand } from "@kvorum/core";
import { coversWhatItFound } from "../history.js";
import { newDots } from "../lens.js";
import { describe, isMadeBy, majorityOf, overlap, type Bench, type Checker } from "./checker.js";

export function retries(bench: Bench): Checker {
  return {
    attempt: ({ operation, reply, command, number }) => {
      const { bucket, key, version } = operation;
      // A write that needed several attempts may have a version from each coordinator, so its dot is not certain.
      const isRepeat = operation.outcome === "done" && number === 2;
      if (!isRepeat || reply?.kind !== "put-done" || version === undefined) return;
      if (version.dot === "" || operation.lww || coversWhatItFound(operation)) return bench.skip("dot-unknown");
      const asked = bench.lens.context(bucket, key, (command as PutCommand).context);
      const answered = bench.lens.context(bucket, key, reply.context);
      if (asked === undefined || answered === undefined) return;
      const mayMissFirst =
        operation.sloppy ||
        !overlap(bench, operation, operation.needed, majorityOf(bench, operation)) ||
        // A forwarded request may have been forwarded twice, and the answer may then name either dot.
        !isMadeBy(bench, operation.node, version.dot);
      const names = newDots(asked.vector, answered.vector).map(formatDot);
      if (!mayMissFirst) bench.mark("a repeat found its first attempt");
      if (names.length === 1 && names[0] === version.dot) return;
      const what = `${describe(operation)} was ${version.dot}; sent again it was answered as ${names.join(", ")}`;
      bench.report("a-retry-is-the-same-write", what, mayMissFirst && "retry-ran-again");
    },
  };
}
