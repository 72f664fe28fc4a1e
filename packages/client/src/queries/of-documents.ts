/** How lists and queries read documents. */
import type { UpdateLines } from "../calls/updating/update-line.js";
import type { ValueSource } from "../calls/value-lists.js";
import type { DocumentSteps } from "../kinds/documents/steps.js";
import { DocumentRequests } from "../kinds/documents/update-requests.js";
import { writeBackLater } from "../kinds/documents/write-backs.js";
import type { CallOptions } from "../options/buckets.js";
import type { Document } from "../options/documents.js";
import { copyOfOptions, taken } from "../options/known-options.js";
import { checkOptions } from "../options/option-check.js";
import type { QuerySource, Scoping } from "./source.js";

/** `isOfEvents`: every watcher gets the same versions, so they leave the write-back to the writer and to readers. */
export function valuesOf<T>(
  steps: DocumentSteps<T>,
  options: CallOptions,
  isOfEvents = false,
): ValueSource<Document<T>> {
  const { name: bucket, transport } = steps;
  return {
    bucket,
    transport,
    consistent: false,
    foundOf(key, read) {
      if (!isOfEvents) writeBackLater(steps, key, read);
      return steps.foundOf(read, steps.deadline(options));
    },
  };
}

export function querySourceOf(steps: DocumentSteps<unknown>, lines: UpdateLines): QuerySource {
  return {
    place: steps,
    lines,
    begin(call, given) {
      const options = copyOfOptions(`documents.${call}`, given);
      checkOptions(taken(`documents.${call}`, options));
      const { timeout = steps.options.timeout, r = steps.options.r } = options as Scoping;
      return { ...options, timeout, r };
    },
    valuesFor: (options) => valuesOf(steps, options),
    heldIn: (read, deadline) => steps.viewOf(read, deadline),
    requests: () => new DocumentRequests(steps, { ifExists: true }),
  };
}
