/**
 * The request that asks an owner of an eventually consistent key to run a named function on it, and its response
 * (decision 82).
 */
import { readFlags, writeFlags } from "./codec-parts.js";
import { reply, request } from "./descriptor.js";
import { readOperation, writeOperation, type OperationTag } from "./put-messages.js";

export interface RunFunction {
  readonly kind: "run-function";
  readonly id: Uint8Array;
  readonly name: string;
  readonly argument: Uint8Array;
  readonly operation: OperationTag | undefined;
}

export interface FunctionReply {
  readonly kind: "function-reply";
  readonly result: Uint8Array;
  /** True if this request was a retry, and an earlier attempt had already taken effect. */
  readonly isRepeat: boolean;
}

export const functionMessages = {
  "run-function": request<RunFunction>({
    number: 215,
    size: "any",
    carries: "no-state",
    check: ({ id }, valid) => valid.id(id),
    write(writer, { id, name, argument, operation }) {
      writer.blob(id);
      writer.string(name);
      writer.blob(argument);
      writeFlags(writer, operation !== undefined, operation?.maybeRetry === true);
      if (operation !== undefined) writeOperation(writer, operation);
    },
    read(reader) {
      const id = reader.blob();
      const name = reader.string();
      const argument = reader.blob();
      const has = readFlags(reader, 2);
      return {
        kind: "run-function",
        id,
        name,
        argument,
        operation: has(0) ? readOperation(reader, has(1)) : undefined,
      };
    },
  }),
  "function-reply": reply<FunctionReply>({
    number: 216,
    size: "any",
    write(writer, { result, isRepeat }) {
      writer.blob(result);
      writeFlags(writer, isRepeat);
    },
    read: (reader) => ({ kind: "function-reply", result: reader.blob(), isRepeat: readFlags(reader, 1)(0) }),
  }),
};
