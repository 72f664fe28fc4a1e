/**
 * A worker's requests about its subscription (decision 114). It sends them to any node, which forwards them to the
 * member that leads the subscription.
 */
import { clientRequest, declared, reply } from "./descriptor.js";
import { fields, flag, joined, list, optional, string, uvarint, type ValueOf } from "./fields.js";
import { keyChange } from "./watch-messages.js";

const named = {
  bucket: string,
  name: string,
  /** How often the request was forwarded. */
  hops: uvarint,
  /** Set by the first node if the caller lacks the permission `list`, and so may only follow a single key. */
  lacksList: flag,
};
const senders = ["client", "member"] as const;

export const failingKey = fields({ key: string, sort: optional(string), failures: uvarint, problem: string });
export type FailingKey = ValueOf<typeof failingKey>;

export const subscriptionMessages = declared({
  /** Creates the subscription unless it exists. The response has no changes. */
  "open-subscription": clientRequest({
    number: 180,
    size: "small",
    senders,
    carries: "no-state",
    needs: "read",
    ...fields({ ...named, key: string, prefix: string, isFromNow: flag, keepMs: optional(uvarint) }),
  }),
  /**
   * Reports on the changes that the worker has, and asks for up to `limit` more. Each change is leased to one worker,
   * and named by its *ticket*.
   */
  "work-on-subscription": clientRequest({
    number: 181,
    size: "list",
    senders,
    carries: "no-state",
    needs: "read",
    ...fields({
      ...named,
      done: list(string),
      failed: list(fields({ ticket: string, problem: string })),
      /** The worker is still busy with these, and needs their leases extended. */
      working: list(string),
      /** The worker has not begun these, and gives them back. */
      returned: list(string),
      limit: uvarint,
      /** How long the node waits for a change, if it has none. */
      waitMs: uvarint,
    }),
  }),
  "delete-subscription": clientRequest({
    number: 182,
    size: "small",
    senders,
    carries: "no-state",
    needs: "configure",
    ...fields(named),
  }),
  "subscription-said": reply({
    number: 183,
    size: "any",
    ...fields({
      changes: list(joined(fields({ ticket: string }), keyChange)),
      /**
       * The bucket may have lost data, so all its keys will come again. One worker gets this instead of changes, and no
       * change is delivered until its ticket is done.
       */
      restart: optional(fields({ ticket: string, reason: string })),
    }),
    check: ({ changes }, valid) => valid.each(changes, ({ got }) => valid.state(got.body)),
  }),
});

export type OpenSubscription = ValueOf<(typeof subscriptionMessages)["open-subscription"]>;
export type WorkOnSubscription = ValueOf<(typeof subscriptionMessages)["work-on-subscription"]>;
export type DeleteSubscription = ValueOf<(typeof subscriptionMessages)["delete-subscription"]>;
export type SubscriptionRequest = OpenSubscription | WorkOnSubscription | DeleteSubscription;
export type SubscriptionSaid = ValueOf<(typeof subscriptionMessages)["subscription-said"]>;
export type LeasedChange = SubscriptionSaid["changes"][number];
