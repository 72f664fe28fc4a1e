/**
 * A write that a member forwards together with its `alias`: the operation id and checksum that release 0.2 would have
 * derived for it. With those, a retry is recognised even if its first attempt ran before the upgrade from 0.2. It is a
 * separate message because `put` has no field for the alias.
 */
import { declared, request } from "../descriptor.js";
import { fields, u64, type Field, type ValueOf } from "../fields.js";
import { putMessages, type PutCommand } from "../put-messages.js";

const operationId: Field<Uint8Array> = { write: (writer, id) => writer.raw(id), read: (reader) => reader.raw(16) };

export const aliasMessages = declared({
  "aliased-put": request({
    number: 229,
    protocol: 3,
    size: "any",
    carries: "no-state",
    ...fields({ alias: fields({ id: operationId, check: u64 }), put: putMessages.put }),
  }),
});

export type AliasedPut = ValueOf<(typeof aliasMessages)["aliased-put"]>;

export function packAlias(put: PutCommand): PutCommand | AliasedPut {
  const alias = put.operation?.alias;
  return alias === undefined ? put : { kind: "aliased-put", alias, put };
}

export function unpackAlias({ alias, put }: AliasedPut): PutCommand {
  return { ...put, operation: put.operation && { ...put.operation, alias } };
}
