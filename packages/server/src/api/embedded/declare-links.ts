/** Creates or renews the links that were passed to `open`, without waiting for another site (I655). */
import { KvorumError, reasonOf, untilAnswered, warn } from "@kvorum/client/internal";
import type { LinkChange, LinkView, StandingOrder } from "@kvorum/core";
import { linkError } from "./link-options.js";
import type { LinkAccess } from "./link-access.js";

/**
 * `isAlone` says that this node is its cluster's only member.
 * @throws ConfigError for an invalid link, or KvorumError if the cluster cannot create a new link now.
 */
export async function declareLinks(
  access: LinkAccess,
  orders: ReadonlyMap<string, StandingOrder>,
  isAlone: boolean,
): Promise<void> {
  // All links are checked before the first is changed, so that an invalid one leaves none half applied.
  const due = [];
  for (const [name, order] of orders) {
    const change = await access
      .ask<LinkChange>((admin, reply) => admin.preview(name, order, reply))
      .catch(refuse(name));
    if (change === "none") continue;
    access.require("administer", order.buckets);
    due.push({ name, order, change });
  }
  for (const { name, order, change } of due) {
    const add = (): Promise<LinkView> =>
      access.ask((admin, reply) => admin.add(name, { ...order, merge: change === "merging" && "first" }, reply));
    // A renewal runs in the background, because it needs a majority, which members that start one after another do not
    // have at first. Other changes are awaited, since a new link must exist before the program writes.
    if (isAlone || change !== "renewal") await add().catch(refuse(name));
    else
      untilAnswered(add, access).catch((error: unknown) => {
        if (!access.closed.aborted) warn("KVORUM_LINK", `the link ${name} was not renewed: ${reasonOf(error)}`);
      });
  }
}

function refuse(name: string): (error: unknown) => never {
  return (error) => {
    const isOfOptions =
      error instanceof KvorumError &&
      ["bad-parameter", "too-large", "link-refused", "bucket-linked"].includes(error.code);
    throw isOfOptions ? linkError(name, error.message, { cause: error }) : error;
  };
}
