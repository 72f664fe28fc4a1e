/**
 * Finds out who has sent a request to the DynamoDB API. If the cluster requires tokens, it verifies the AWS signature.
 */
import type { IncomingMessage } from "node:http";
import { everyone, type AccessControl, type Caller } from "@kvorum/core";
import { accessKeyOf, tokenIdOfKey } from "../model/access-keys.js";
import { DynamoError, UnconfirmedRefusal } from "../model/errors.js";
import { checkScope, checkSignature, readSignature, signerOf } from "./signature.js";

export interface Sender {
  readonly caller: Caller;
  readonly accessKeyId: string;
  readonly region: string;
}

/**
 * Authenticates a request in two steps. This call rejects an unknown access key, and a signature with a wrong time or
 * scope, so that the body of such a request is never read. The returned function verifies the signature over the body,
 * and only then gives the sender. Both throw DynamoError. `isConfirmed` says that this member has just synchronized
 * with a majority. Without that, a well-formed access key that it does not know gives an `UnconfirmedRefusal`, because
 * the key may be new. In a cluster that requires no tokens, every request is accepted.
 */
export function authenticate(
  access: AccessControl,
  request: IncomingMessage,
  isConfirmed: boolean,
): (body: Uint8Array) => Sender {
  const { authorization } = request.headers;
  if (!access.isRequired) {
    const { accessKeyId, region } = signerOf(authorization);
    return () => ({ caller: everyone, accessKeyId, region });
  }
  const { memberKey } = access;
  const audited = <T>(check: () => T): T => {
    try {
      return check();
    } catch (error) {
      if (error instanceof DynamoError && !(error instanceof UnconfirmedRefusal))
        access.denied({ door: "dynamodb", from: request.socket.remoteAddress, why: error.type });
      throw error;
    }
  };
  return audited(() => {
    const signature = readSignature(authorization);
    const { accessKeyId, region } = signature;
    const id = tokenIdOfKey(accessKeyId);
    const holder = access.holderOf(id ?? "");
    if (holder === undefined && id !== undefined && !isConfirmed) throw new UnconfirmedRefusal(unrecognized());
    if (holder === undefined || memberKey === undefined) throw unrecognized();
    const time = checkScope(signature, request, access.nowMs());
    return (body) =>
      audited(() => {
        const secret = accessKeyOf(memberKey, holder.record).secretAccessKey;
        checkSignature(signature, request, { time, body, secret });
        if (!holder.caller.isValid) throw unrecognized();
        return { caller: holder.caller, accessKeyId, region };
      });
  });
}

function unrecognized(): DynamoError {
  return new DynamoError("UnrecognizedClientException", "The security token included in the request is invalid.");
}
