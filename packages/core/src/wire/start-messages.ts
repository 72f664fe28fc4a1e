/**
 * Messages by which a member learns whether its data directory is an old copy, such as a restored snapshot (decision
 * 25).
 */
import { declared, reply, request } from "./descriptor.js";
import { blob, fields, list, oneOf, optional, u48, u64, uvarint, type ValueOf } from "./fields.js";

export const startAnswers = ["fine", "later", "unknown"] as const;
export type StartAnswer = (typeof startAnswers)[number];

/**
 * Identifies one start of a node. `boot` counts the node's starts, and `start` is 48 random bits drawn at that start.
 */
const startMark = fields({ boot: uvarint, start: u48 });
export type StartMark = ValueOf<typeof startMark>;

export const tickMark = fields({
  boot: uvarint,
  tick: uvarint,
  /**
   * Signs `boot` and `tick`. Only a process that has the secret key in the node's data directory can create or verify
   * it.
   */
  signature: u64,
});
export type TickMark = ValueOf<typeof tickMark>;

/**
 * How far a node's disk has progressed. `boot` counts the node's starts, and `tick` is a counter that rises within that
 * start as its data changes. An old copy of the data directory has a lower tick than other members remember.
 */
export type Tick = Omit<TickMark, "signature">;

/**
 * A member stores one signed tick (progress counter) for each of another member's most recent starts: the latest tick
 * of that start. This is the most starts for which it keeps one.
 */
export const TICK_MARKS_MAX = 4;

/**
 * The contents of `Hello.marks`: what members tell each other in their greetings to detect a node that runs on a copy
 * of a data directory (decision 104).
 */
export const greetingMarks = fields({
  /**
   * Set by the member that accepted the connection, if the greeting of the member that opened it shows that a data
   * directory was copied.
   * - `knows-copy`: the opener knows of a start of the accepting member, which the accepting member itself does not
   *   remember. So that start was made from another copy of the accepting member's data directory.
   * - `second-process`: another process with the opener's instance id is already connected.
   */
  finding: oneOf(["none", "knows-copy", "second-process"] as const),
  /**
   * Signed records of the latest node starts that the sender knows of. The side that opens the connection sends those
   * of many members. The accepting side sends only the opener's.
   */
  starts: list(blob),
  /**
   * Sent by the accepting side: the signed ticks (progress counters) that it has stored for the member that opened the
   * connection.
   */
  ticks: list(tickMark),
});
export type GreetingMarks = ValueOf<typeof greetingMarks>;

export const startSaidFields = {
  answer: oneOf(startAnswers),
  /**
   * The signed ticks (progress counters) that the requesting node has earlier sent to this member. If one is ahead
   * of the requester's disk, its data directory is an old copy.
   */
  ticks: optional(list(tickMark)),
};

export const startMessages = declared({
  /**
   * A starting node asks whether the receiver knows of a later start of this instance than those in `starts`, the last
   * of which is the current one. If the receiver does, the sender's data directory is an old copy.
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
    ...fields(startSaidFields),
  }),
  /**
   * Asks the receiver to store the sender's latest signed *tick*, a counter that rises as the sender writes to its
   * disk. If the sender later starts with a lower tick than this, its data directory is an old copy. The response is
   * `start-said`, with the verdict `fine` once the tick is stored. A tick without a request ID gets no response.
   */
  tick: request({ number: 247, size: "small", carries: "no-state", ...fields({ mark: tickMark }) }),
});

export type AskStart = ValueOf<typeof startMessages.start>;
export type StartSaid = ValueOf<(typeof startMessages)["start-said"]>;
