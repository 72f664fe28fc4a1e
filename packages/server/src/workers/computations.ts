/** All that a worker process can compute. */
import { patchComputations, type Computation } from "@kvorum/core";
import { MERGE_READ } from "../doors/rest/keys/merge-document.js";
import { inboxComputations } from "../inbox/computations.js";

export const computations: readonly Computation<unknown, unknown>[] = [
  ...patchComputations,
  ...inboxComputations,
  MERGE_READ,
];
