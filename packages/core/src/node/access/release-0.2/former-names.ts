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
 * Returns `tag` with the write's operation id under release 0.2 as its `alias`, where that is needed. It is needed
 * during the upgrade, because a write that release 0.2 has accepted may still be retried. It is always needed with
 * `replacesOwn`, because a client may replace its own write from release 0.2 at any later time.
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
