/** The bucket `b` of a test cluster as a consistent one. */
import type { Outcome } from "../../../src/base/failure.js";
import { idOf } from "../../../src/base/key-id.js";
import type * as api from "../../../src/node/api/api.js";
import type { RecordKey } from "../../../src/ports/storage.js";
import type { PutCommand, PutDone } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import type { TestCluster } from "../cluster.js";
import { valueOf } from "./register-cluster.js";

export class ConsistentBucket {
  constructor(readonly cluster: TestCluster) {}

  static in(cluster: TestCluster): ConsistentBucket {
    const bucket = new ConsistentBucket(cluster);
    valueOf(bucket.create("n1"));
    return bucket;
  }

  create(name: string, more: api.BucketChange = {}): Outcome<api.BucketConfig> {
    return this.configure(name, { consistency: "consistent", ...more });
  }

  configure(name: string, change: api.BucketChange): Outcome<api.BucketConfig> {
    return this.cluster.wait((done) => this.cluster.node(name).setBucketConfig("b", change, done));
  }

  drop(name: string): void {
    valueOf(this.cluster.wait<Outcome<unknown>>((done) => this.cluster.node(name).deleteBucket("b", done)));
  }

  id(key: string): Uint8Array {
    return idOf(testPrimitives, "b", key, "consistent");
  }

  place(key: string): RecordKey {
    const { id, hash, partition } = this.cluster.node("n1").keyOfId(this.id(key));
    return { partition, hash, key: id };
  }

  put(name: string, key: string, value: string | undefined, more: Partial<PutCommand> = {}): Outcome<PutDone> {
    return this.cluster.put(name, key, value, { id: this.id(key), ...more });
  }

  get(name: string, key: string): string | undefined {
    return this.cluster.values(name, key, { id: this.id(key) })[0];
  }

  list(name: string): Outcome<api.KeyPage> {
    const query = { bucket: "b", prefix: "", limit: 100 };
    return this.cluster.wait((done) => this.cluster.node(name).listKeys(query, 5_000, done));
  }

  keys(name: string): string[] {
    return valueOf(this.list(name)).keys.toSorted();
  }

  /** What each owner holds of the key, by name. */
  held(key: string): Record<string, api.ReplicaView> {
    const node = this.cluster.node("n1");
    const { replicas } = valueOf<api.Explanation>(this.cluster.wait((done) => node.explain(this.id(key), 1_000, done)));
    return Object.fromEntries(replicas.map((replica) => [replica.node, replica]));
  }

  isStored(name: string, key: string): boolean {
    const { storage } = this.cluster.member(name);
    return this.cluster.wait<{ kind: string }>((done) => storage.get(this.place(key), done)).kind !== "absent";
  }

  /** Cuts a member off from all others. The returned function ends that. */
  isolate(name: string): () => void {
    const others = [...this.cluster.members.keys()].filter((other) => other !== name);
    for (const other of others) this.cluster.cut(name, other);
    return () => others.forEach((other) => this.cluster.heal(name, other));
  }
}
