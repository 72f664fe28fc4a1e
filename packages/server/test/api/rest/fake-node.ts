/** A fake node for tests of the HTTP server. It gives the test's answers and records what it was asked. */
import type {
  JobsView,
  BucketChange,
  BucketConfig,
  BucketCount,
  ChangeView,
  ClientPuts,
  ClusterView,
  ConflictViews,
  DigestsView,
  Explanation,
  GetCommand,
  Got,
  KeyId,
  KeyPage,
  MemberChange,
  NodeApi,
  NodeStats,
  OperationTag,
  Outcome,
  PlaceView,
  PutCommand,
  PutDone,
  ClientPutsSaid,
  RemovalView,
  RepairView,
  Reports,
  ValueHistory,
  RiskView,
  StayView,
  Reply,
  RequestOptions,
  RingView,
} from "@kvorum/core";
import { fail, keyIdOf, keyIdOfBytes, ok, Request } from "@kvorum/core";
import { testPrimitives } from "../../../../core/test/primitives.js";

export const nothing: Got = {
  kind: "got",
  body: new Uint8Array(0),
  context: new Uint8Array(0),
  needed: 2,
  received: 2,
  fallbacks: 0,
};

export const done: PutDone = {
  kind: "put-done",
  context: Uint8Array.of(1, 2, 3),
  siblings: 1,
  needed: 2,
  received: 2,
  fallbacks: 0,
};

export const clusterView: ClusterView = {
  cluster: "00112233445566ff",
  node: "n1",
  partitions: 256,
  replicas: 3,
  settled: true,
  underReplicated: true,
  isolated: false,
  members: [
    {
      name: "n1",
      address: "127.0.0.1:7401",
      http: "127.0.0.1:7400",
      zone: "z",
      status: "up",
      ownership: 1,
      hints: 0,
      exposed: false,
      version: "0.1.0",
      phi: null,
      heardMsAgo: null,
      why: "this node",
    },
  ],
  transfers: [],
  hints: { count: 0, bytes: 0, oldest: null },
  tombstones: { count: 0, reaped: 0, oldest: null },
};

type List = Parameters<NodeApi["listKeys"]>[0];
type ConflictList = Parameters<NodeApi["listConflicts"]>[0];

/** Each request is recorded in one of the lists. The answers are fields that a test sets before. */
export class FakeNode implements NodeApi {
  readonly links = { list: () => [], nowMs: () => 0 };
  readonly subscriptions = { own: () => [] };
  readonly gets: { readonly command: GetCommand; readonly timeoutMs: number }[] = [];
  readonly puts: { readonly command: PutCommand; readonly timeoutMs: number }[] = [];
  readonly operations: { readonly idempotencyKey: string; readonly attempt: number | undefined }[] = [];
  readonly lists: (List | ConflictList)[] = [];
  readonly explained: string[] = [];
  readonly cuts: NodeApi["cuts"] = {
    take: (reply) => reply(ok({ id: 1, members: ["n1", "n2"], missing: [], consistent: true })),
  };
  /** Two members: this one, and n2, which reports the same. */
  readonly valueHistory: ValueHistory = { read: (_id, _timeoutMs, reply) => reply({ ok: true, value: [] }) };
  readonly apiReports: Reports = {
    source: () => undefined,
    ask(topic, _timeoutMs, reply) {
      const report = this.source(topic) ?? "";
      reply(ok(new Map(["n1", "n2"].map((name) => [name, report]))));
    },
  };
  repairs = 0;

