/** How the messages that a client sends or receives differ in release 0.6. */
import { clientConflictsFields, conflictFields, conflictPageFields } from "../client-messages.js";
import { readFailure, writeFailure } from "../failure-codec.js";
import { fields, list, optional, optionalFlag, string, u32, unsent } from "../fields.js";
import type { Message } from "../messages.js";
import { rangeMessages } from "../range-messages.js";
import { watchedFields } from "../watch-messages.js";
import { formOf, inProtocol, BASE_PROTOCOL, trailing, type Differences, type Forms } from "./codecs.js";
import { disguised, undisguised } from "./failure.js";
import { readPut, writePut } from "./put.js";

export const sortKey = optional(string);

/** The sort keys of the conflicts follow the whole page. */
const conflictPage = fields({
  ...conflictPageFields,
  conflicts: list(fields({ ...conflictFields, sort: unsent<string>() })),
});

export const formsOfClients = {
  put: { protocol: ({ document }) => (document === undefined ? BASE_PROTOCOL : 3), write: writePut, read: readPut },
  "put-done": { protocol: ({ after }) => (after === undefined ? BASE_PROTOCOL : 3) },
  failed: {
    write: (writer, { failure }) => writeFailure(writer, disguised(failure)),
    read: (reader) => ({ kind: "failed", failure: undisguised(readFailure(reader)) }),
  },
  pong: {
    protocol: ({ lastRead }) => (lastRead === undefined ? BASE_PROTOCOL : 4),
    ...formOf("pong", fields({ lastRead: trailing(optional(u32)) })),
  },
  "client-conflicts": {
    protocol: ({ deletes }) => (deletes === true ? 4 : BASE_PROTOCOL),
    ...formOf(
      "client-conflicts",
      fields({ ...clientConflictsFields, deletes: trailing({ ...optionalFlag, body: optionalFlag }) }),
    ),
  },
  "client-conflicts-listed": {
    write(writer, page) {
      conflictPage.write(writer, page);
      for (const { sort } of page.conflicts) sortKey.write(writer, sort);
    },
    read(reader) {
      const page = conflictPage.read(reader);
      const conflicts = page.conflicts.map((each) => Object.assign(each, { sort: sortKey.read(reader) }));
      return { kind: "client-conflicts-listed", ...page, conflicts };
    },
  },
  "client-watched": formOf("client-watched", fields(watchedFields)),
  "client-range": {
    write: (writer, range) => rangeMessages["client-range"].write(writer, { ...range, isCount: false }),
  },
  "client-find": {
    ...inProtocol(4),
    write: (writer, find) => rangeMessages["client-find"].write(writer, { ...find, isCount: false }),
  },
  "client-find-said": inProtocol(4),
  "send-again": inProtocol(5),
  "sending-again": inProtocol(5),
  status: inProtocol(6),
} satisfies Forms<Message>;

export const codecsOfClients: Differences<Message> = { forms: formsOfClients, ownKinds: new Map() };
