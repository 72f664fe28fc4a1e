/**
 * A member can ask another for one of its reports by name, with the message `report`. This is the name of the report on
 * how far a member has built its sorted index, which the risk report uses.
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