  got: Outcome<Got> = ok(nothing);
  put_: Outcome<PutDone> = ok(done);
  /** If set, replies are stored here, and the test sends them by calling them. */
  waiting: (() => void)[] | undefined;
  keyPage: Outcome<KeyPage> = ok({ keys: ["a", "b"], cursor: null });
  conflictPage: Outcome<ConflictViews> = ok({ conflicts: [], cursor: null, total: 0 });
  config: BucketConfig = { n: 3, r: "quorum", w: "quorum", conflicts: "siblings" };
  isReady = true;
  nodeStats: NodeStats = {
    faults: {
      "request-failed": 0,
      "message-failed": 0,
      "disk-full": 3,
      "fact-skipped": 0,
      "majority-lost": 0,
      "memory-full": 0,
    },
    members: { up: 2, suspect: 0, down: 1, joining: 0, leaving: 0 },
    settled: true,
    backgroundBytesPerSecond: 1_000,
    backgroundWaiting: 0,
    diskStalledMs: 0,
    slowByMember: new Map(),
    clockAheadMs: 0,
    orderBuilt: 1,
    readRepairs: 1,
    gossipBytesSent: 2,
    antiEntropyBytesSent: 11,
    antiEntropyKeysRepaired: 12,
    healedRecords: 13,
    lostRecords: 14,
    treeMismatches: 15,
    damagedRecords: 3,
    scrubbedRecords: 9,
    divergentStates: 4,
    siblingWarnings: 5,
    retiredActors: 6,
    uncertainRetries: 0,
    mergedUpdates: 0,
    journalBytes: 0,
    journalKeptMs: 600_000,
    consensus: {
      terms: 3,
      takeovers: 2,
      outranked: 1,
      rounds: 9,
      readRounds: 1,
      contended: 4,
      conditionsFailed: 5,
      writeBacks: 0,
      repeats: 0,
      unsettled: 0,
    },
    watch: { watchers: 0, bufferBytes: 0, changesSent: 0, reads: 0, resets: 0 },
    shares: { users: 0, waiting: 0, delayed: 0, refused: { watches: 3 } },
    transactions: { committed: 0, refused: 0, waits: 0, conflicts: 0, wounds: 0, takeovers: 0 },
    conflicts: 7,
    liveKeys: 8,
    transferKeys: 10,
    requestsInFlight: 9,
    hintsPending: 11,
    hintBytes: 12,
    oldestHintAgeMs: 13_500,
    hintsReplayed: 14,
    hintsRefused: 15,
    hintsLost: 16,
    tombstones: 10,
    tombstonesReaped: 11,
    oldestTombstoneMs: 12_000,
  };

  contextOfNothing(): Uint8Array {
    return Uint8Array.of(9);
  }

  keyOf(bucket: string, key: string): KeyId {
    return keyIdOf(testPrimitives, 256, bucket, key);
  }

  readonly names = {
    transaction: (_token: string, command: unknown) => command,
    keyedPut: (token: string, put: PutCommand, idempotencyKey: string, attempt?: number): PutCommand => {
      this.operations.push({ idempotencyKey: token + idempotencyKey, attempt });
      return { ...put, operation: this.operationOf(idempotencyKey, put, attempt) };
    },
  };

  operationOf(_idempotencyKey: string, _write: unknown, attempt?: number): OperationTag {
    return { id: new Uint8Array(16).fill(7), check: 7n, maybeRetry: attempt !== 1 };
  }

  request(id: Uint8Array, { via, timeoutMs, explain = false }: RequestOptions): Request {
    const key = keyIdOfBytes(testPrimitives, 256, id);
    const placement = { epoch: 1, phase: 3, reads: ["n1"], readsRemoved: 0, writes: [["n1"]], all: ["n1"] } as const;
    return new Request(key, placement, via, 0, timeoutMs, Infinity, explain, () => {});
  }

  getExpired: NodeApi["getExpired"] = (_request, reply) => reply(ok([]));

  get(request: Request, command: GetCommand, reply: Reply<Got>): void {
    this.gets.push({ command, timeoutMs: request.deadlineAtMs });
    this.#answer(reply, () => this.got);
  }

