/** A serving node subscribes to the changes of its watched keys at each member (decision 98). Members of protocol 4 are asked with `changes`. */
import { declared, reply, request } from "./descriptor.js";
import { fields, flag, list, oneOf, optional, string, u48, uvarint, type ValueOf } from "./fields.js";
import { notice } from "./watch-messages.js";

/** How many topics one question adds, and how many it removes. */
export const TOPICS_MAX = 4_096;

/** A topic is a number that stands for a key or a prefix (node/watch/topics.ts). */
const topicWish = fields({
  topic: u48,
  /** Also asks for the topic's earlier notices: those above `after`, up to `upTo`. */
  earlier: optional(fields({ after: uvarint, upTo: uvarint })),
});
export type TopicWish = ValueOf<typeof topicWish>;

const topicReach = fields({
  /** With this answer, the node has been told all notices of the topic above this number. */
  from: uvarint,
  /** Whether the member has no earlier ones. */
  isFloor: flag,
});
export type TopicReach = ValueOf<typeof topicReach>;

export const subscriptionMessages = declared({
  subscribe: request({
    number: 174,
    protocol: 5,
    size: "list",
    carries: "no-state",
    ...fields({
      bucket: string,
      /** `begin` replaces the node's subscription. `end` needs no answer. */
      step: oneOf(["begin", "continue", "end"]),
      /** The serving node's start, and a number that grows with each question. A question that was overtaken has no effect. */
      ownBoot: uvarint,
      turn: uvarint,
      /** As in `changes`. */
      boot: uvarint,
      after: uvarint,
      waitMs: uvarint,
      /** Both are repeated until they are answered. The removal comes first. */
      removed: list(u48, TOPICS_MAX),
      added: list(topicWish, TOPICS_MAX),
    }),
    check: ({ bucket }, valid) => valid.bucket(bucket),
  }),
  subscribed: reply({
    number: 175,
    protocol: 5,
    size: "list",
    ...fields({
      boot: uvarint,
      deletedAt: uvarint,
      /** The notices are all that the member has of the subscribed topics up to `upTo`, and the earlier ones that `reached` says. */
      upTo: uvarint,
      notices: list(notice),
      /** One for each added topic. */
      reached: list(topicReach, TOPICS_MAX),
      /** `more`: it has further notices. `ask`: it expects a question that waits. `rest`: it will send `changes-due`. */
      next: oneOf(["more", "ask", "rest"]),
    }),
    check: ({ notices }, valid) => valid.ids(notices),
  }),
  unsubscribed: reply({
    number: 176,
    protocol: 5,
    size: "small",
    // `lost`: the member does not know the subscription, or has dropped notices of it. `full`: it has no room for the topics.
    ...fields({ why: oneOf(["lost", "full"]) }),
  }),
  /** Needs no answer. It is repeated until the next `subscribe` comes. */
  "changes-due": request({
    number: 177,
    protocol: 5,
    size: "small",
    carries: "no-state",
    ...fields({ bucket: string }),
    check: ({ bucket }, valid) => valid.bucket(bucket),
  }),
});

export type Subscribe = ValueOf<typeof subscriptionMessages.subscribe>;
export type Subscribed = ValueOf<typeof subscriptionMessages.subscribed>;
export type Unsubscribed = ValueOf<typeof subscriptionMessages.unsubscribed>;
