/** How the messages that a node sends or receives differ in release 0.7. */
import type { Message } from "../messages.js";
import { formsOfClients } from "./clients.js";
import type { Differences } from "./codecs.js";
import { earlyRequests } from "./early-requests.js";
import { formsOfSubscriptions } from "./subscriptions.js";

export const codecsOfNodes: Differences<Message> = {
  forms: { ...formsOfClients, ...formsOfSubscriptions },
  early: earlyRequests,
};