  put(request: Request, command: PutCommand, reply: Reply<PutDone>): void {
    this.puts.push({ command, timeoutMs: request.deadlineAtMs });
    const { put_: done } = this;
    this.#answer(reply, () =>
      command.document !== undefined && done.ok ? ok({ ...done.value, after: nothing }) : this.put_,
    );
  }

  putMany({ entries }: ClientPuts, _timeoutMs: number, reply: Reply<ClientPutsSaid>): void {
    reply(ok({ kind: "client-puts-said", results: entries.map(() => "stored"), receipts: [] }));
  }

  listKeys(query: List, _timeoutMs: number, reply: Reply<KeyPage>): void {
    this.lists.push(query);
    reply(this.keyPage);
  }

  listConflicts(query: ConflictList, _timeoutMs: number, reply: Reply<ConflictViews>): void {
    this.lists.push(query);
    reply(this.conflictPage);
  }

  listBuckets(_timeoutMs: number, reply: Reply<readonly BucketCount[]>): void {
    reply(ok([{ name: "carts", keys: 2, total: 2, estimated: false }]));
  }

  bucketConfig(): BucketConfig {
    return this.config;
  }

  setBucketConfig(_bucket: string, config: BucketChange, reply: Reply<BucketConfig>): void {
    const { ttl, ...rest } = { ...this.config, ...config };
    this.config = { ...rest, ...(typeof ttl === "number" && { ttl }) };
    reply(ok(this.config));
  }

  deleteBucket(_bucket: string, reply: Reply<BucketConfig>): void {
    this.config = { n: 3, r: "quorum", w: "quorum", conflicts: "siblings" };
    reply(ok(this.config));
  }

  explain(id: Uint8Array, _timeoutMs: number, reply: Reply<Explanation>): void {
    this.explained.push(Buffer.from(id).toString());
    const replica = {
      node: "n1",
      role: "primary",
      status: "up",
      reply: "not-found",
      digest: null,
      siblings: [],
    } as const;
    reply(ok({ partition: 1, preferenceList: ["n1"], coordinator: "n1", replicas: [replica], agree: true }));
  }

  place(id: Uint8Array): PlaceView {
    this.explained.push(Buffer.from(id).toString());
    return { partition: 1, preferenceList: ["n1"], fallbacks: [] };
  }

  ringView(): RingView {
    return { version: "1", partitions: [{ partition: 0, owners: ["n1"] }] };
  }

  planChange(change: MemberChange, reply: Reply<ChangeView>): void {
    reply(this.#changed(change.change, change.name));
  }

  cancelLeave(name: string, reply: Reply<StayView>): void {
    reply({ ok: true, value: { name, wasLeaving: false } });
  }

  leave(name: string, reply: Reply<ChangeView>): void {
    reply(this.#changed("leave", name));
  }

  remove(name: string, { force, loseWrites }: Record<string, boolean>, reply: Reply<RemovalView>): void {
    if (!force && !loseWrites) return reply(fail("member-alive", `${name} is up`));
    const moved = this.#changed("remove", name);
    reply(moved.ok ? ok({ ...moved.value, keysBelowN: 7, partitionsAtRisk: 0 }) : moved);
  }

  #changed(change: ChangeView["change"], name: string): Outcome<ChangeView> {
    if (name === "nobody") return fail("not-found", `${name} is no member`);
    const moved = { partitions: 3, keys: 40, bytes: 5_000 };
    const rest = {
      replicas: 3,
      arrivals: [{ to: "n1", ...moved }],
      fewestReplicas: 2,
      fewestAfter: 3,
      expectedMs: 1_000,
      unreached: [],
    };
    return ok({ change, name, ...moved, ...rest });
  }

  risk(_timeoutMs: number, reply: Reply<RiskView>): void {
    reply(
      ok({
        ok: false,
        lines: ["n3 is down"],
        membersDown: ["n3"],
        wrongClocks: [],
        underReplicated: { partitions: 64, fewest: 2, partition: 0 },
        hints: { count: 1, oldestAgeMs: 5_000, on: "n2" },
        compared: { stale: 0, longestAgoMs: 61_000 },
        tombstones: { count: 2, oldest: { bucket: "b", key: "k", since: 1, why: "n3 is away", on: "n1" } },
        conflicts: 0,
        damaged: 0,
        faults: [],
      }),
    );
  }

  repair(reply: Reply<RepairView>): void {
    this.repairs++;
    this.repairStatus(reply);
  }

  repairStatus(reply: Reply<RepairView>): void {
    const counts = { exchanges: 1, keysRepaired: 2, bytesSent: 300, finishedAt: null, done: 0, total: 1 };
    const running = this.repairs > 0;
    reply(ok({ running, ...counts, members: [{ node: "n1", reached: true, running, ...counts }] }));
  }

  jobs(_timeoutMs: number, reply: Reply<JobsView>): void {
    const job = { name: "reaper", waitsFor: "n2", since: 1, tasks: 1, lastFailure: { reason: "n2 is down", at: 1 } };
    reply(ok({ members: [{ node: "n1", state: "reported", jobs: [job] }] }));
  }

  digests(): DigestsView {
    return { partitions: { "17": "00000000000000ff" } };
  }

  cluster(): ClusterView {
    return clusterView;
  }

  confirm(_timeoutMs: number, reply: Reply<true>): void {
    reply({ ok: true, value: true });
  }

  knowsBucket(): boolean {
    return true;
  }

  isCaughtUp(): boolean {
    return true;
  }

  readonly attempts: NodeApi["attempts"] = { refusalOfChange: () => undefined, screenWrite: (_, then) => then() };

  whenCaughtUp(run: () => void): void {
    run();
  }

  orderProgress(): undefined {}

  ready(): boolean {
    return this.isReady;
  }

  stats(): NodeStats {
    return this.nodeStats;
  }

  /** `bucket/key` of the last read or write. */
  get lastId(): string {
    const { command } = [...this.gets, ...this.puts].at(-1) as { command: GetCommand | PutCommand };
    return Buffer.from(command.id).toString();
  }

  #answer<T>(reply: Reply<T>, outcome: () => Outcome<T>): void {
    if (this.waiting === undefined) reply(outcome());
    else this.waiting.push(() => reply(outcome()));
  }
}
