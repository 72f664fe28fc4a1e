/**
 * The building blocks for describing operations in the OpenAPI document: responses with JSON bodies or
 * errors.
 */
import type { DocumentName } from "../conflicts/schemas.js";
import { retryAfterHeader, type Header } from "./parameters.js";
import { PROBLEM_TYPE, problemKinds, type ProblemName } from "../problem.js";

export interface Response {
  readonly description: string;
  readonly headers?: Readonly<Record<string, Header>>;
  readonly content?: Readonly<Record<string, { readonly schema: Readonly<Record<string, unknown>> }>>;
}

export const read: ProblemName[] = ["bad-parameter", "overloaded", "quorum-not-met", "stopping", "storage-failed"];
export const write: ProblemName[] = [
  ...read,
  "bad-context",
  "too-many-siblings",
  "idempotency-mismatch",
  "clock-skew",
  "bucket-linked",
  "not-unique",
  "storage-full",
];

/**
 * The error responses of an operation in OpenAPI, by status: the named errors, and those for a missing or insufficient
 * token. Errors that have the same status share one response.
 */
export function problems(...names: readonly ProblemName[]): Record<string, Response> {
  const responses: Record<string, Response> = {};
  for (const name of [...names, "unauthorized", "forbidden"] as const) {
    const { status, title } = problemKinds[name];
    const earlier = responses[status]?.description;
    const description = `\`urn:kvorum:${name}\` ${title}`;
    responses[status] = {
      description: earlier === undefined ? description : `${earlier}. ${description}`,
      ...(status === 503 && { headers: { "Retry-After": retryAfterHeader } }),
      content: jsonContent("Problem", PROBLEM_TYPE),
    };
  }
  return responses;
}

export function withoutContent(responses: Readonly<Record<string, Response>>): Record<string, Response> {
  return Object.fromEntries(Object.entries(responses).map(([status, { content: _none, ...rest }]) => [status, rest]));
}

export function json(name: DocumentName, description: string): Response {
  return { description, content: jsonContent(name) };
}

export function plain(type: string, description: string): Response {
  return {
    description,
    content: { [type]: { schema: type.endsWith("json") ? { type: "object" } : { type: "string" } } },
  };
}

/**
 * The content of a binary body. `application/octet-stream` comes first, because client generators know bytes only under
 * that type, and parse a response as the first type that they know.
 */
export function bytesContent(...otherTypes: readonly string[]): NonNullable<Response["content"]> {
  const types = ["application/octet-stream", ...otherTypes];
  return Object.fromEntries(types.map((type) => [type, { schema: { type: "string", format: "binary" } }]));
}

export function jsonContent(name: DocumentName, type = "application/json"): NonNullable<Response["content"]> {
  return { [type]: { schema: referenceTo(name) } };
}

export function oneOf(...names: readonly DocumentName[]): NonNullable<Response["content"]> {
  return { "application/json": { schema: { oneOf: names.map(referenceTo) } } };
}

export function referenceTo(name: DocumentName): { readonly $ref: string } {
  return { $ref: `#/components/schemas/${name}` };
}
