/**
 * All decoders of bytes from the network, from a backup or from a data folder refuse invalid input quickly and with
 * their own error.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { allMessages, MalformedError, Reader, Writer } from "@kvorum/core";
import { seal } from "../../../core/src/base/sealed.js";
import { decodeGossip, encodeGossip } from "../../../core/src/gossip/codec.js";
import {
  decodeAddressFact,
  decodeBacklog,
  decodeBucketFact,
  decodeDiskState,
  decodeMemberFact,
  decodeRingState,
  encodeAddressFact,
  encodeBucketFact,
  encodeMemberFact,
  encodeRingState,
} from "../../../core/src/node/membership/facts/facts.js";
import { decodeHint, encodeHint } from "../../../core/src/replication/hint.js";
import { decodeAssignments, encodeAssignments } from "../../../core/src/ring/assignment-codec.js";
import { EMPTY_CONTEXT } from "../../../core/src/versions/context.js";
import { openContext, peekContext, sealContext } from "../../../core/src/versions/context-token.js";
import { EMPTY_STATE } from "../../../core/src/versions/key-state.js";
import { merge } from "../../../core/src/versions/merge.js";
import { decodeState, encodeState } from "../../../core/src/versions/state-codec.js";
import { write } from "../../../core/src/versions/write.js";
import type { Stamp } from "../../../core/src/base/hlc.js";
import { FrameParser, encodeFrame } from "../../../core/src/wire/frame.js";
import type { Message } from "../../../core/src/wire/messages.js";
import { messagesByKind } from "../../../core/test/wire/arbitrary/messages.js";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { EntryList, LISTED_WORDS } from "../../../store/src/format/entry-list.js";
import { decodeIndexFile, encodeIndexFile } from "../../../store/src/format/index-file.js";
import { decodeManifest, encodeManifest } from "../../../store/src/format/manifest.js";
import { decoded, encoded } from "./encoded-message.js";
import { fuzz, type Target } from "./fuzz.js";

const { text } = primitives;
const stamp = 1 as Stamp;

function written(write: (writer: Writer) => void): Uint8Array {
  const writer = new Writer(text);
  write(writer);
  return writer.take();
}

/** Calls `read` with a reader of the input. A MalformedError is the right answer to an invalid one. */
function refusing(read: (reader: Reader, input: Uint8Array) => void): Target["read"] {
  return (input) => {
    try {
      read(new Reader(text, input), input);
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
    }
  };
}

function stateOf(value: string, instance: number): Uint8Array {
  const { state } = write(EMPTY_STATE, {
    mode: "siblings",
    instance,
    lifetime: undefined,
    fresh: { boot: 1, birth: 1 },
    context: EMPTY_CONTEXT,
    stamp,
    deleted: false,
    contentType: "text/plain",
    value: Buffer.from(value),
    origin: { node: "n1", fallback: false, context: false },
  });
  return written((writer) => encodeState(writer, state));
}

const secret = new Uint8Array(16);
const id = Buffer.from("b/k");
const token = sealContext(primitives, secret, id, EMPTY_CONTEXT);
const kinds = Object.values<fc.Arbitrary<Message>>(messagesByKind);
const messages = (await Promise.all(kinds.map((kind) => fc.sample(kind, { numRuns: 3, seed: 1 })))).flat();

/**
 * The decoders of a data folder check a hash first. The backup of an attacker would have the right hash, so the inputs
 * get it too.
 */
function hashed(input: Uint8Array): Uint8Array {
  const bytes = Uint8Array.from(input);
  if (bytes.length < 8) return bytes;
  const end = bytes.length - 8;
  new DataView(bytes.buffer).setBigUint64(end, primitives.hash64(bytes.subarray(0, end)));
  return bytes;
}

function indexFile(entries: number, facts: readonly string[]): Uint8Array {
  const list = new EntryList(new Uint32Array(entries * LISTED_WORDS), entries);
  for (const name of facts) list.facts.push({ name, value: Uint8Array.of(1), offset: 0, units: 1 });
  const encoding = encodeIndexFile(primitives, 0n, {
    segment: 0,
    length: 64,
    factsWritten: 0,
    lastSequence: 0,
    hasGap: false,
    lostFacts: false,
    entries: list,
  });
  for (;;) {
    const { done, value } = encoding.next();
    if (done === true) return value;
  }
}

