/** A client's query with a filter, and the response. Its parts are JSON, in the form that the HTTP API has too. */
import { readGot, writeGot, type Got } from "./get-messages.js";
import { readQuorum, writeQuorum } from "./codec-parts.js";
import { clientRequest, declared, unserved } from "./descriptor.js";
import { fields, list, oneOf, optional, string, unsent, uvarint, type Field, type ValueOf } from "./fields.js";
import type { Keys } from "../base/names.js";
import { isBulk, queryActions, type Asker, type QueryAction } from "../base/query-action.js";
import type { QuorumArg } from "../base/quorum-arg.js";

const got: Field<Got> = { write: writeGot, read: readGot };
export const quorum: Field<QuorumArg | undefined> = { write: writeQuorum, read: readQuorum };

export const queryMessages = declared({
  /** A `limit` of 0 means that the caller gave no limit, and an empty `cursor` asks for the first page. */
  "client-query": clientRequest({
    number: 155,
    size: "list",
    needs: ["list", "read"],
    ...fields({
      bucket: string,
      action: oneOf(queryActions),
      key: optional(string),
      prefix: optional(string),
      body: string,
      limit: uvarint,
      r: quorum,
      w: quorum,
      cursor: string,
      declared: optional(string),
      writer: optional(string),
      asker: unsent<Asker>(),
    }),
  }),
  /** `summary` is a JSON object with all results other than whole items. `cursor` is empty after the last page. */
  "client-query-said": unserved({
    number: 156,
    size: "any",
    ...fields({
      items: list(fields({ key: string, sort: optional(string), got, cursor: string })),
      summary: string,
      cursor: string,
    }),
  }),
});

export type ClientQuery = ValueOf<(typeof queryMessages)["client-query"]>;

interface Scoped {
  readonly action: QueryAction;
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
}

/** A query of one collection reveals no other key, and so does not need the permission `list`. */
export function rightsToQuery({ action, key }: Scoped): readonly ("list" | "read" | "write")[] {
  const reading = key === undefined && action !== "indexes" ? (["list", "read"] as const) : (["read"] as const);
  return isBulk(action) ? [...reading, "write"] : reading;
}

export function keysToQuery({ action, key, prefix = "" }: Scoped): Keys {
  if (action === "indexes") return "none";
  return key === undefined ? { prefix } : { key };
}
