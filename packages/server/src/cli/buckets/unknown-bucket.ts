/**
 * Buckets need not be created, so a mistyped name looks like an empty bucket. The commands therefore print a hint if a
 * bucket is unknown, without changing their exit codes (I1243).
 */
import { bucketProblem, closest } from "@kvorum/core/checks";
import type { KvorumApi } from "../../rest-client/api.js";
import type { Cli, ClientOptions } from "../cli.js";
import { CliError, exitCodes, type ExitCode } from "../../terminal/exit.js";
import { printable } from "../../terminal/output.js";

interface BucketList {
  readonly buckets: readonly { readonly name: string; readonly table?: string }[];
  readonly partial?: boolean;
}

/**
 * The request for the list of buckets, which serves only to print a hint about a mistyped bucket name. It has a short
 * timeout, because such a hint is not worth a long wait for a member that hangs.
 */
const LIST_PATH = "/v1/buckets?timeout=500";

/**
 * The hint that a bucket's name may be mistyped. Buckets need not be created, so a wrong name would otherwise look like
 * an empty bucket. Undefined if the name is invalid or that of a DynamoDB table, if the bucket has keys or settings, or
 * if no complete list of buckets can be read. With `needsSimilar`, there is a hint only if another bucket has a similar
 * name: that is for a change of a bucket's settings, where a new name is no mistake in itself.
 */
export async function unknownBucketText(
  api: KvorumApi,
  bucket: string,
  needsSimilar = false,
): Promise<string | undefined> {
  if (bucketProblem(bucket) !== undefined) return undefined;
  const list = await api.json<BucketList>(LIST_PATH).catch(() => undefined);
  if (list?.buckets === undefined || list.partial === true) return undefined;
  if (list.buckets.some(({ name, table }) => name === bucket || table === bucket)) return undefined;
  const meant = closest(
    bucket,
    list.buckets.map(({ name, table }) => table ?? name),
  );
  if (meant === undefined && needsSimilar) return undefined;
  const advice =
    meant === undefined ? "kvorum buckets lists those with keys or settings" : `did you mean ${printable(meant)}?`;
  return `no bucket ${printable(bucket)} is known; ${advice}`;
}

export async function tellIfUnknown(cli: Cli, api: KvorumApi, bucket: string, needsSimilar = false): Promise<void> {
  const text = await unknownBucketText(api, bucket, needsSimilar);
  if (text !== undefined) cli.say(text);
}

/**
 * Returns the error of a command. If it is "not found" or "bad request", and the cluster's list of buckets shows that
 * this one has neither keys nor settings, a hint is appended that the bucket's name may be mistyped.
 */
export async function withBucketHint(api: KvorumApi, bucket: string, error: unknown): Promise<unknown> {
  if (!(error instanceof CliError) || (error.exit !== exitCodes.notFound && error.problem.status !== 400)) return error;
  const text = await unknownBucketText(api, bucket);
  if (text === undefined) return error;
  return new CliError(error.exit, { ...error.problem, detail: `${error.problem.detail} (${text})` });
}

/**
 * Runs `work` against the cluster like `cli.client`, for a command that reads a bucket. If the cluster's list of
 * buckets shows that this one has neither keys nor settings, it also tells the user that the name may be mistyped.
 */
export function readingBucket(
  cli: Cli,
  options: ClientOptions,
  bucket: string | undefined,
  work: (api: KvorumApi) => Promise<ExitCode | void>,
): Promise<void> {
  if (bucket === undefined) return cli.client(options, work);
  return cli.client(options, async (api) => {
    const exit = await work(api).catch(async (error: unknown) => {
      throw await withBucketHint(api, bucket, error);
    });
    await tellIfUnknown(cli, api, bucket);
    return exit;
  });
}
