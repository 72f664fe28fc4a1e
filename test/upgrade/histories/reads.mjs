/** What a build reads for a history, through its client and through its node. A release and today's build run the same code. */
import { ask } from "../features.mjs";
import { TABLE } from "./buckets.mjs";

/** When the histories are read, in milliseconds after their last write: before any value has expired, and after some have. */
export const MOMENTS = { soon: 60_000, later: 86_400_000 };

const questionsOf = (paths = []) =>
  paths.map(({ path, kind, ancestor, candidates }) => ({
    path,
    kind,
    ancestor,
    candidates: candidates.map(({ value }) => value ?? null),
  }));

async function overHttp(site, bucket, key, siblings) {
  const reply = await fetch(`${site.http}/v1/kv/${bucket}/${key}?r=all&siblings=${siblings}`, {
    headers: { accept: "application/vnd.kvorum+json" },
  });
  const found = await reply.json();
  if (reply.status >= 400 && reply.status !== 404) throw new Error(`${bucket}/${key}: ${JSON.stringify(found)}`);
  return reply.status === 404 ? undefined : found;
}

function throughClient({ client, kv }, bucket, key, resolve) {
  return kv
    .bucket(bucket, { codec: client.json(), resolve })
    .get(key, { r: "all" })
    .then(
      (found) => found && { value: found.value, expires: found.expires },
      (error) => {
        if (error.code !== "conflict") throw error;
        return { questions: questionsOf(error.paths) };
      },
    );
}

/** `site`: `{ client, kv, http, dynamodb }`. `hasDocuments`: whether the release that wrote the history has them. */
export async function readingOf(site, { bucket, key }, hasDocuments) {
  if (bucket === TABLE) return await ask(site, "GetItem", { TableName: TABLE, Key: { id: { S: key } } });
  const merge = await overHttp(site, bucket, key, "merge");
  const threeWay = await throughClient(site, bucket, key, site.client.resolvers.threeWay());
  const newest = await throughClient(site, bucket, key, site.client.resolvers.lww());
  // This read comes last, because it has the merge written back.
  const document = hasDocuments ? await site.kv.documents(bucket).get(key, { r: "all" }) : undefined;
  const reading = {
    siblings: merge?.siblings.map(({ value, expires }) => ({ value, expires })),
    merge: merge && { value: merge.merged, questions: questionsOf(merge.paths) },
    threeWay,
    newest,
    document: document && {
      value: document.value,
      expires: document.expires,
      questions: questionsOf(document.questions),
    },
  };
  // As it is stored: without the members that are undefined.
  return JSON.parse(JSON.stringify(reading));
}

/** Runs `each` for some items at a time, and returns the results in their order. */
export async function inBatches(items, each) {
  const results = [];
  for (let from = 0; from < items.length; from += 16)
    results.push(...(await Promise.all(items.slice(from, from + 16).map(each))));
  return results;
}
