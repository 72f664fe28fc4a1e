/** Messages by which a member learns whether its data folder is an old copy (decision 25). */
import type { Reader, Writer } from "../base/bytes.js";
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

/** How far the disk of an instance has come in the start with the number `boot`. */
export interface Tick {
  readonly boot: number;
  readonly tick: number;
}

export interface TickMark extends Tick {
  /** Only a holder of the data folder's key can make or verify it. */
  readonly signature: bigint;
}

/** A member keeps the marks of so many starts of another. */
export const TICK_MARKS_MAX = 4;

/** Asks the member to store a mark of the sender. The response is `fine` if it has. */
export interface TellTick {
  readonly kind: "tick";
  readonly mark: TickMark;
}

export interface StartSaid {
  readonly kind: "start-said";
  readonly answer: StartAnswer;
  /** The marks that the asking instance has sent to this member. */
  readonly ticks?: readonly TickMark[];
}

function writeTickMark(writer: Writer, { boot, tick, signature }: TickMark): void {
  writer.uvarint(boot);
  writer.uvarint(tick);
  writer.u64(signature);
}

function readTickMark(reader: Reader): TickMark {
  return { boot: reader.uvarint(), tick: reader.uvarint(), signature: reader.u64() };
}

export function writeTickMarks(writer: Writer, marks: readonly TickMark[]): void {
  writeList(writer, marks, (mark) => writeTickMark(writer, mark));
}

export function readTickMarks(reader: Reader): TickMark[] {
  return readList(reader, () => readTickMark(reader));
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
    protocol: ({ ticks }) => (ticks === undefined ? 2 : 5),
    size: "small",
    write(writer, message) {
      writeOneOf(writer, startAnswers, message.answer);
      if (message.ticks !== undefined) writeTickMarks(writer, message.ticks);
    },
    read: (reader, protocol) => ({
      kind: "start-said",
      answer: readOneOf(reader, startAnswers),
      ...(protocol > 4 && { ticks: readTickMarks(reader) }),
    }),
  }),
  tick: request<TellTick>({
    number: 247,
    protocol: 5,
    size: "small",
    carries: "no-state",
    write: (writer, { mark }) => writeTickMark(writer, mark),
    read: (reader) => ({ kind: "tick", mark: readTickMark(reader) }),
  }),
};
