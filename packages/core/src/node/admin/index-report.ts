/**
 * Lists the secondary indexes in a bucket's settings, and asks all members how far they have built them (I1006). For
 * each path that an index covers, it also counts how many documents in a sample have a value there, which reveals a
 * mistyped path (I1242).
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { bucketProblem } from "../../base/names.js";
import { all, waitFor, type Task } from "../../base/task.js";
import { valuesAt } from "../../queries/paths.js";
import type { IndexListQuery, IndexSample, IndexView } from "../api/bucket-indexes.js";
import { peerIdOf, type IndexReads, type ItemPage, type RangeReads } from "../api/ranges.js";
import type { ConfiguredIndex, ConfiguredIndexes } from "../order/configured-indexes.js";
import { documentIn } from "../order/document-indexes.js";
import { shownValues } from "../order/indexed-values.js";
import type { States } from "../replica/states.js";
import { checkUniqueness, type DuplicatesParts, type Uniqueness } from "../unique/duplicates.js";
import { allNames, type Members } from "./ask-members.js";
import { INDEXES_TOPIC, type ApiReports } from "./api-reports.js";

export interface IndexReportOptions extends Members {
  readonly configuredIndexes: Pick<ConfiguredIndexes, "named">;
  readonly indexes: Pick<IndexReads, "isReady">;
  readonly ranges: Pick<RangeReads, "scan">;
  readonly states: States;
  readonly apiReports: Pick<ApiReports, "gather">;
  readonly duplicates: DuplicatesParts;
}

/**
 * The longest wait for other members. One that hangs still seems alive for a while, and the console must not wait for
 * it.
 */
const ASK_MS = 1_000;

export function* indexReport(
  options: IndexReportOptions,
  { bucket, withSample = false }: IndexListQuery,
  timeoutMs: number,
): Task<Outcome<IndexView[]>> {
  const problem = bucketProblem(bucket);
  if (problem !== undefined) return fail("bad-parameter", problem);
  const named = options.configuredIndexes.named(bucket);
  if (named.length === 0) return ok([]);
  const askMs = Math.min(ASK_MS, timeoutMs);
  function* readiness({ name, definition, unique }: ConfiguredIndex): Task<Outcome<Uniqueness>> {
    const built = yield* waitFor<Outcome<boolean>>(`the owners to tell whether ${name} is built`, (done) =>
      options.indexes.isReady(bucket, peerIdOf(definition), askMs, done),
    );
    if (unique !== true || !built.ok || !built.value) return built;
    return yield* checkUniqueness(options.duplicates, bucket, name, timeoutMs / 2);
  }
  const [[reports, answers], samples] = yield* all([
    all([options.apiReports.gather(INDEXES_TOPIC + bucket, askMs), all(named.map(readiness))]),
    samplesOf(options, bucket, withSample ? named : [], askMs),
  ]);
  const views = named.map(({ name, paths = [], words, local = false, unique, definition }, at): IndexView => {
    const members = allNames(options).map((node) => ({
      node,
      progress: shareIn(reports.get(node), peerIdOf(definition)),
    }));
    const shares = members.flatMap(({ progress }) => progress ?? []);
    const progress = shares.reduce((sum, share) => sum + share, 0) / Math.max(1, shares.length);
    const answer = answers[at] as Outcome<Uniqueness>;
    return {
      name,
      paths,
      ...(words && { words }),
      local,
      ...(unique === true && { unique }),
      ...(answer.ok && typeof answer.value !== "boolean" && { duplicates: answer.value }),
      ready: answer.ok && answer.value === true,
      progress,
      members,
      ...(samples[at] && { sample: samples[at] }),
    };
  });
  return ok(views);
}

/**
 * Reads the bucket's first documents, and counts for each index how many have a value at each of its paths. The result
 * is empty if they cannot be read. This reads the documents rather than the index, so it works before the index is
 * built.
 */
function* samplesOf(
  { ranges, states }: IndexReportOptions,
  bucket: string,
  named: readonly ConfiguredIndex[],
  timeoutMs: number,
): Task<IndexSample[]> {
  if (named[0] === undefined) return [];
  const { definition } = named[0];
  const { primitives } = states;
  const page = yield* waitFor<Outcome<ItemPage>>(`documents of ${bucket}`, (done) =>
    ranges.scan({ bucket, limit: limits.indexSampleMax, orFewer: true }, { via: "node", timeoutMs }, done),
  );
  if (!page.ok) return [];
  const documents = page.value.items.map(({ got }) =>
    shownValues(primitives, states.decode(got.body), definition).map(
      (value) => documentIn(value, primitives.text) ?? null,
    ),
  );
  const isIndexed = (value: unknown): boolean => value !== undefined && typeof value !== "object";
  return named.map((index) => ({
    documents: documents.length,
    isWhole: page.value.cursor === null,
    withPath: index.shape.paths.map(
      (names) => documents.filter((shown) => shown.some((json) => valuesAt(json, names).some(isIndexed))).length,
    ),
  }));
}

/**
 * Extracts the build progress of one index, from 0 to 1, from a member's report. `json` maps index IDs to their
 * progress. Returns null if the member sent no valid report.
 */
function shareIn(json: string | undefined, id: string): number | null {
  try {
    const share = (JSON.parse(json ?? "") as Record<string, unknown>)[id];
    return typeof share === "number" ? Math.min(1, Math.max(0, share)) : 0;
  } catch {
    return null;
  }
}
