/**
 * For a put or delete of an eventually consistent key, release 0.2 derives the operation id from the idempotency key
 * differently in each API. After an upgrade, that former id is searched for too, so that a retry is still recognised.
 */
import type { Primitives } from "../../../base/primitives.js";
import { compareOperations, type Operation } from "../../../versions/operation.js";
import type { OperationTag, PutCommand } from "../../../wire/messages.js";
import { operationTag } from "../../../wire/operation-tag.js";

export interface Upgrade {
  readonly isUpgrading: boolean;
}

/**
 * `tag` identifies a write and its retries: it has the operation id that is derived from the write's idempotency key.
 * This returns it with an `alias`, if one is needed: the operation id that release 0.2 would have derived for the same
 * write.
 *
 * The alias is needed during the upgrade from 0.2, because a write that the old release has accepted may still be
 * retried. It is always needed for a write with `replacesOwn`, which replaces its client's earlier writes and finds
 * them by their operation ids: those writes may date from release 0.2.
 */
export function underBothNames(
  upgrade: Upgrade,
  { replacesOwn }: PutCommand,
  tag: OperationTag,
  formerOf: () => Operation,
): OperationTag {
  if (replacesOwn !== true && !upgrade.isUpgrading) return tag;
  const former = formerOf();
  if (compareOperations(former, tag) === 0) return tag;
  return { id: tag.id, check: tag.check, maybeRetry: tag.maybeRetry, ageMs: tag.ageMs, alias: former };
}

export function formerTagOfKey(primitives: Primitives, token: string, put: PutCommand, key: string): OperationTag {
  return operationTag(primitives, token === "" ? key : `${token}\n${key}`, put, undefined);
}
