/**
 * Amazon's Signature Version 4: reads which access key a request claims to be signed with, and verifies the signature
 * against the headers and the body as they arrived (I451).
 */
import { createHash, createHmac } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { isSameSecret } from "@kvorum/core";
import { DynamoError, echo } from "../model/errors.js";

export interface Signature {
  readonly accessKeyId: string;
  readonly region: string;
  /** The credential scope: `date/region/service/aws4_request`. */
  readonly scope: string;
  readonly signedHeaders: string;
  readonly hex: string;
}

export type SignedRequest = Pick<IncomingMessage, "method" | "url" | "headersDistinct">;

const ALGORITHM = "AWS4-HMAC-SHA256";
const CLOCK_WINDOW_MS = 15 * 60_000;
/**
 * The headers that a signature must cover. Otherwise a signed request could be replayed to another cluster, or as
 * another operation.
 */
const MUST_SIGN = ["host", "x-amz-target"];
const TIME = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/;
const SIGNER = /Credential=([^/]*)\/\d*\/([\w-]{1,64})\//;

const incomplete = (message: string): DynamoError => new DynamoError("IncompleteSignatureException", message);
const wrong = (message: string): DynamoError => new DynamoError("InvalidSignatureException", message);

/**
 * The access key and region that a request claims, unverified. A cluster that requires no authentication uses these
 * without any check of the signature.
 */
export function signerOf(authorization = ""): Pick<Signature, "accessKeyId" | "region"> {
  const [, accessKeyId = "", region = "us-east-1"] = SIGNER.exec(authorization) ?? [];
  return { accessKeyId, region };
}

/**
 * Parses the `Authorization` header.
 * @throws DynamoError if it is missing or incomplete
 */
export function readSignature(authorization: string | undefined): Signature {
  if (authorization?.startsWith(`${ALGORITHM} `) !== true)
    throw new DynamoError("MissingAuthenticationTokenException", "Request is missing Authentication Token");
  const parts = authorization.slice(ALGORITHM.length).split(/[,\s]+/);
  const [credential, signedHeaders, hex] = ["Credential", "SignedHeaders", "Signature"].map((name) => {
    const part = parts.find((each) => each.startsWith(`${name}=`));
    if (part === undefined) throw incomplete(`Authorization header requires '${name}' parameter.`);
    return part.slice(name.length + 1);
  }) as [string, string, string];
  const [accessKeyId = "", ...scope] = credential.split("/");
  if (scope.length !== 4)
    throw incomplete("Credential must have exactly 5 slash-delimited elements, e.g. keyid/date/region/service/term");
  return { accessKeyId, region: signerOf(authorization).region, scope: scope.join("/"), signedHeaders, hex };
}

/**
 * Rejects a signature for the faults that show before the body is read: its time is missing, invalid or more than 15
 * minutes from `nowMs`, its credential scope is not DynamoDB's for that day, or it does not cover the required headers.
 * Returns the request's time in the format in which it is signed, such as `20261226T131400Z`.
 * @throws DynamoError
 */
export function checkScope({ scope, signedHeaders }: Signature, request: SignedRequest, nowMs: number): string {
  const { "x-amz-date": [own] = [], date: [date] = [] } = request.headersDistinct;
  if (own === undefined && date === undefined)
    throw incomplete("Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header.");
  const signedMs = Date.parse((own ?? date ?? "").replace(TIME, "$1-$2-$3T$4:$5:$6Z"));
  if (Number.isNaN(signedMs)) throw incomplete(`Date must be in ISO-8601 'basic format'. Got '${own ?? date}'.`);
  const time = timeText(signedMs);
  const now = timeText(nowMs);
  if (signedMs < nowMs - CLOCK_WINDOW_MS)
    throw wrong(
      `Signature expired: ${time} is now earlier than ${timeText(nowMs - CLOCK_WINDOW_MS)} (${now} - 15 min.)`,
    );
  if (signedMs > nowMs + CLOCK_WINDOW_MS) {
    const latest = timeText(nowMs + CLOCK_WINDOW_MS);
    throw wrong(`Signature not yet current: ${time} is still later than ${latest} (${now} + 15 min.)`);
  }
  const [day, , service, terminator] = scope.split("/");
  if (day !== time.slice(0, 8))
    throw wrong(`Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP: '${time}'.`);
  if (service !== "dynamodb") throw wrong("Credential should be scoped to correct service: 'dynamodb'.");
  if (terminator !== "aws4_request")
    throw wrong(
      `Credential should be scoped with a valid terminator: 'aws4_request', not '${echo(terminator ?? "")}'.`,
    );
  const unsigned = MUST_SIGN.find((name) => !signedHeaders.split(";").includes(name));
  if (unsigned !== undefined) throw incomplete(`'${unsigned}' must be a 'SignedHeader' in the AWS Authorization.`);
  return time;
}

/**
 * Verifies the signature. The body's hash is computed here, because `x-amz-content-sha256` is only what the sender
 * claims.
 * @throws DynamoError
 */
export function checkSignature(
  signature: Signature,
  request: SignedRequest,
  signed: { readonly time: string; readonly body: Uint8Array; readonly secret: string },
): void {
  const { scope, signedHeaders } = signature;
  const [path = "", query = ""] = (request.url ?? "").split("?", 2);
  const headers = signedHeaders.split(";").map((name) => `${name}:${headerText(request, name)}\n`);
  const canonical = [
    request.method,
    path.replaceAll("%", "%25"),
    query === "" ? "" : queryText(query),
    headers.join(""),
    signedHeaders,
    sha256(signed.body),
  ];
  // Node.js decodes headers as Latin-1, so encoding them that way gives back the bytes that were signed.
  const text = [ALGORITHM, signed.time, scope, sha256(Buffer.from(canonical.join("\n"), "latin1"))].join("\n");
  const expected = hmac(signingKey(signed.secret, scope), text).toString("hex");
  if (!isSameSecret(Buffer.from(expected), Buffer.from(signature.hex)))
    throw wrong(
      "The request signature we calculated does not match the signature you provided. Check your AWS Secret Access " +
        "Key and signing method. Consult the service documentation for details.",
    );
}

function headerText({ headersDistinct }: SignedRequest, name: string): string {
  const values = Object.hasOwn(headersDistinct, name) ? headersDistinct[name] : undefined;
  return (values ?? []).map((value) => value.replaceAll(/[ \t]+/g, " ")).join(",");
}

function queryText(query: string): string {
  const pairs = query.split("&").map((pair) => (pair.includes("=") ? pair : `${pair}=`).replace("=", "\0"));
  return pairs.sort().join("&").replaceAll("\0", "=");
}

function signingKey(secret: string, scope: string): Buffer {
  return scope.split("/").reduce<Buffer>(hmac, Buffer.from(`AWS4${secret}`));
}

function hmac(key: Buffer, text: string): Buffer {
  return createHmac("sha256", key).update(text).digest();
}

function sha256(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replaceAll(/[-:]|\.\d+/g, "");
}
