/** Kvorum as users start it, in two ways on the same processes: through its client and over HTTP. */
import { bytes, connect } from "@kvorum/client";
import { clientTarget } from "../../../packages/server/dist/cli/bench/client-target.js";
import { BENCH_BUCKET } from "../../../packages/server/dist/cli/bench/cluster-setup.js";
import type { Target } from "../../../packages/server/dist/cli/bench/load.js";
import { recordKey, ValueSource } from "../../../packages/server/dist/cli/bench/workloads.js";
import { Cluster, until } from "../cluster.js";
import { repeat } from "../measure.js";
import { rows, type RowName, type Stage } from "../rows.js";
import { documentRows } from "./documents.js";
import { httpDocumentRows } from "./http-documents.js";
import { httpTarget } from "./http-target.js";
import { filledOnce, type System, type SystemOptions } from "./system.js";
import { putItemBody, Table } from "./table.js";

const DEFAULT_BUCKET = "bench-default";
const EXPIRY_BUCKET = "bench-expiry";
/** In seconds; longer than any run. */
const EXPIRY = { ttl: 86_400 };

/** Uses the engine of `KVORUM_ENGINE`, or the default one. */
export async function startKvorum(options: SystemOptions): Promise<readonly [client: System, http: System]> {
  const { valueBytes, records, members } = options;
  const name = "kvorum";
  const cluster = await Cluster.start(members, { hasDynamodb: true });
  const client = await connect(cluster.seeds, { name: "bench" });
  await client.configure(EXPIRY_BUCKET, { conflicts: "lww" });
  for (const member of cluster.names) {
    const settings = (): Promise<{ conflicts: string }> => cluster.json(member, `/v1/buckets/${EXPIRY_BUCKET}`);
    await until(`${member} knows ${EXPIRY_BUCKET}`, async () => (await settings()).conflicts === "lww");
  }

  const filled = (stage: Stage, target: Target): (() => Promise<Target>) =>
    filledOnce(`${name}, ${stage}`, target, options);
  const expiring = client.bucket(EXPIRY_BUCKET, { codec: bytes() });
  const overwriting = clientTarget(client, BENCH_BUCKET, valueBytes);
  const lww = filled("lww", overwriting);
  const byDefault = filled("default", clientTarget(client, DEFAULT_BUCKET, valueBytes));
  const table = new Table(cluster.dynamodbPorts);
  const items = filled("table", itemTarget(table, valueBytes));
  const documents = documentRows(name, client, options);
  let created: Promise<void> | undefined;
  let secondWriter: Target | undefined;
  const stages: Readonly<Record<Exclude<Stage, "documents">, () => Promise<Target>>> = {
    default: byDefault,
    siblings: async () => {
      await byDefault();
      return (secondWriter ??= clientTarget(await connect(cluster.seeds), DEFAULT_BUCKET, valueBytes));
    },
    consistent: filled("consistent", clientTarget(client, "bench-consistent", valueBytes, true)),
    table: () => (created ??= table.create()).then(items),
    expiry: filled("expiry", {
      ...clientTarget(client, EXPIRY_BUCKET, valueBytes),
      update: async (key, value) => void (await expiring.put(key, value, EXPIRY)),
    }),
    lww,
    down: async () => {
      await lww();
      await cluster.stop([`n${members}`]);
      await cluster.seenDown(`n${members}`);
      return overwriting;
    },
  };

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

  const prepare = async (row: RowName): Promise<Target | undefined> => {
    await repeat(Math.min(deleted, records), (number) => overwriting.update(recordKey(number), values.next()));
    deleted = 0;
    const { stage } = rows[row];
    if (stage === "documents") return documents[row]?.();
    const target = await stages[stage]();
    if (rows[row].isUpdate) return { ...target, update: (key, value) => target.modify(key, value) };
    return row === "delete" ? { ...target, update: deleteNext } : target;
  };

  const overHttp = {
    lww: httpTarget(cluster.urls, BENCH_BUCKET, valueBytes),
    default: httpTarget(cluster.urls, DEFAULT_BUCKET, valueBytes),
  };
  const documentsOverHttp = httpDocumentRows(cluster.urls);
  const prepareHttp = async (row: RowName): Promise<Target | undefined> => {
    const { isPlain, stage } = rows[row];
    if (stage === "table") return prepare(row);
    const target = isPlain ? overHttp[stage === "lww" ? "lww" : "default"] : documentsOverHttp[row];
    if (target !== undefined) await prepare(row);
    return target;
  };
  const prepareClient = async (row: RowName): Promise<Target | undefined> =>
    rows[row].stage === "table" ? undefined : prepare(row);
  const about = (how: string): string => `${how}; a write is flushed on 2 disks`;
  return [
    { name, about: about("through @kvorum/client"), servers: cluster, prepare: prepareClient },
    { name: `${name}-http`, about: about("over HTTP"), servers: cluster, prepare: prepareHttp },
  ];
}

function itemTarget(table: Table, valueBytes: number): Target {
  const note = "x".repeat(valueBytes);
  const update = async (key: string): Promise<void> =>
    void (await table.send("PutItem", putItemBody(`"user":{"S":"${key}"},"at":{"N":"0"}`, note)));
  const refuse = (): Promise<void> => Promise.reject(new Error("the table's only row is PutItem"));
  return { update, read: refuse, modify: refuse };
}
