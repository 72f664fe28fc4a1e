/**
 * `PUT /v1/conflicts/:bucket/:key`: stores the exported versions of a key as siblings again, in one write, as an import
 * does (I605).
 */
import { randomUUID } from "node:crypto";
import { checkPut, limits, withHistories, type GivenVersion, type Primitives, type Siblings } from "@kvorum/core";
import { expiring } from "../../../conflicts/decision-writes.js";
import type { Exchange } from "../exchange.js";
import { order } from "../keys/key-work.js";
import { valueIn } from "../keys/operation-body.js";
import { attemptOf, idempotencyKeyOf } from "../keys/write-headers.js";
import { keyNamesOf } from "../parameters.js";
import { ProblemError } from "../problem.js";
import type { Target } from "../target.js";
import { checkValueBytes } from "../user-share.js";
import { siblingsOrder } from "./schemas.js";
import { NodeFailure } from "../../../base/node-failure.js";

const NOT_TAKEN = ["kvorum-context", "kvorum-ttl", "kvorum-expires", "if-match", "if-none-match"];

export function putSiblings(exchange: Exchange, target: Target): void {
  const { api, request, caller } = exchange;
  const { headers } = request;
  const name = keyNamesOf(api, target);
  const foreign = NOT_TAKEN.find((header) => headers[header] !== undefined);
  if (foreign !== undefined)
    throw new ProblemError(
      "bad-parameter",
      `${foreign} is not accepted here: the body specifies what is replaced, and what expires`,
    );
  const key = idempotencyKeyOf(headers["idempotency-key"], api.limits);
  const isRetry = attemptOf(headers["kvorum-attempt"]) !== 1 && key !== undefined;
  // The body must have room for all siblings that a key can hold: one value (`valueBytesMax`), and other siblings of up
  // to `valueBytesCeiling` in total, which is the highest limit that can be configured for them. The size of two more
  // values is allowed for their merge metadata (`history`). The factor 1.5 is for base64 and JSON.
  const bytesMax = Math.ceil(1.5 * (3 * api.limits.valueBytesMax + limits.valueBytesCeiling));
  order(
    exchange,
    target,
    siblingsOrder,
    bytesMax,
    async (keys, { siblings, replace = false, restore = false }, writer) => {
      if (keys.keepsLastWrite(name.bucket))
        throw new ProblemError("bad-parameter", `the bucket ${name.bucket} keeps only the last write, and no siblings`);
      const versions = siblings.map(({ contentType, expires, history: text, ...encoded }) => {
        // The given content type is not passed to `valueIn`, which would accept only printable ASCII. An export has
        // each type as it was stored, even one that no HTTP header could carry.
        const { value = new Uint8Array(), contentType: guessed = "" } = valueIn(encoded);
        checkValueBytes(exchange, value);
        const history = text === undefined ? undefined : Buffer.from(text, "base64");
        const written = { value, contentType: contentType ?? guessed };
        if (!(restore && caller.may("configure", name.bucket))) {
          const checked = checkPut(api.primitives, api.node.bucketConfig(name.bucket), written);
          if (!checked.ok) throw new NodeFailure(checked.failure);
        }
        return { ...written, history, ...expiring(expires), writer };
      });
      const write = { versions, keepsOthers: !replace };
      const operation = `${caller.name}\n${key ?? randomUUID()}`;
      await keys.writeSiblings(name, write, { operation, check: checkOf(api.primitives, write), isRetry });
      const isIgnored =
        versions.some(({ history }) => history) && withHistories(versions, api.primitives) === undefined;
      return { stored: versions.length, ...(isIgnored && { historyIgnored: true }) };
    },
  );
}

/**
 * A 32-bit hash of the write's content, by which an idempotency key that is reused for another write is detected. It is
 * never 0, because 0 stands for a call that has no such hash.
 */
function checkOf(primitives: Primitives, { versions, keepsOthers }: Siblings): number {
  const add = (hash: bigint, { value, history, ...fields }: GivenVersion): bigint =>
    [Buffer.from(JSON.stringify({ ...fields, writer: undefined })), value, history].reduce(
      (seed, part) => (part === undefined ? seed : primitives.hash64(part, seed)),
      hash,
    );
  return Number(BigInt.asUintN(32, versions.reduce(add, BigInt(keepsOthers)))) || 1;
}
