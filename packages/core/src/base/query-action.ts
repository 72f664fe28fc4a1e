/** What a request does with its query, and what the node must know of who sent it. */

/** Append only: the wire encodes the actions by position. */
export const queryActions = ["find", "count", "explain", "patch", "delete", "indexes"] as const;
export type QueryAction = (typeof queryActions)[number];

export function isBulk(action: QueryAction): action is "patch" | "delete" {
  return action === "patch" || action === "delete";
}

/** The caller of a query. The node that has checked the credential fills this in, so no client can send it. */
export interface Asker {
  /** The name of the token or the grant, to which idempotency keys are scoped. */
  readonly name: string;
  readonly isGrant: boolean;
  /** Whether the caller may not list and read all keys of the bucket. No global index is then read for it (I2913). */
  readonly isConfined: boolean;
  /** The size limit of the caller's grant for a patched value. */
  readonly valueBytesMax: number | undefined;
}