const targets: readonly Target[] = [
  {
    name: "message",
    valid: messages.map(encoded),
    read: refusing((reader) => {
      const message = encoded(decoded(reader));
      // An accepted input can be encoded again, and is then decoded to the same.
      if (!message.equals(encoded(decoded(new Reader(text, message))))) throw new Error("it became another message");
    }),
  },
  {
    name: "frames",
    valid: messages.map((message) =>
      written((writer) => encodeFrame(allMessages, writer, 0n, { requestId: 1, deadlineMs: 1_000, message })),
    ),
    read: refusing((_, input) => {
      const parser = new FrameParser(allMessages, text, 64 * 1024);
      for (let at = 0; at < input.length; at += 7) parser.push(input.subarray(at, at + 7), () => {});
    }),
  },
  {
    name: "gossip",
    valid: [
      { kind: "syn", self: { instance: 1, boot: 1, heartbeat: 1, version: 1 }, from: 0, to: 1, digests: [] } as const,
      {
        kind: "ack2",
        deltas: [
          {
            instance: 1,
            boot: 1,
            heartbeat: 1,
            base: 0,
            after: 0,
            entries: [{ key: "k", value: Uint8Array.of(1, 2, 3), version: 1 }],
          },
        ],
      } as const,
    ].map((message) => written((writer) => encodeGossip(writer, message))),
    read: refusing((reader) => void decodeGossip(reader)),
  },
  {
    name: "facts",
    valid: [
      encodeMemberFact(primitives, { kind: "joined", stamp, by: 1, name: "n1", instance: 1, zone: "z", weight: 1 }),
      encodeAddressFact(primitives, { name: "n1", address: "a:1", http: "a:2", starts: [{ boot: 1, start: 1 }] }),
      encodeBucketFact(primitives, { stamp, conflicts: "lww", r: 1, w: "quorum", ttlSeconds: 5 }),
      encodeRingState(primitives, { version: "1-a", syncing: 1, assignments: 1n, changing: 1 }),
    ],
    // Each returns undefined if it cannot read the input.
    read(input) {
      const decoders = [
        decodeMemberFact,
        decodeAddressFact,
        decodeBucketFact,
        decodeRingState,
        decodeDiskState,
        decodeBacklog,
      ];
      for (const decode of decoders) decode(primitives, input);
    },
  },
  {
    name: "state",
    valid: [stateOf("one", 1), stateOf("two", 2), stateOf("", 3)],
    // A member merges an accepted state with its own, and passes it on.
    read: refusing((reader) => {
      const state = decodeState(reader);
      reader.finish();
      const own = decodeState(new Reader(text, stateOf("own", 1)));
      const merged = merge(own, state, "siblings");
      decodeState(
        new Reader(
          text,
          written((writer) => encodeState(writer, merged)),
        ),
      );
    }),
  },
  {
    name: "context",
    valid: [token],
    read(input) {
      peekContext(text, input);
      openContext(primitives, secret, id, input);
    },
  },
  {
    name: "assignments",
    valid: [
      encodeAssignments(text, [
        { partition: 1, assignment: { epoch: 2, phase: 1, from: ["n1", "n2"], to: ["n2", "n3"] } },
      ]),
    ],
    read: refusing((_, input) => void decodeAssignments(text, input)),
  },
  {
    name: "hint",
    valid: [
      encodeHint(primitives, "h", {
        target: { name: "n1", instance: 1 },
        partition: 1,
        id,
        digest: 1n,
        bytes: 1,
        sinceMs: 1,
      }),
    ],
    read: (input) => void decodeHint(primitives, "h", seal(primitives, "h", input)),
  },
  {
    name: "manifest",
    valid: [encodeManifest(primitives, { salt: 1n, nextSegment: 3, segments: [1, 2] })],
    read: (input) => void decodeManifest(primitives, hashed(input)),
  },
  {
    name: "index-file",
    valid: [indexFile(0, []), indexFile(2, []), indexFile(1, ["a", "b"])],
    read: (input) => void decodeIndexFile(primitives, 0n, 0, hashed(input)),
  },
];

describe("the decoder of", () => {
  it.each(targets)("$name refuses hostile bytes, and throws nothing else", async (target) => {
    expect(await fuzz(target)).toBeGreaterThan(0);
  });
});
