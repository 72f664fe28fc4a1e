/** All messages between nodes, and between clients and nodes. The file of each topic has their types and descriptors. */
import type { Described, Descriptor, Taker } from "./descriptor.js";
import { adminMessages } from "./admin-messages.js";
import { clientMessages } from "./client-messages.js";
import { cutMessages } from "./cut-messages.js";
import { exchangeMessages } from "./exchange-messages.js";
import { failureMessages } from "./failure-messages.js";
import { getMessages } from "./get-messages.js";
import { greetingMessages } from "./greeting-messages.js";
import { hintMessages } from "./hint-messages.js";
import { historyMessages } from "./history-messages.js";
import { leaderMessages } from "./leader-messages.js";
import { linkMessages } from "./link-messages.js";
import { listMessages } from "./list-messages.js";
import { membershipMessages } from "./membership-messages.js";
import { outbidMessages } from "./outbid-messages.js";
import { putMessages } from "./put-messages.js";
import { queryMessages } from "./query-messages.js";
import { rangeMessages } from "./range-messages.js";
import { reapMessages } from "./reap-messages.js";
import { functionMessages } from "./function-messages.js";
import { permitMessages } from "./permit-messages.js";
import { receiptMessages } from "./receipt-messages.js";
import { registerMessages } from "./register-messages.js";
import { replicaMessages } from "./replica-messages.js";
import { reportMessages } from "./report-messages.js";
import { ringMessages } from "./ring-messages.js";
import { routingMessages } from "./routing-messages.js";
import { sharedMessages } from "./shared/shared-messages.js";
import { startMessages } from "./start-messages.js";
import { streamMessages } from "./stream-messages.js";
import { transactionMessages } from "./transaction-messages.js";
import { transferMessages } from "./transfer-messages.js";
import { subscriptionMessages } from "./subscription-messages.js";
import { topicMessages } from "./topic-messages.js";
import { watchMessages } from "./watch-messages.js";

export type { Failed } from "./failure-messages.js";
export type { GetCommand, Got } from "./get-messages.js";
export type { Challenge, Hello, Proof, Refused } from "./greeting-messages.js";
export type * from "./list-messages.js";
export { conflictOrders, conflictScopes } from "./list-messages.js";
export type * from "./membership-messages.js";
export type { OperationTag, PutCommand, PutDone } from "./put-messages.js";
export type { ClientQuery } from "./query-messages.js";
export type * from "./range-messages.js";
export type * from "./replica-messages.js";
export type { AskRing, RingTable } from "./routing-messages.js";
export type { Transact, Transacted } from "./transaction-messages.js";
export type { Pull, Pulled } from "./transfer-messages.js";

const topics = {
  ...adminMessages,
  ...clientMessages,
  ...cutMessages,
  ...exchangeMessages,
  ...failureMessages,
  ...getMessages,
  ...greetingMessages,
  ...hintMessages,
  ...historyMessages,
  ...linkMessages,
  ...listMessages,
  ...membershipMessages,
  ...outbidMessages,
  ...putMessages,
  ...queryMessages,
  ...rangeMessages,
  ...reapMessages,
  ...receiptMessages,
  ...functionMessages,
  ...permitMessages,
  ...registerMessages,
  ...replicaMessages,
  ...reportMessages,
  ...ringMessages,
  ...routingMessages,
  ...sharedMessages,
  ...startMessages,
  ...transactionMessages,
  ...streamMessages,
  ...transferMessages,
  ...watchMessages,
  ...topicMessages,
  ...subscriptionMessages,
  ...leaderMessages,
};

/**
 * Every message that has a descriptor. A type without a descriptor is not part of this union, so code that sends or
 * handles it does not compile.
 */
export type Message = Described<typeof topics>;
export type MessageKind = Message["kind"];
export type MessageOf<K extends MessageKind> = Extract<Message, { readonly kind: K }>;
export type MessageFor<T extends Taker> = Described<typeof topics, T>;

/**
 * All descriptors, by message kind. This does not compile if a descriptor is listed under a name other than the kind
 * that it decodes.
 */
export const descriptors = topics satisfies {
  readonly [K in MessageKind]: Descriptor<MessageOf<K>>;
} as Readonly<Record<MessageKind, Descriptor<Message>>>;

/**
 * A message with its request id. `deadlineMs` is the time left for the request when the message is sent, rather than a
 * point in time, because the clocks of machines differ. A deadline of 0 means that no response is expected.
 */
export interface Envelope {
  readonly requestId: number;
  readonly deadlineMs: number;
  readonly message: Message;
}
