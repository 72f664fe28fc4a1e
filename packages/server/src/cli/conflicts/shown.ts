/**
 * Determines from a causal context which of a key's current versions the user has seen. `resolve` then chooses among
 * these, and keeps versions that were written later.
 */
import { clockJson, peekContext } from "@kvorum/core";
import { nodeText, withoutReadName } from "@kvorum/client/internal";
import type { Envelope, SiblingView } from "../../rest-client/envelope.js";

export interface Shown {
  /** The shown versions that still exist, in the order in which they were listed. */
  readonly siblings: readonly SiblingView[];
  /** Whether all shown versions still exist, so that their numbers are the same. */
  readonly isWhole: boolean;
}

/** Selects the current versions that `context` covers. Returns undefined if the context is invalid. */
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
  // All shown versions still exist if each entry of the context's clock is reached by the clock of a remaining one. A
  // dot that the context covers belongs either to a shown version, or to an older one, which a shown version's clock
  // then includes.
  const isWhole = [...clock].every(([actor, n]) => shown.some((sibling) => (sibling.clock[actor] ?? 0) >= n));
  return { siblings: shown, isWhole };
}
