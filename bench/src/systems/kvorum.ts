/** Kvorum as users start it, in two ways on the same processes: through its client and over HTTP. */
import { bytes } from "@kvorum/client";
import { clientTarget } from "../../../packages/server/dist/cli/bench/client-target.js";
import { BENCH_BUCKET } from "../../../packages/server/dist/cli/bench/cluster-setup.js";
import type { Target } from "../../../packages/server/dist/cli/bench/load.js";
import { recordKey, ValueSource } from "../../../packages/server/dist/cli/bench/workloads.js";
import { Cluster, until } from "../cluster.js";
import { repeat } from "../measure.js";
import { isLastWriteWins, rows, type RowName } from "../rows.js";
import { httpTarget } from "./http-target.js";
import { filledOnce, type System, type SystemOptions } from "./system.js";

const DEFAULT_BUCKET = "bench-default";
const EXPIRY_BUCKET = "bench-expiry";
/** In seconds; longer than any run. */
const EXPIRY = { ttl: 86_400 };

/** Uses the engine of `KVORUM_ENGINE`, or the default one. */
export async function startKvorum(options: SystemOptions): Promise<readonly [client: System, http: System]> {
  const { valueBytes, records, members } = options;
  const cluster = await Cluster.start(members);
  const client = await cluster.connect();
  await client.configure(EXPIRY_BUCKET, { conflicts: "lww" });
  for (const name of cluster.names) {
    const settings = (): Promise<{ conflicts: string }> => cluster.json(name, `/v1/buckets/${EXPIRY_BUCKET}`);
    await until(`${name} knows ${EXPIRY_BUCKET}`, async () => (await settings()).conflicts === "lww");
  }
  const expiring = client.bucket(EXPIRY_BUCKET, { codec: bytes() });
  const putExpiring = async (key: string, value: Uint8Array): Promise<void> =>
    void (await expiring.put(key, value, EXPIRY));
  const overwriting = clientTarget(client, BENCH_BUCKET, valueBytes);
  const lww = filledOnce("kvorum, last-write-wins", overwriting, options);
  const byDefault = filledOnce("kvorum, default bucket", clientTarget(client, DEFAULT_BUCKET, valueBytes), options);
  const expiry = filledOnce(
    "kvorum, with an expiry",
    { ...clientTarget(client, EXPIRY_BUCKET, valueBytes), update: putExpiring },
    options,
  );

  // Each delete removes a value that exists, so the deletes go through the keys in order, and the next round begins by writing those keys again.
  const deleting = client.bucket(BENCH_BUCKET, { codec: bytes() });
  const values = new ValueSource(valueBytes, 0);
  let deleted = 0;
  const deleteNext = async (): Promise<void> => {
    const key = recordKey(deleted % records);
    // With too few records for a round, the time of a delete includes a put.
    if (deleted++ >= records) await overwriting.update(key, values.next());
    await deleting.delete(key);
  };
  const restore = async (): Promise<void> => {
    await repeat(Math.min(deleted, records), (number) => overwriting.update(recordKey(number), values.next()));
    deleted = 0;
  };

  let secondWriter: Target | undefined;
  const prepare = async (row: RowName): Promise<Target> => {
    await restore();
    const { stage } = rows[row];
    const target = await (stage === "expiry" ? expiry() : isLastWriteWins(row) ? lww() : byDefault());
    if (stage === "siblings")
      return (secondWriter ??= clientTarget(await cluster.connect(), DEFAULT_BUCKET, valueBytes));
    if (stage === "down") {
      await cluster.stop([`n${members}`]);
      await cluster.seenDown(`n${members}`);
    }
    if (row === "update") return { ...target, update: (key, value) => target.modify(key, value) };
    return row === "delete" ? { ...target, update: deleteNext } : target;
  };

  const overHttp = {
    lww: httpTarget(cluster.urls, BENCH_BUCKET, valueBytes),
    default: httpTarget(cluster.urls, DEFAULT_BUCKET, valueBytes),
  };
  const prepareHttp = async (row: RowName): Promise<Target | undefined> => {
    if (!rows[row].isPlain) return undefined;
    await prepare(row);
    return isLastWriteWins(row) ? overHttp.lww : overHttp.default;
  };
  const durable = "a write is flushed on 2 disks";
  return [
    { name: "kvorum", about: `through @kvorum/client; ${durable}`, servers: cluster, prepare },
    { name: "kvorum-http", about: `over HTTP; ${durable}`, servers: cluster, prepare: prepareHttp },
  ];
}
