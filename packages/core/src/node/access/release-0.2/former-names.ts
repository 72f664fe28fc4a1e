/** Release 0.2 names a put or delete of an available key differently at each entrance. After an upgrade, that name is searched too. */
import type { Primitives } from "../../../base/primitives.js";
import { compareOperations, type Operation } from "../../../versions/operation.js";
import type { OperationTag, PutCommand } from "../../../wire/messages.js";
import { operationTag } from "../../../wire/operation-tag.js";

export interface Upgrade {
  readonly isUpgrading: boolean;
}

/** A write that 0.2 has taken may be retried for a while. A client may replace its own write of 0.2 at any later time. */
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
