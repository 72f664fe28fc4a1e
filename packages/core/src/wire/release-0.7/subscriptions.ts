/** In release 0.7, a member's status of a subscription has only a count of the waiting keys, and no list of them. */
import { fields, list } from "../fields.js";
import { statusCounts } from "../leader-messages.js";
import type { Message } from "../messages.js";
import type { Forms } from "./codecs.js";

const statuses = list(fields(statusCounts));

export const formsOfSubscriptions: Forms<Message> = {
  "subscription-status-said": {
    write: (writer, message) => statuses.write(writer, message.statuses),
    read: (reader) => ({ kind: "subscription-status-said", statuses: statuses.read(reader) }),
  },
};
