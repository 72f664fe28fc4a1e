/** How the messages that a node sends or receives differ in release 0.6. */
import type { Reader } from "../../base/bytes.js";
import type { Failure } from "../../base/failure.js";
import { OPERATION_ID_BYTES } from "../codec-parts.js";
import { blob, fields, joined, list, mapped, optional, u64, unsent } from "../fields.js";
import { hintMessages } from "../hint-messages.js";
import { conflictsFields, conflictsListedFields } from "../list-messages.js";
import { welcomeFields } from "../membership-messages.js";
import type { Message, MessageOf, PutCommand } from "../messages.js";
import { putMessages } from "../put-messages.js";
import { reapFields } from "../reap-messages.js";
import { registerMessages } from "../register-messages.js";
import { riskFields, riskProgress, tombstoneFields } from "../report-messages.js";
import { startSaidFields } from "../start-messages.js";
import { indexedFields } from "../transfer-messages.js";
import { formsOfClients, sortKey } from "./clients.js";
import { formOf, inProtocol, BASE_PROTOCOL, trailing, type Differences, type Forms } from "./codecs.js";
import { disguised, undisguised } from "./failure.js";
import { readPeek, writeHistory } from "./history.js";
import { readPut, writePut } from "./put.js";

/** A forwarded put, after its `resultBytesMax`. */
const LIMITED_PUT = 116;
/** A forwarded put, after a second operation id and check, which only release 0.2 needed. */
const ALIASED_PUT = 229;
const ALIAS_BYTES = OPERATION_ID_BYTES + 8;

/** The kinds that have the same bytes as in protocol 7, by the protocol version in their frames. */
const UNCHANGED: readonly (readonly [number, readonly Message["kind"][]])[] = [
  [3, ["join", "names", "candidates", "candidates-said", "cut", "cut-reply", "run-function", "function-reply"]],
  [3, ["find-receipts", "receipts-reply", "pull-excerpt", "excerpt-reply", "store-excerpt"]],
  [3, ["link-feed", "link-feed-said", "link-copies", "link-copies-said", "link-store", "link-stored"]],
  [4, ["ask-permit", "permit"]],
  [5, ["items", "tick", "subscribe", "subscribed", "unsubscribed", "changes-due"]],
  [6, ["seems-slow"]],
];

/** The sort key of the oldest tombstone follows the lists. */
const risks = fields({
  ...riskFields,
  oldestTombstone: optional(fields({ ...tombstoneFields, sort: unsent<string>() })),
});

/** A page of a partition's index ends with a list that is always empty. */
const emptyList = mapped(
  list(fields({ hash: u64, past: blob })),
  () => [],
  () => ({}),
);

const forms: Forms<Message> = {
  ...Object.fromEntries(UNCHANGED.flatMap(([version, kinds]) => kinds.map((kind) => [kind, inProtocol(version)]))),
  ...formsOfClients,
  put: {
    protocol: (put) => (put.resultBytesMax === undefined ? formsOfClients.put.protocol(put) : 5),
    number: ({ resultBytesMax }) => (resultBytesMax === undefined ? putMessages.put.number : LIMITED_PUT),
    write(writer, put) {
      if (put.resultBytesMax !== undefined) writer.uvarint(put.resultBytesMax);
      writePut(writer, put);
    },
    read: readPut,
  },
  history: { number: () => hintMessages.peek.number, write: writeHistory },
  peek: { read: readPeek },
  proposed: {
    write: (writer, message) => registerMessages.proposed.write(writer, withFailure(message, disguised)),
    read: (reader) => withFailure(registerMessages.proposed.read(reader), undisguised),
  },
  conflicts: {
    protocol: ({ merges }) => (merges === undefined ? BASE_PROTOCOL : 3),
    ...formOf("conflicts", fields({ ...conflictsFields, merges: trailing(optional(conflictsFields.merges)) })),
  },
  "conflicts-listed": {
    protocol: ({ leftOut }) => (leftOut === undefined ? BASE_PROTOCOL : 3),
    ...formOf(
      "conflicts-listed",
      fields({ ...conflictsListedFields, leftOut: trailing(optional(conflictsListedFields.leftOut)) }),
    ),
  },
  reap: {
    protocol: ({ expiredByMs }) => (expiredByMs === undefined ? BASE_PROTOCOL : 5),
    ...formOf("reap", fields({ ...reapFields, expiredByMs: trailing(reapFields.expiredByMs) })),
  },
  "start-said": {
    protocol: ({ ticks }) => (ticks === undefined ? BASE_PROTOCOL : 5),
    ...formOf("start-said", fields({ ...startSaidFields, ticks: trailing(startSaidFields.ticks) })),
  },
  welcome: formOf(
    "welcome",
    fields({
      ...welcomeFields,
      memberKey: trailing({ ...welcomeFields.memberKey, isSet: (key) => Boolean(key?.length) }),
    }),
  ),
  indexed: formOf("indexed", joined(fields(indexedFields), emptyList)),
  "risk-said": {
    write(writer, said) {
      // That release would reject the whole message for a kind of fault that it does not know.
      risks.write(writer, { ...said, faults: said.faults.filter(({ kind }) => kind !== "memory-full") });
      if (said.oldestTombstone !== undefined) sortKey.write(writer, said.oldestTombstone.sort);
      riskProgress.write(writer, said);
    },
    read(reader) {
      const said = risks.read(reader);
      const oldestTombstone = said.oldestTombstone && { ...said.oldestTombstone, sort: sortKey.read(reader) };
      return { kind: "risk-said", ...said, oldestTombstone, ...riskProgress.read(reader) };
    },
  },
};

export const codecsOfNodes: Differences<Message> = {
  forms,
  ownKinds: new Map([
    [LIMITED_PUT, readLimitedPut],
    [ALIASED_PUT, readAliasedPut],
  ]),
};

function readLimitedPut(reader: Reader): PutCommand {
  const resultBytesMax = reader.uvarint();
  return { ...readPut(reader), resultBytesMax };
}

function readAliasedPut(reader: Reader): PutCommand {
  reader.raw(ALIAS_BYTES);
  return readPut(reader);
}

function withFailure(message: MessageOf<"proposed">, change: (failure: Failure) => Failure): MessageOf<"proposed"> {
  const { ending } = message;
  return "failure" in ending ? { ...message, ending: { ...ending, failure: change(ending.failure) } } : message;
}
