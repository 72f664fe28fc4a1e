/** Messages by which a starting member learns whether its data folder is an old copy (decision 25). */
import { readList, readOneOf, writeList, writeOneOf } from "./codec-parts.js";
import { reply, request } from "./descriptor.js";

export const startAnswers = ["fine", "later", "unknown"] as const;
export type StartAnswer = (typeof startAnswers)[number];

/** One start of an instance: its number, and 48 random bits drawn at that start. */
export interface StartMark {
  readonly boot: number;
  readonly start: number;
}

/**
 * Asks whether the member knows of a later start of this instance than `starts`, the last of which is the current one:
 * then the data folder is an old copy.
 */
export interface AskStart {
  readonly kind: "start";
  readonly instance: number;
  readonly starts: readonly StartMark[];
}

export interface StartSaid {
  readonly kind: "start-said";
  readonly answer: StartAnswer;
}

export const startMessages = {
  start: request<AskStart>({
    number: 76,
    size: "small",
    carries: "no-state",
    check: ({ starts }, valid) => valid.count(starts.length, "startsMax"),
    write(writer, message) {
      writer.u48(message.instance);
      writeList(writer, message.starts, ({ boot, start }) => {
        writer.uvarint(boot);
        writer.u48(start);
      });
    },
    read: (reader) => ({
      kind: "start",
      instance: reader.u48(),
      starts: readList(reader, () => ({ boot: reader.uvarint(), start: reader.u48() })),
    }),
  }),
  "start-said": reply<StartSaid>({
    number: 77,
    size: "small",
    write(writer, message) {
      writeOneOf(writer, startAnswers, message.answer);
    },
    read: (reader) => ({ kind: "start-said", answer: readOneOf(reader, startAnswers) }),
  }),
};
