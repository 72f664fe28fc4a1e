/**
 * The topic under which the risk report asks each member how far it has built its sorted index. Members that run an
 * earlier release do not know the topic, and respond with an empty text.
 */
export const BUILD_TOPIC = "order-build";

/**
 * The line of the risk report for a member that is still building an index. `report` is the JSON of that member's
 * `OrderProgress`, or undefined if it sent none.
 */
export function buildLine(name: string, report: string | undefined): string {
  const { share, isAwaited, isOutOfRoom } = parsed(report);
  const done = typeof share === "number" ? ` (${Math.floor(share * 100)}%)` : "";
  const [what, reads] =
    isAwaited === true ? ["its sorted index of keys", "ranges, lists and indexes"] : ["indexes", "their queries"];
  const line = `${name} is still building ${what}${done}, and does not count for ${reads} until then`;
  return isOutOfRoom === true ? `${line}; its disk is too full to continue: add space, or delete keys` : line;
}

function parsed(json = "{}"): Record<string, unknown> {
  try {
    return { ...(JSON.parse(json) as object) };
  } catch {
    return {};
  }
}
