/** Messages by which members take their snapshots at a common moment (node/backups/cuts.ts). */
import { readList, readOneOf, writeList, writeOneOf } from "./codec-parts.js";
import { reply, request } from "./descriptor.js";

export const cutSteps = ["prepare", "take", "end"] as const;

/** One step of a cut. Without a request id, `take` is a marker: what follows on its connection is from after the cut. */
export interface Cut {
  readonly kind: "cut";
  /** 48 random bits. */
  readonly cutId: number;
  readonly step: (typeof cutSteps)[number];
}

/** The step is done. The lists are empty except at the end. */
export interface CutReply {
  readonly kind: "cut-reply";
  /** The instances from which the member has received anything between `prepare` and its snapshot. */
  readonly heard: readonly number[];
  /** The members that it knew at its snapshot. */
  readonly members: readonly string[];
}

export const cutMessages = {
  cut: request<Cut>({
    number: 210,
    protocol: 3,
    size: "small",
    senders: ["member", "answering"],
    carries: "no-state",
    write(writer, message) {
      writer.u48(message.cutId);
      writeOneOf(writer, cutSteps, message.step);
    },
    read: (reader) => ({ kind: "cut", cutId: reader.u48(), step: readOneOf(reader, cutSteps) }),
  }),
  "cut-reply": reply<CutReply>({
    number: 211,
    protocol: 3,
    size: "list",
    check: ({ members }, valid) => valid.each(members, (name) => valid.member(name)),
    write(writer, message) {
      writeList(writer, message.heard, (instance) => writer.u48(instance));
      writeList(writer, message.members, (name) => writer.string(name));
    },
    read: (reader) => ({
      kind: "cut-reply",
      heard: readList(reader, () => reader.u48()),
      members: readList(reader, () => reader.string()),
    }),
  }),
};
