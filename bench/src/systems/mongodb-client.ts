/** The part of MongoDB's driver that the benchmarks use, and a replica set whose writes are as durable as Kvorum's. */
import { load } from "./peer.js";

const SELECTION_MS = 60_000;

export interface MongoCollection {
  createIndex(keys: object): Promise<unknown>;
  insertOne(document: object): Promise<unknown>;
  findOne(filter: object, options?: object): Promise<object | null>;
  find(filter: object, options: object): { toArray(): Promise<object[]> };
  findOneAndUpdate(filter: object, update: object, options: object): Promise<object | null>;
  replaceOne(filter: object, document: object, options?: object): Promise<{ readonly matchedCount: number }>;
}
interface MongoSession {
  withTransaction(work: () => Promise<void>): Promise<unknown>;
}
export interface MongoClient {
  db(name: string): { command(command: object): Promise<unknown>; collection(name: string): MongoCollection };
  withSession(work: (session: MongoSession) => Promise<unknown>): Promise<unknown>;
  close(): Promise<void>;
}
interface MongoLibrary {
  readonly MongoClient: { connect(url: string, options: object): Promise<MongoClient> };
}

export function mongoMember(base: number, i: number): { readonly _id: number; readonly host: string } {
  return { _id: i, host: `127.0.0.1:${base + i}` };
}

/** Makes the running servers a replica set, and connects to it. */
export async function startReplicaSet(base: number, nodes: readonly number[]): Promise<MongoClient> {
  const library = (await load("mongodb")) as MongoLibrary;
  const members = nodes.map((i) => mongoMember(base, i));
  const founder = await library.MongoClient.connect(`mongodb://127.0.0.1:${base}`, { directConnection: true });
  await founder.db("admin").command({ replSetInitiate: { _id: "bench", members } });
  await founder.close();
  return library.MongoClient.connect(`mongodb://${members.map(({ host }) => host).join()}`, {
    replicaSet: "bench",
    serverSelectionTimeoutMS: SELECTION_MS,
    writeConcern: { w: "majority", journal: true },
    readConcern: { level: "majority" },
  });
}
