/** Messages by which members take their snapshots at a common moment (node/backups/cuts.ts). */
import { declared, reply, request } from "./descriptor.js";
import { fields, list, oneOf, string, u48, type ValueOf } from "./fields.js";

export const cutSteps = ["prepare", "take", "end"] as const;

export const cutMessages = declared({
  /** One step of a cut. Without a request id, `take` is a marker: what follows on its connection is from after the cut. */
  cut: request({
    number: 210,
    protocol: 3,
    size: "small",
    senders: ["member", "answering"],
    carries: "no-state",
    ...fields({
      /** 48 random bits. */
      cutId: u48,
      step: oneOf(cutSteps),
    }),
  }),
  /** The step is done. The lists are empty except at the end. */
  "cut-reply": reply({
    number: 211,
    protocol: 3,
    size: "list",
    ...fields({
      /** The instances from which the member has received anything between `prepare` and its snapshot. */
      heard: list(u48),
      /** The members that it knew at its snapshot. */
      members: list(string),
    }),
    check: ({ members }, valid) => valid.each(members, (name) => valid.member(name)),
  }),
});

export type Cut = ValueOf<typeof cutMessages.cut>;
export type CutReply = ValueOf<(typeof cutMessages)["cut-reply"]>;
