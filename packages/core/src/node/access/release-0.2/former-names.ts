/** Release 0.2 names a put or delete of an available key differently at each entrance. Around an upgrade, it has both names. */
import type { Primitives } from "../../../base/primitives.js";
import { compareOperations, type Operation } from "../../../versions/operation.js";
import type { OperationTag, PutCommand } from "../../../wire/messages.js";
import { operationTag } from "../../../wire/operation-tag.js";

export interface Upgrade {
  readonly areAllCurrent: boolean;
  readonly isUpgrading: boolean;
}

/**
 * The write is stored under the name that all members know. Members hear of the upgrade's end one after the other, so
 * the other name is searched on both sides of it. A client may replace its own write of 0.2 at any later time.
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
  const { id, check } = upgrade.areAllCurrent ? tag : former;
  return { id, check, maybeRetry: tag.maybeRetry, ageMs: tag.ageMs, alias: upgrade.areAllCurrent ? former : tag };
}

export function formerTagOfKey(primitives: Primitives, token: string, put: PutCommand, key: string): OperationTag {
  return operationTag(primitives, token === "" ? key : `${token}\n${key}`, put, undefined);
}
