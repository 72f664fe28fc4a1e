/**
 * Determines from a causal context which of a key's current versions the user has seen, so that `resolve` chooses only
 * among these, and not among versions that were written later.
 */
import { clockJson, peekContext } from "@kvorum/core";
import { nodeText, withoutReadName } from "@kvorum/client/internal";
import type { Envelope, SiblingView } from "../../rest-client/envelope.js";

export interface Shown {
  /**
   * The key's current versions that a given causal context covers. These are the versions that the user saw when that
   * context was printed, as far as they still exist. They keep the order of the key's siblings.
   */
  readonly siblings: readonly SiblingView[];
  /**
   * Whether all versions that the user was shown are known to still exist. Only then is it certain that a number for
   * `--pick` still means the same version.
   */
  readonly isWhole: boolean;
}

/**
 * Finds the versions that the user saw when `context` was printed, by selecting the current versions that `context`
 * covers. Returns undefined if the context is invalid.
 */
export function shownWith(
  context: string,
  { context: current, siblings }: Pick<Envelope, "context" | "siblings">,
): Shown | undefined {
  const token = withoutReadName(context);
  if (token === withoutReadName(current)) return { siblings, isWhole: true };
  const seen = peekContext(nodeText, Buffer.from(token, "base64url"));
  if (seen === undefined) return undefined;
  const clock = new Map(Object.entries(clockJson(seen.vector)));
  const shown = siblings.filter(({ dot }) => {
    const colon = dot.lastIndexOf(":");
    return (clock.get(dot.slice(0, colon)) ?? 0) >= Number(dot.slice(colon + 1));
  });
  // `isWhole` says whether all versions that the user saw still exist. The context's vector clock is the merge of their
  // clocks. So they do if each of its counters is reached by the clock of a version in `shown`. A version that has been
  // replaced leaves a counter that none of them reaches.
  const isWhole = clock.entries().every(([actor, n]) => shown.some((sibling) => (sibling.clock[actor] ?? 0) >= n));
  return { siblings: shown, isWhole };
}
