/** Encodes and decodes every message, as a node does. A client needs fewer (messages-of-clients.ts). */
import { MessageSet } from "./message-set.js";
import { descriptors, type Message } from "./messages.js";
import { codecsOfNodes } from "./release-0.7/nodes.js";

export const allMessages = new MessageSet<Message>(descriptors, codecsOfNodes);
