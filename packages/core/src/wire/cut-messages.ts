/**
 * Messages by which all members take their backup snapshots at a consistent point, called a *cut*
 * (node/backups/cuts.ts).
 */
import { declared, reply, request } from "./descriptor.js";
import { fields, list, oneOf, string, u48, type ValueOf } from "./fields.js";

export const cutSteps = ["prepare", "take", "end"] as const;

export const cutMessages = declared({
  /**
   * Asks a member to perform one step of a *cut*, a consistent snapshot of the whole cluster. A `take` without a
   * request id is a Chandy-Lamport marker: it says that everything after it on this connection was sent after the
   * sender took its snapshot.
   */
  cut: request({
    number: 210,
    size: "small",
    senders: ["member", "answering"],
    carries: "no-state",
    ...fields({
      /** Identifies the cluster-wide snapshot (the *cut*) that this message is about. It is 48 random bits. */
      cutId: u48,
      step: oneOf(cutSteps),
    }),
  }),
  /**
   * Confirms that the member has performed a step of a cluster-wide snapshot. The response to the last step, `end`,
   * also says which nodes the member heard from just before it took its snapshot (`heard`), and which members it knew
   * then (`members`). For the other steps, these two lists are empty.
   */
  "cut-reply": reply({
    number: 211,
    size: "list",
    ...fields({
      /**
       * In a cluster-wide snapshot, each member is first told to `prepare`, and later takes its own snapshot. These are
       * the instance ids of the nodes from which the responding member received any message between those two moments.
       */
      heard: list(u48),
      /** The names of the members that the responding member knew when it took its snapshot. */
      members: list(string),
    }),
    check: ({ members }, valid) => valid.each(members, (name) => valid.member(name)),
  }),
});

export type Cut = ValueOf<typeof cutMessages.cut>;
export type CutReply = ValueOf<(typeof cutMessages)["cut-reply"]>;
