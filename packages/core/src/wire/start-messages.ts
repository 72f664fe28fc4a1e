/** Messages by which a member learns whether its data folder is an old copy (decision 25). */
import { declared, reply, request } from "./descriptor.js";
import { announcedBy, blob, fields, list, oneOf, u48, u64, uvarint, type ValueOf } from "./fields.js";

export const startAnswers = ["fine", "later", "unknown"] as const;
export type StartAnswer = (typeof startAnswers)[number];

/** One start of an instance: its number, and 48 random bits drawn at that start. */
const startMark = fields({ boot: uvarint, start: u48 });
export type StartMark = ValueOf<typeof startMark>;

export const tickMark = fields({
  boot: uvarint,
  tick: uvarint,
  /** Only a holder of the data folder's key can make or verify it. */
  signature: u64,
});
export type TickMark = ValueOf<typeof tickMark>;

/** How far the disk of an instance has come in the start with the number `boot`. */
export type Tick = Omit<TickMark, "signature">;

/** A member keeps the marks of so many starts of another. */
export const TICK_MARKS_MAX = 4;

/** What members tell each other in `Hello.marks` (decision 104). */
export const greetingMarks = fields({
  /**
   * In an answer, what speaks against the opener. `knows-copy`: it knows a start of another copy of the answering member's
   * folder. `second-process`: another process of its instance is connected.
   */
  finding: oneOf(["none", "knows-copy", "second-process"] as const),
  /** The signed marks of the last starts that the sender knows: in an answer the opener's, otherwise those of many members. */
  starts: list(blob),
  /** In an answer, the marks of the opener's ticks. */
  ticks: list(tickMark),
});
export type GreetingMarks = ValueOf<typeof greetingMarks>;

export const startMessages = declared({
  /**
   * Asks whether the member knows of a later start of this instance than `starts`, the last of which is the current one:
   * then the data folder is an old copy.
   */
  start: request({
    number: 76,
    size: "small",
    carries: "no-state",
    ...fields({ instance: u48, starts: list(startMark) }),
    check: ({ starts }, valid) => valid.count(starts.length, "startsMax"),
  }),
  "start-said": reply({
    number: 77,
    size: "small",
    ...fields({
      answer: oneOf(startAnswers),
      /** The marks that the asking instance has sent to this member. */
      ticks: announcedBy(5, list(tickMark)),
    }),
    protocol: ({ ticks }) => (ticks === undefined ? 2 : 5),
  }),
  /** Asks the member to store a mark of the sender. The response is `fine` if it has. */
  tick: request({ number: 247, protocol: 5, size: "small", carries: "no-state", ...fields({ mark: tickMark }) }),
});

export type AskStart = ValueOf<typeof startMessages.start>;
export type StartSaid = ValueOf<(typeof startMessages)["start-said"]>;
