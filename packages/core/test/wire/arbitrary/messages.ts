/** Arbitrary messages of every kind, for property tests. Leaving out a kind does not compile. */
import * as fc from "fast-check";
import type { Envelope, Message } from "../../../src/wire/messages.js";
import { PROTOCOL_VERSION } from "../../../src/wire/protocol.js";
import { u32, u64, type ByKind } from "./fields.js";
import { clientMessages } from "./client-messages.js";
import { replicaMessages } from "./replica-messages.js";
import { registerMessages } from "./register-messages.js";
import { backgroundMessages } from "./background-messages.js";
import { clusterMessages } from "./cluster-messages.js";
import { linkMessages } from "./link-messages.js";
import { subscriptionMessages } from "./subscription-messages.js";

export const messagesByKind: ByKind = {
  ...clientMessages,
  ...replicaMessages,
  ...registerMessages,
  ...backgroundMessages,
  ...clusterMessages,
  ...linkMessages,
  ...subscriptionMessages,
};

export const anyMessage: fc.Arbitrary<Message> = fc.oneof(...Object.values<fc.Arbitrary<Message>>(messagesByKind));

/** A greeting that is read from a frame has the protocol version of its header. */
const asFramed = (message: Message): Message =>
  message.kind === "hello" ? { ...message, protocol: PROTOCOL_VERSION } : message;

export const anyEnvelope: fc.Arbitrary<Envelope> = fc.record({
  requestId: u32,
  deadlineMs: u32,
  message: anyMessage.map(asFramed),
});

export const anyClusterId = u64;
