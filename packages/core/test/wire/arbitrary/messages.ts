/** Arbitrary messages of every kind, for property tests. Leaving out a kind does not compile. */
import fc from "fast-check";
import type { Envelope, Message } from "../../../src/wire/messages.js";
import { kind, u32, u64, type ByKind } from "./fields.js";
import { clientMessages } from "./client-messages.js";
import { replicaMessages } from "./replica-messages.js";
import { registerMessages } from "./register-messages.js";
import { backgroundMessages } from "./background-messages.js";
import { clusterMessages } from "./cluster-messages.js";
import { linkMessages } from "./link-messages.js";

export const messagesByKind: ByKind = {
  ...clientMessages,
  ...replicaMessages,
  ...registerMessages,
  ...backgroundMessages,
  ...clusterMessages,
  ...linkMessages,
  "aliased-put": fc.record({
    kind: kind("aliased-put"),
    alias: fc.record({ id: fc.uint8Array({ minLength: 16, maxLength: 16 }), check: u64 }),
    put: clientMessages.put,
  }),
  "limited-put": fc.record({ kind: kind("limited-put"), resultBytesMax: u32, put: clientMessages.put }),
};

export const anyMessage: fc.Arbitrary<Message> = fc.oneof(...Object.values<fc.Arbitrary<Message>>(messagesByKind));

export const anyEnvelope: fc.Arbitrary<Envelope> = fc.record({ requestId: u32, deadlineMs: u32, message: anyMessage });

export const anyClusterId = u64;
