/** A forwarded write with its second name, for which `put` has no place. */
import { request } from "../descriptor.js";
import { putMessages, type OperationTag, type PutCommand } from "../put-messages.js";

export interface AliasedPut {
  readonly kind: "aliased-put";
  readonly alias: NonNullable<OperationTag["alias"]>;
  readonly put: PutCommand;
}

export const aliasMessages = {
  "aliased-put": request<AliasedPut>({
    number: 229,
    protocol: 3,
    size: "any",
    carries: "no-state",
    write(writer, { alias, put }) {
      writer.raw(alias.id);
      writer.u64(alias.check);
      putMessages.put.write(writer, put);
    },
    read: (reader, protocol) => ({
      kind: "aliased-put",
      alias: { id: reader.raw(16), check: reader.u64() },
      put: putMessages.put.read(reader, protocol),
    }),
  }),
};

export function packAlias(put: PutCommand): PutCommand | AliasedPut {
  const alias = put.operation?.alias;
  return alias === undefined ? put : { kind: "aliased-put", alias, put };
}

export function unpackAlias({ alias, put }: AliasedPut): PutCommand {
  return { ...put, operation: put.operation && { ...put.operation, alias } };
}
