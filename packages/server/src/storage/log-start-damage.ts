/**
 * Tells the operator what the log engine found damaged while it opened. Even damage that is repaired is worth a
 * warning, because a disk that has lost data is likely to do so again (I947).
 */
import type { Log } from "@kvorum/core";
import type { LogStorage } from "@kvorum/store";

const ADVICE = "unless files were deleted by hand, check the disk";

const orderLosses = {
  damaged: "a file of the sorted index is missing or damaged",
  "behind-log": "the sorted index does not match the log",
} as const;

/**
 * Logs a warning for each kind of damage that the log engine found while it opened. An incomplete write at the end of
 * its files is not reported: any crash may leave one, and it was never acknowledged.
 */
export function logStartDamage({ report, orderLossAtStart }: LogStorage, log: Log): void {
  const warn = (event: string, about = {}): void => log("warn", `${event}; ${ADVICE}`, about);
  const { isAdopted, damagedIndexes, damagedRecords, gaps, missingSegments } = report;
  if (isAdopted) warn("the log's manifest is missing or damaged");
  if (missingSegments > 0) warn("segments of the log are missing", { count: missingSegments });
  if (damagedIndexes > 0) warn("index files of the log are damaged, and are written again", { count: damagedIndexes });
  if (damagedRecords + gaps > 0) warn("records of the log are damaged", { records: damagedRecords, gaps });
  if (orderLossAtStart !== undefined) warn(`${orderLosses[orderLossAtStart]}, so the index is built again`);
}
