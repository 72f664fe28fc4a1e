/** How the messages that a client sends or receives differ in release 0.7. */
import type { Message } from "../messages.js";
import type { Forms } from "./codecs.js";

export const formsOfClients: Forms<Message> = {};
