/** Requests to the node that served the page. An answer that is an error becomes an {@link ApiError}, with the node's own words. */
import { withSchemaDigits } from "@kvorum/core/checks";
import { signal } from "@preact/signals";
import { forPeople, SAVED_BEFORE } from "./for-people.js";
import type { KeyName } from "./names.js";
import { needsToken, noteResponse, token } from "./token.js";

export interface Problem {
  /** The problem's name without its prefix, such as `quorum-not-met`; `unreachable` if there was no answer. */
  readonly code: string;
  readonly status: number;
  readonly detail: string;
  /** Whether a failed write may still take effect. */
  readonly effect?: "none" | "unknown" | undefined;
  /** For `bad-value`: what is wrong with the value, by JSON Pointer. */
  readonly issues?: readonly { readonly path: string; readonly message: string }[] | undefined;
}

export class ApiError extends Error {
  constructor(readonly problem: Problem) {
    super(problem.detail);
    this.name = "ApiError";
  }
}

export function hasCode(error: unknown, code: string): boolean {
  return error instanceof ApiError && error.problem.code === code;
}

/** The error of a write, which first says whether the write took effect. */
export function withEffect(error: unknown): Error {
  if (!(error instanceof ApiError) || error.problem.effect === undefined) return error as Error;
  const effect =
    error.problem.effect === "none" ? "Nothing was changed" : "The change may have been made, or may still take effect";
  return new Error(`${effect}: ${error.message}`);
}

export interface Ask {
  /** Empty values are left out. */
  readonly query?: Readonly<Record<string, string | number | undefined>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: BodyInit;
  readonly signal?: AbortSignal | undefined;
  /** Error statuses whose answer is wanted all the same: 404 for a key that may have no value. */
  readonly statuses?: readonly number[];
  /** Milliseconds until the node counts as unreachable; 0: no limit. */
  readonly timeoutMs?: number;
}

const NAME = "kvorum-name";
const TIMEOUT_MS = 15_000;
/** A browser removes these from a path, however they are encoded. The node would then blame a proxy. */
const DOT_SEGMENT = /\/\.\.?([/?]|$)/;

/** The user's name. It is stored with what they write, and shown to others. Empty: none was given. */
export const userName = signal(localStorage.getItem(NAME) ?? "");

export function setUserName(name: string): void {
  localStorage.setItem(NAME, name);
  userName.value = name;
}

/** The path of an API resource, each part encoded: `path("v1", "kv", bucket, key)`. */
export function path(...parts: readonly string[]): string {
  return parts.map(encodeURIComponent).join("/");
}

/** The path of a key or an item below `v1/kv` or `v1/conflicts`. */
export function keyPath(below: "kv" | "conflicts", { bucket, key, sort }: KeyName, ...more: readonly string[]): string {
  return path("v1", below, bucket, key, ...more) + (sort ? `?sort=${encodeURIComponent(sort)}` : "");
}

/** @throws ApiError if there is no answer, or one with a status other than 2xx, 300 and 304 */
export async function send(method: string, to: string, ask: Ask = {}): Promise<Response> {
  const { query = {}, headers = {}, body, statuses = [], timeoutMs = TIMEOUT_MS } = ask;
  if (DOT_SEGMENT.test(to)) {
    const detail = "a browser cannot send the names . and .. in a path: use the command line for this one";
    throw new ApiError({ code: "bad-parameter", status: 0, detail, effect: "none" });
  }
  // Each refused request would be a warning in the node's audit log.
  if (needsToken.peek())
    throw new ApiError({ code: "unauthorized", status: 401, detail: "sign in first", effect: "none" });
  const url = new URL(to, document.baseURI);
  for (const [name, value] of Object.entries(query))
    if (value !== undefined && value !== "") url.searchParams.set(name, String(value));
  const signals = [...(ask.signal ? [ask.signal] : []), ...(timeoutMs > 0 ? [AbortSignal.timeout(timeoutMs)] : [])];
  const authorization: Record<string, string> = token === "" ? {} : { Authorization: `Bearer ${token}` };
  const isChange = method !== "GET" && method !== "HEAD";
  const writer: Record<string, string> =
    isChange && userName.value !== "" ? { "Kvorum-Writer": encodeURIComponent(userName.value) } : {};
  // Behind a proxy, this shows the node that the path is unchanged. It also shows that the request is from the node's own
  // page, because browsers let no other page send this header.
  const forProxies = { "Kvorum-Path": `/${to.replace(/\?.*/, "")}` };
  let answer: Response;
  try {
    answer = await fetch(url, {
      method,
      headers: { ...authorization, ...writer, ...forProxies, ...headers },
      signal: AbortSignal.any(signals),
      cache: "no-store",
      ...(body !== undefined && { body }),
    });
  } catch (error) {
    if (ask.signal?.aborted) throw error;
    const detail = `${location.host} is not responding`;
    throw new ApiError({ code: "unreachable", status: 0, detail, effect: "unknown" });
  }
  noteResponse(answer.status);
  if (answer.ok || answer.status === 300 || answer.status === 304 || statuses.includes(answer.status)) return answer;
  throw new ApiError(await problemOf(answer));
}

/** The JSON document of the answer. */
export async function ask<T>(method: string, to: string, options: Ask = {}): Promise<T> {
  const text = await (await send(method, to, options)).text();
  return withSchemaDigits(JSON.parse(text) as T, text);
}

export function get<T>(to: string, options: Ask = {}): Promise<T> {
  return ask<T>("GET", to, options);
}

async function problemOf(answer: Response): Promise<Problem> {
  const text = await answer.text();
  try {
    const { type, detail, effect, issues } = JSON.parse(text) as Problem & { type: string };
    const code = type.replace(/^urn:kvorum:/, "");
    return {
      code,
      status: answer.status,
      detail: code === "context-used" ? SAVED_BEFORE : forPeople(detail),
      effect,
      issues,
    };
  } catch {
    return { code: "unknown", status: answer.status, detail: `${answer.status} ${answer.statusText}` };
  }
}
