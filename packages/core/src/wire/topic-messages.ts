/**
 * Messages for watches. The node to which a watching client is connected *registers*, at each member, for the changes of
 * the watched keys (decision 98).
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
 * A topic to add to a registration. A topic is a number that stands for a watched key or prefix (node/watch/topics.ts).
 */
const topicWish = fields({
  topic: u48,
  /**
   * A member numbers its notices that a key has changed. If this is set, the registrant also asks for past notices
   * about the key or prefix that it is adding: those with a number above `after`, up to `upTo`.
   */
  earlier: optional(fields({ after: uvarint, upTo: uvarint })),
});
export type TopicWish = ValueOf<typeof topicWish>;

const topicReach = fields({
  /**
   * A member numbers its change notifications. The request has registered a further key or prefix. With this
   * response, the registrant has every notification for that key or prefix whose number is above this one.
   */
  from: uvarint,
  /**
   * A response to a registration may include past change notifications for a newly watched key or prefix: those
   * numbered above `from`. This is true if the member has dropped all older ones, so that asking for more is useless.
   */
  isFloor: flag,
});
export type TopicReach = ValueOf<typeof topicReach>;

export const topicMessages = declared({
  subscribe: request({
    number: 174,
    size: "list",
    carries: "no-state",
    ...fields({
      bucket: string,
      /**
       * `begin` replaces any registration that the sender has, `continue` updates it, and `end` cancels it. `end` needs
       * no response.
       */
      step: oneOf(["begin", "continue", "end"]),
      /**
       * `ownBoot` counts the starts of the registrant, and `turn` increases with each of its requests. Together
       * they order its requests, so that the receiving member can ignore one that arrives after a newer one.
       */
      ownBoot: uvarint,
      turn: uvarint,
      /**
       * Asks for the member's notices of changed keys that have a number above `after`. Those numbers begin anew at
       * each start of the member, and `boot` says from which start `after` is. If there is no such notice yet, the
       * member may wait up to `waitMs` for one.
       */
      boot: uvarint,
      after: uvarint,
      waitMs: uvarint,
      /**
       * `removed` and `added` are the topics to unregister and to register. A topic is a number that stands
       * for a watched key or prefix. The registrant repeats both lists in each request until it gets a response. The
       * member applies `removed` first.
       */
      removed: list(u48, TOPICS_MAX),
      added: list(topicWish, TOPICS_MAX),
    }),
    check: ({ bucket }, valid) => valid.bucket(bucket),
  }),
  subscribed: reply({
    number: 175,
    size: "list",
    ...fields({
      boot: uvarint,
      deletedAt: uvarint,
      /**
       * A member numbers its change notifications. With this response, the registrant has all notifications for its
       * watched keys and prefixes up to and including this number. For a key or prefix that the request has just added,
       * it has only those above the number in `reached`.
       */
      upTo: uvarint,
      notices: list(notice),
      /**
       * One entry for each watched key or prefix that the request added to the registration, in the same order. The
       * member numbers its change notifications, and the entry gives the number above which the registrant now has all
       * notifications for that key or prefix.
       */
      reached: list(topicReach, TOPICS_MAX),
      /**
       * What the registrant should do next.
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
    size: "small",
    // Why the member has ended or refused the registration of its changed keys. `lost`: it does not know the
    // registration, or has dropped notices of changes that the registrant still needed. `full`: it has no memory for
    // the requested keys and prefixes.
    ...fields({ why: oneOf(["lost", "full"]) }),
  }),
  /**
   * Tells an idle registrant that the member has new change notices for it. It has no response. The member repeats it
   * until the registrant's next `subscribe` request arrives.
   */
  "changes-due": request({
    number: 177,
    size: "small",
    carries: "no-state",
    ...fields({ bucket: string }),
    check: ({ bucket }, valid) => valid.bucket(bucket),
  }),
});

export type Subscribe = ValueOf<typeof topicMessages.subscribe>;
export type Subscribed = ValueOf<typeof topicMessages.subscribed>;
export type Unsubscribed = ValueOf<typeof topicMessages.unsubscribed>;
