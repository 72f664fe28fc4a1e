/**
 * Lists the *computations* that a worker process can run: pure functions, such as a merge or a patch, which would block
 * the node's event loop if their input is large.
 */
import {
  CHANGE_DOCUMENT,
  CHANGE_VALUE,
  EXAMINE,
  MERGED_VALUE,
  PARTIES,
  patchComputations,
  WAITING_SINCE,
  WRITE_SIBLINGS,
  type Computation,
} from "@kvorum/core";
import { MERGE_READ } from "../../api/rest/keys/merge-document.js";
import { SHOW_ITEM } from "../../dynamodb/model/items/computations.js";
import { MERGE_ITEM, STORE_MERGE } from "../../dynamodb/model/items/merge-function.js";
import { APPLY_WRITE } from "../../dynamodb/model/items/write-function.js";
import { inboxComputations, QUESTIONS, RACED_EDITS, READING, VIEW } from "../../conflicts/computations.js";
import { rememberingRepeats } from "./repeats.js";

/**
 * The computations that are part of a write, such as a patch. Other writes of the same key usually wait while one runs.
 * So they get a worker process of their own if there is memory for two, and then do not queue behind other work.
 */
export const writeComputations: readonly Computation<unknown, unknown>[] = [
  ...patchComputations,
  MERGE_ITEM,
  STORE_MERGE,
  APPLY_WRITE,
  WRITE_SIBLINGS,
  CHANGE_DOCUMENT,
  CHANGE_VALUE,
];

/**
 * The computations that only read a key's state. If the state has siblings that are costly to merge, the node caches
 * their results for the next reader of the same state, as far as that cache has room (decision 117).
 */
export const readComputations: readonly Computation<never, unknown>[] = [
  MERGE_READ,
  SHOW_ITEM,
  MERGED_VALUE,
  VIEW,
  QUESTIONS,
  RACED_EDITS,
  READING,
  WAITING_SINCE,
  PARTIES,
];

export const computations: readonly Computation<unknown, unknown>[] = [
  ...patchComputations,
  rememberingRepeats(APPLY_WRITE),
  WRITE_SIBLINGS,
  CHANGE_DOCUMENT,
  CHANGE_VALUE,
  EXAMINE,
  ...inboxComputations,
  MERGE_READ,
  SHOW_ITEM,
  MERGE_ITEM,
  STORE_MERGE,
];
