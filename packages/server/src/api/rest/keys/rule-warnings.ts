/**
 * Warns an HTTP client if a merge rule of the bucket cannot apply to the value that it has written, as a rule for
 * numbers cannot to a string. The warning goes into the response's header `Kvorum-Warning`, and into the log if it is
 * new (I1482). To save CPU, very large values are not checked, and in a busy bucket only some are.
 */
import type { PutCommand, PutDone } from "@kvorum/core";
import type { Exchange } from "../exchange.js";
import { siblingsOf } from "./envelope.js";

type Written = Pick<PutCommand, "value" | "contentType" | "patch" | "document">;

/**
 * The limits for the number and the length of a response's `Kvorum-Warning` headers, which name merge rules that do not
 * fit the written value. Proxies reject responses whose headers take more than a few kilobytes.
 */
const HEADERS_MAX = 3;
const HEADER_CHARS_MAX = 600;
/**
 * Written values are checked, to warn the client if a merge rule of the bucket cannot apply to them. A value above this
 * size is not checked, because parsing it on the main thread would hold up other requests.
 */
const VALUE_BYTES_MAX = 1024 * 1024;

export function warnOfRules({ api, response }: Exchange, bucket: string, what: Written, done: PutDone): void {
  const warnings = api.ruleCheck.warnings(bucket, api.node.bucketConfig(bucket), () => {
    const { document, patch, contentType } = what;
    const isComputed = document?.action === "patch" || document?.action === "decide";
    const merged = isComputed && done.after ? siblingsOf(api.primitives, done.after).at(-1) : undefined;
    const value = isComputed ? merged?.value : patch === undefined ? what.value : done.value;
    if (value === undefined || value.length > VALUE_BYTES_MAX) return undefined;
    return { value, contentType: (patch ?? merged) === undefined ? contentType : "application/json" };
  });
  for (const { text, isNew } of warnings)
    if (isNew) api.log("warn", "merge rule does not apply", { bucket, why: text });
  if (warnings.length === 0 || response.headersSent) return;
  // The writes of a batch share one response, so the warnings of its earlier writes are kept.
  const earlier = (response.getHeader("Kvorum-Warning") ?? []) as readonly string[];
  const all = new Set([...earlier, ...warnings.map(({ text }) => asHeader(text))]);
  response.setHeader("Kvorum-Warning", [...all].slice(0, HEADERS_MAX));
}

function asHeader(text: string): string {
  const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return text.replace(/[^ -~]/g, escaped).slice(0, HEADER_CHARS_MAX);
}
