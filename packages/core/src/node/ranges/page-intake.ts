/**
 * The first step of every range query, scan and index query: validates their common parameters, and determines where
 * the page begins.
 */
import { fail, type Outcome } from "../../base/failure.js";
import { isConsistentKind, type KeyKind } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { bucketProblem } from "../../base/names.js";
import { quorumArgProblem, quorumProblem } from "../../base/quorum-arg.js";
import { cutBehind, restAt, restOf, type ByteBounds } from "../../ordering/span.js";
import type { Reply } from "../api/api.js";
import type { Bounds, ItemPage, PageQuery, Segment } from "../api/ranges.js";
import type { RequestOptions } from "../api/request.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Intake } from "../requests/intake.js";
import { PageRead, type PageOrder, type PageReadParts } from "./page-read.js";

export interface PageIntakeParts extends PageReadParts {
  readonly intake: Pick<Intake, "takeValues">;
  readonly buckets: Pick<Buckets, "kindOf" | "configOf">;
}

export interface PagePlan extends Pick<PageOrder, "prefix" | "head" | "span"> {
  /** If set, the page begins after this position. */
  readonly after: Uint8Array | undefined;
}

interface PageReader {
  plan(kind: KeyKind): Outcome<PagePlan>;
  run(read: PageRead): void;
}

type Query = PageQuery & { readonly segment?: Segment | undefined };

const TOO_MANY_PAGES = fail(
  "overloaded",
  "this node holds too many bytes of pages for its --memory; try again shortly, or ask another node",
  "none",
  { retryAfterMs: limits.writeRetryMs },
);

export function takePage(
  parts: PageIntakeParts,
  query: Query,
  options: RequestOptions,
  reply: Reply<ItemPage>,
  reading: PageReader,
): void {
  const { environment, intake } = parts;
  const problem = problemOf(query, environment.identity.replicas);
  if (problem !== undefined) return reply(fail("bad-parameter", problem));
  // Plan the query only after `intake` has admitted it, because the plan depends on the bucket's kind. A node that has
  // just started may have outdated bucket settings, and `intake` delays requests while it catches up with the other
  // members.
  intake.takeValues(
    options,
    reply,
    (leftMs, answer) => beginPage(parts, query, { timeoutMs: leftMs, hangup: options.hangup }, answer, reading),
    ({ items }) => items.reduce((sum, { bytes }) => sum + bytes, 0),
  );
}

/** Plans a page and starts to read it. The request must already have been admitted by `Intake`. */
export function beginPage(
  parts: PageIntakeParts,
  query: PageOrder["query"],
  { timeoutMs, hangup }: Pick<PageOrder, "timeoutMs" | "hangup">,
  answer: Reply<ItemPage>,
  reading: PageReader,
): void {
  const { environment, buckets, held } = parts;
  const refuse = (detail: string): void => answer(fail("bad-parameter", detail));
  if (held.bytes > environment.settings.pagesBytesMax) return answer(TOO_MANY_PAGES);
  const kind = buckets.kindOf(query.bucket);
  const wrongR = isConsistentKind(kind) ? quorumProblem("r", query.r) : undefined;
  if (wrongR !== undefined) return refuse(wrongR);
  const plan = reading.plan(kind);
  if (!plan.ok) return answer(plan);
  const { prefix, head, after, span: whole } = plan.value;
  const rest = after === undefined ? whole : restOf(whole, cutBehind(whole, after));
  const span = query.cursor === undefined ? rest : restAt(rest, head, query.cursor);
  if (span === undefined) return refuse("the cursor is not one that such a read gave; start again without it");
  if (Math.max(span.from.length, span.to.length, prefix.length) > limits.boundBytesMax)
    return refuse(`a bound is longer than ${limits.boundBytesMax} bytes`);
  const r = query.r ?? buckets.configOf(prefix).r;
  reading.run(new PageRead(parts, { query, r, prefix, span, head, timeoutMs, hangup }, answer));
}

export function boundsOf({ prefix = "", start = "", end }: Bounds, encode: (text: string) => Uint8Array): ByteBounds {
  return { prefix: encode(prefix), start: encode(start), end: end === undefined ? undefined : encode(end) };
}

function problemOf({ bucket, limit, bytesMax = 1, r, segment }: Query, replicas: number): string | undefined {
  const isIn = (number: number, least: number, most: number): boolean =>
    Number.isInteger(number) && number >= least && number <= most;
  if (!isIn(limit, 1, limits.listLimitMax)) return `a page has 1-${limits.listLimitMax} items, not ${limit}`;
  if (!isIn(bytesMax, 1, Number.MAX_SAFE_INTEGER)) return `a page has at least 1 byte, not ${bytesMax}`;
  if (
    segment !== undefined &&
    !(isIn(segment.total, 1, limits.segmentsMax) && isIn(segment.index, 0, segment.total - 1))
  )
    return `a scan has 1-${limits.segmentsMax} segments, counted from 0, and no segment ${segment.index} of ${segment.total}`;
  return bucketProblem(bucket) ?? (r === undefined ? undefined : quorumArgProblem("r", r, replicas));
}
