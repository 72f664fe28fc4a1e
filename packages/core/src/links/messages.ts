/** The messages between two linked sites. Both ends send and receive in the same way (design/formats/link.md). */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { parseLike } from "../base/json-shape.js";
import { plainText } from "../base/plain-text.js";
import { cursorList, endingWithSpans } from "../feeds/cursor-codec.js";
import { feedLimits } from "../feeds/limits.js";
import {
  blob,
  fields,
  list,
  mapped,
  oneOf,
  string,
  u48,
  u64,
  uvarint,
  type Field,
  type ValueOf,
} from "../wire/fields.js";
import { OLDEST_PROTOCOL, PROTOCOL_VERSION } from "../wire/protocol.js";
import { directoryLimits, readTold, writeTold } from "./directory.js";
import { linkLimits } from "./limits.js";
import { WIDE } from "./narrowing.js";
import { EMPTY_GREETING, haltStates, type Greeting } from "./pairing.js";

/** The name of the WebSocket subprotocol for links, on which the two sites agree when they open a connection. */
export const LINK_PROTOCOL = "kvorum-link.1";

/**
 * Whether the site that sent this greeting is too old to be linked with this one. A site states its protocol version as
 * its `revision`.
 */
export function isTooOld({ revision = PROTOCOL_VERSION }: LinkMessage<"hello">): boolean {
  return revision < OLDEST_PROTOCOL;
}

const { batchKeysMax, cursorsMax } = feedLimits;
const { failedKeysShown } = linkLimits;

/**
 * One key in an offer. `digest` is that of its state, or 0 if the sender's members have listed different states. If
 * `bytes` is 0, the offer only asks whether the other site lacks the state, and the state is not sent in this batch.
 */
const offered = fields({ id: blob, digest: u64, bytes: uvarint });
export type Offered = ValueOf<typeof offered>;

const text = mapped(string, plainText, plainText);

const hello: Field<{ greeting: Greeting; wallMs: number; revision?: number }> = {
  write(writer, { greeting, wallMs, revision = PROTOCOL_VERSION }) {
    writer.string(JSON.stringify({ ...greeting, revision }));
    writer.u48(wallMs);
  },
  read(reader) {
    const example = { ...EMPTY_GREETING, revision: 0 };
    // A site that is too old leaves these fields out. Its greeting is still read, so that it can be told why it is refused.
    const { revision, ...greeting } = parseLike(example, reader.string(), { ...WIDE, revision: 0 });
    return { greeting, revision, wallMs: reader.u48() };
  },
};

/**
 * The messages by kind. A message begins with the index of its kind in this table, so new kinds may only be appended.
 */
const messages = {
  /**
   * A site's greeting on a link's connection. The calling site sends its greeting first. A greeting with an empty link
   * id (`side.link`) is a probe: it does not start replication, and only asks for the other site's greeting.
   */
  hello,
  /**
   * Tells the other site where to resume sending. It contains the cursors that this site has saved for the other site's
   * change feeds.
   */
  resume: endingWithSpans(fields({ cursors: cursorList })),
  /**
   * Says that this site has checked the cursors from which the other site wants to resume (its `resume` message), and
   * that they are valid for this site's change feeds. Replication begins when both sites have sent this.
   */
  ready: fields({}),
  halt: fields({ state: oneOf(haltStates), reason: text }),
  offer: fields({ batch: uvarint, keys: list(offered, batchKeysMax) }),
  /**
   * The response to an `offer`: the indexes of the offered keys whose state is not yet on a majority of this site's
   * owners.
   */
  wanted: fields({ batch: uvarint, places: list(uvarint, batchKeysMax) }),
  states: fields({
    batch: uvarint,
    /**
     * One encoded state for each offered key that the other site has asked for in `wanted`, in the same order. An entry
     * is empty if there is nothing to store for its key.
     */
    bodies: list(blob, batchKeysMax),
    /**
     * The digests of those states in this message that a majority of their owners at the sending site have on disk. A
     * state that the receiving site stores appears in that site's own change feeds, so it would normally be offered
     * back. That is needless for these states, because an offer only asks whether a majority of the owners has the
     * state.
     */
    kept: mapped(
      list(u64, batchKeysMax),
      (kept: readonly bigint[] | undefined) => kept ?? [],
      (kept) => kept,
    ),
  }),
  /** The response to `states`. For each state, it says why it was not stored, or has an empty text if it was. */
  stored: fields({ batch: uvarint, problems: list(text, batchKeysMax) }),
  /** Asks the other site to save its position in the sender's change feeds. It also serves as the heartbeat. */
  checkpoint: endingWithSpans(
    fields({
      /**
       * The cursors in the sending site's change feeds that have moved since its last `checkpoint` message. The
       * receiving site saves them.
       */
      cursors: cursorList,
      /** The instance ids of nodes that are no longer members of the sending site. Their cursors can be dropped. */
      gone: list(u48, cursorsMax),
      /**
       * All writes that the sending site acknowledged to its clients before this time have been replicated, so the
       * receiving site can report how up to date it is. The time is on the sender's monotonic clock, which the receiver
       * relates to its own by the sender's `saved` messages. It is 0 if unknown.
       */
      completeMs: u48,
      keysLeft: u48,
    }),
  ),
  saved: fields({ wallMs: u48, monotonicMs: u48 }),
  /**
   * Tells which site each node instance belongs to, so that a conflicting value can be shown with the site that wrote
   * it (directory.ts). The first such message has all known instances, and later ones only the new instances.
   */
  sites: fields({ instances: list({ write: writeTold, read: readTold }, directoryLimits.ofLinkMax) }),
  /**
   * The next piece of a large `states` message, which is split so that other messages can be sent in between. The field
   * `batch` numbers the pieces here, and does not refer to a batch of keys.
   */
  piece: fields({ batch: uvarint, bytes: blob }),
  got: fields({ batch: uvarint }),
  /**
   * The first few keys that the sending site is holding back, because their states are too large to arrive before the
   * connection breaks. The receiving site only shows them in the link's status. The message is sent whenever these keys
   * change.
   */
  held: fields({ keys: list(offered, failedKeysShown) }),
};

type LinkKind = keyof typeof messages;
export type LinkMessage<Kind extends LinkKind = LinkKind> = {
  [Each in Kind]: Readonly<{ kind: Each } & ValueOf<(typeof messages)[Each]>>;
}[Kind];

const linkKind = oneOf(Object.keys(messages) as LinkKind[]);

export function writeLinkMessage(writer: Writer, message: LinkMessage): void {
  linkKind.write(writer, message.kind);
  (messages[message.kind] as Field<object>).write(writer, message);
}

/**
 * Decodes one message from the other site of a link.
 * @throws MalformedError if the message is of an unknown kind, is too long, has an invalid field, or has bytes left
 * over
 */
export function readLinkMessage(reader: Reader): LinkMessage {
  const kind = linkKind.read(reader);
  if (kind !== "states" && reader.remaining > linkLimits.messageBytesMax)
    throw new MalformedError(`too long a ${kind}`);
  const message = { kind, ...messages[kind].read(reader) };
  reader.finish();
  return message as LinkMessage;
}

/**
 * The bytes of memory to reserve for the states of these offered keys. It includes a margin, because the states may
 * have grown since the offer. A state above the size limit is never sent, and so is not counted.
 */
export function roomFor(keys: readonly Offered[]): number {
  const bytes = keys.reduce((sum, each) => sum + (each.bytes > linkLimits.stateMax.bytes ? 0 : each.bytes), 0);
  return bytes + Math.ceil(bytes / 4) + 4_096;
}
