/**
 * The groups of messages that a client sends or receives. A client program imports only these, and so does not load the
 * codecs of the other messages between members.
 */
import { clientMessages } from "./client-messages.js";
import { failureMessages } from "./failure-messages.js";
import { getMessages } from "./get-messages.js";
import { greetingMessages } from "./greeting-messages.js";
import { MessageSet } from "./message-set.js";
import type { Message } from "./messages.js";
import { putMessages } from "./put-messages.js";
import { queryMessages } from "./query-messages.js";
import { rangeMessages } from "./range-messages.js";
import { formsOfClients } from "./release-0.7/clients.js";
import { routingMessages } from "./routing-messages.js";
import { subscriptionMessages } from "./subscription-messages.js";
import { transactionMessages } from "./transaction-messages.js";
import { watchMessages } from "./watch-messages.js";

export const messagesOfClients = new MessageSet<Message>(
  {
    ...clientMessages,
    ...failureMessages,
    ...getMessages,
    ...greetingMessages,
    ...putMessages,
    ...queryMessages,
    ...rangeMessages,
    ...routingMessages,
    ...subscriptionMessages,
    ...transactionMessages,
    ...watchMessages,
  },
  { forms: formsOfClients },
);
