/**
 * Messages by which a node that serves watchers subscribes to the changes of their keys at each member (decision 98).
 * Members of protocol 4 have no subscriptions, and are polled with `changes` instead.
 */
import { declared, reply, request } from "./descriptor.js";
import { fields, flag, list, oneOf, optional, string, u48, uvarint, type ValueOf } from "./fields.js";
import { notice } from "./watch-messages.js";

/**
 * The maximum number of topics (watched keys or prefixes) that one `subscribe` request adds, and also the maximum that
 * it removes.
 */
export const TOPICS_MAX = 4_096;

/**
 * A topic to add to a subscription. A topic is a number that stands for a watched key or prefix (node/watch/topics.ts).
 */
const topicWish = fields({
  topic: u48,
  /** If set, also asks for the topic's past change notices: those with a number above `after`, up to `upTo`. */
  earlier: optional(fields({ after: uvarint, upTo: uvarint })),
});
export type TopicWish = ValueOf<typeof topicWish>;

const topicReach = fields({
  /**
   * After this response, the subscriber has received all of the topic's change notices with a number above this one.
   */
  from: uvarint,
  /**
   * True if the member has kept no change notices of the topic up to `from`, so that asking for earlier ones is
   * useless.
   */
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
      /**
       * `begin` replaces any subscription that the sender has, `continue` updates it, and `end` cancels it. `end` needs
       * no response.
       */
      step: oneOf(["begin", "continue", "end"]),
      /**
       * `ownBoot` counts the subscriber's starts, and `turn` increases with each of its requests. So the member can
       * ignore a request that arrives after a newer one.
       */
      ownBoot: uvarint,
      turn: uvarint,
      /**
       * As in the request `changes`: asks for the change notices with a number above `after`, which belongs to the
       * member's start `boot`. The member may wait up to `waitMs` for one.
       */
      boot: uvarint,
      after: uvarint,
      waitMs: uvarint,
      /**
       * `removed` and `added` are the topics to unsubscribe from and to subscribe to. The subscriber repeats them in
       * each request until it gets a response. The member applies the removals first.
       */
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
      /**
       * `notices` has all the member's change notices for the subscribed topics up to this number. For newly added
       * topics, `reached` says how far back they go.
       */
      upTo: uvarint,
      notices: list(notice),
      /**
       * For each topic that the request added, in the same order: how far back the subscriber now has its change
       * notices.
       */
      reached: list(topicReach, TOPICS_MAX),
      /**
       * What the subscriber should do next.
       * - `more`: ask again at once, because the member has further notices.
       * - `ask`: send a request that waits for the next change (a long poll).
       * - `rest`: send nothing, because the member will announce the next change with `changes-due`.
       */
      next: oneOf(["more", "ask", "rest"]),
    }),
    check: ({ notices }, valid) => valid.ids(notices),
  }),
  unsubscribed: reply({
    number: 176,
    protocol: 5,
    size: "small",
    // Why the member has ended or refused the subscription. `lost`: it does not know the subscription, or has dropped
    // some of its change notices. `full`: it has no memory for the requested topics.
    ...fields({ why: oneOf(["lost", "full"]) }),
  }),
  /**
   * Tells an idle subscriber that the member has new change notices for it. It has no response. The member repeats it
   * until the subscriber's next `subscribe` request arrives.
   */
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
