/**
 * Reads and writes a bucket's keys in bulk over the peer protocol, directly at their owners. To replace a value in an
 * eventually consistent bucket, a write must first read the key's causal context. A large import lists the bucket's
 * keys once, so that it can skip that read for new keys.
 */
import type { ItemKey, Key } from "@kvorum/client";
import { isUtf8 } from "node:buffer";
import { setImmediate as nextTurn } from "node:timers/promises";
import {
  keyedHash,
  KvorumError,
  listValues,
  nodeText,
  PutBatches,
  RawClient,
  type RawSibling,
  RetryingTransport,
  type ValuePage,
} from "@kvorum/client/internal";
import { compareAge, historiesOf, NO_CHANGES, type ClusterView } from "@kvorum/core";
import { exportedVersions } from "../values/exported-versions.js";
import type { KvorumApi } from "../rest-client/api.js";
import { allKeys } from "./all-keys.js";
import { bytesOf, type ImportEntry } from "./entry.js";
import { HttpStore } from "./http-store.js";
import { KeyFilter } from "./key-filter.js";
import type { BulkBucket, BulkStore, Gathering, ListedKey, StoredValue } from "./store.js";

const CONNECT_MS = 2_000;
/**
 * The timeout of one read or write, including its retries. It is long, so that an import or export can outlast a node's
 * restart.
 */
const PATIENCE_MS = 20_000;
/** How many keys, with their values, an export requests in one page. */
const VALUES_LISTED = 4_000;
/** The timeout of a request for one page of keys with their values, in a bucket that is not ordered. */
const LIST_MS = 10_000;
/**
 * An import into an eventually consistent bucket reads each key before it writes it, to get the causal context that
 * replaces an existing value. After this many writes, it lists the bucket's keys once, so that it can skip that read
 * for keys that are new. A smaller import, or one with `--blind`, lists nothing.
 */
const FEW_KEYS = 1_000;
/**
 * An import lists the bucket's existing keys so that it need not read a new key before it writes it. To bound the cost
 * of that listing, it gives up beyond this many keys, and keeps reading each key.
 */
const LISTED_MAX = 500_000;

export class MemberStore implements BulkStore {
  readonly width = 512;
  readonly #counts = { target: undefined, retries: 0, hedged: false };
  #written = 0;
  /**
   * A Bloom filter of the keys that may have a value: those that this import has written, and, once they are listed,
   * those of the bucket. After that listing, a key that is not in the filter is new, and can be written without reading
   * its causal context.
   */
  readonly #known = new KeyFilter();
  /**
   * Whether the bucket's existing keys have all been added to the Bloom filter `#known`. Only then is a key that the
   * filter lacks taken to be new, and written without a read. A value that another client has written since the listing
   * is therefore not replaced like an older one, but is concurrent with the imported value.
   */
  #isListed = false;

  #batches: PutBatches<ImportEntry> | undefined;

  private constructor(
    readonly api: KvorumApi,
    readonly bucket: BulkBucket,
    readonly raw: RawClient,
    readonly transport: RetryingTransport,
    /**
     * The same bucket over HTTP, which is used to write a key with siblings, and to get the merge of a key's siblings.
     * Such keys are rare, and their values together may not fit into one frame of the peer protocol.
     */
    readonly http: HttpStore,
  ) {}

  /** Connects to the members' peer ports. Undefined if no member of this cluster can be reached there. */
  static async open(
    api: KvorumApi,
    bucket: BulkBucket,
    { cluster, members }: ClusterView,
  ): Promise<MemberStore | undefined> {
    const seeds = members.filter(({ status }) => status === "up").map(({ address }) => address);
    const options = { timeoutMs: CONNECT_MS, name: api.writer, ...api.http.security };
    const raw = await RawClient.connect(seeds, options).catch(() => undefined);
    if (raw === undefined) return undefined;
    // Check that the peer ports belong to the cluster that responded over HTTP. If the HTTP URL leads through a tunnel,
    // the addresses that the members advertise may lead to a different cluster from this machine.
    if (raw.cluster === cluster) {
      return new MemberStore(
        api,
        bucket,
        raw,
        new RetryingTransport(raw, PATIENCE_MS),
        new HttpStore(api, bucket, cluster),
      );
    }
    await raw.close();
    return undefined;
  }

  get retries(): number {
    return this.#counts.retries + this.http.retries;
  }

  get withoutHistory(): readonly ItemKey[] {
    return this.http.withoutHistory;
  }

  gather(onEnd: (entry: ImportEntry, error: unknown) => void): Gathering {
    const {
      raw,
      transport,
      bucket: { name: bucket },
    } = this;
    const batches = new PutBatches<ImportEntry>({ raw, transport, bucket, trace: this.#counts, onEnd });
    this.#batches = batches;
    return {
      take: (entry, blind) => this.#gather(batches, entry, blind),
      settled: () => batches.settled(),
      end: () => batches.end(),
    };
  }

  /**
   * Adds an entry to a batch if that is safe, and returns whether it did. A batched write has no causal context, and
   * replaces nothing. So the bucket must be eventually consistent, and the key must be known to be new; with `blind`,
   * it need only be new to this import. The value must also be small and in memory, have no siblings, and leave its
   * expiry to the bucket's TTL setting.
   */
  #gather(batches: PutBatches<ImportEntry>, entry: ImportEntry, blind: boolean): boolean {
    const { value, contentType, expires } = entry;
    const key = this.#keyOf(entry);
    const isPlain =
      typeof value !== "function" && expires === undefined && entry.later === undefined && batches.takes(value.length);
    if (!isPlain || this.bucket.isConsistent || (!this.#isListed && !blind)) return false;
    const id = this.raw.keyOf(this.bucket.name, key);
    if (this.#known.add(id.hash)) return false;
    batches.add(key, id, value, contentType, entry);
    return true;
  }

  async write(entry: ImportEntry, blind: boolean): Promise<void> {
    const { name, isConsistent, existing } = this.bucket;
    // In a strongly consistent bucket, a write replaces the value without a causal context, so nothing is read first.
    if (isConsistent) return this.#put(entry, undefined, existing === "keep" || undefined).catch(unlessPresent);
    const key = this.#keyOf(entry);
    if (existing !== undefined) {
      if (entry.later !== undefined) return this.http.write(entry, blind);
      const { context, siblings } = await this.transport.get(name, key, { trace: this.#counts, r: "quorum" });
      return existing === "keep" && siblings.length > 0 ? undefined : this.#put(entry, context);
    }
    const mayExist = this.#known.add(this.raw.keyOf(this.bucket.name, key).hash) || !this.#isListed;
    if (mayExist) await this.#batches?.ended(key);
    if (++this.#written === FEW_KEYS && !blind) void this.#list();
    if (entry.later !== undefined) return this.http.write(entry, blind);
    await this.#put(entry, blind || !mayExist ? undefined : await this.#contextOf(key));
  }

  async delete(key: ItemKey): Promise<void> {
    const { name, isConsistent: consistent } = this.bucket;
    await this.transport.delete(name, this.#keyOf(key), { consistent, trace: this.#counts });
  }

  async #put(entry: ImportEntry, context: Uint8Array | undefined, ifAbsent?: true): Promise<void> {
    const { contentType, expires } = entry;
    const value = await bytesOf(entry);
    await this.transport.put(this.bucket.name, this.#keyOf(entry), value, {
      consistent: this.bucket.isConsistent,
      context,
      ifAbsent,
      // An imported value is not an edit of the value that it replaces, so it gets no change record: `NO_CHANGES` tells
      // the coordinator not to compute one by comparing the two.
      changes: context && NO_CHANGES,
      contentType,
      ttl: expires === null ? 0 : undefined,
      expires: expires ?? undefined,
      trace: this.#counts,
      // The client library copies this object, and sets the following fields on the copy. They are declared here
      // already, because adding a new field to the copy costs V8 about a microsecond.
      timeoutMs: undefined,
      operationId: undefined,
      attempt: undefined,
    });
  }

  /**
   * Lists the bucket's keys, normally with their values. A key that has siblings comes without one, and must be read
   * separately. Unless the bucket is ordered, the next page is prefetched while the caller handles the current one.
   */
  async *list(prefix: string | undefined): AsyncGenerator<readonly ListedKey[]> {
    if (this.bucket.isOrdered) return yield* this.#items(prefix);
    let page: ValuePage | undefined = await this.transport.reading(() => this.#page(prefix, undefined));
    while (page !== undefined) {
      const next: Promise<ValuePage> | undefined = this.#pageAfter(page, prefix);
      // Prevent an unhandled rejection: if the caller stops early, the prefetched page is never awaited.
      next?.catch(() => {});
      // The client library sends its requests at the end of a turn of the event loop. Without this pause, the prefetch
      // would leave only after the caller has handled this page.
      await nextTurn();
      yield page.entries().map(({ key, value }) => ({ key, only: value && storedValue(value) }));
      page = await next;
    }
  }

  async *#items(prefix = ""): AsyncGenerator<readonly ListedKey[]> {
    let cursor: string | undefined;
    do {
      const page = await this.transport.listEntries(this.bucket.name, { prefix, limit: VALUES_LISTED, cursor }, {});
      yield page.entries.map(({ key, sort, read }) => {
        const [first, other] = read.siblings;
        return { key, sort, only: first && !other ? storedValue(first) : undefined };
      });
      cursor = page.cursor ?? undefined;
    } while (cursor !== undefined);
  }

  /**
   * Converts a key to the form that the client library takes. In an ordered bucket, a missing sort key becomes the
   * empty one, so that the key has the same hash as in the bucket's listing. Otherwise the import would take an
   * existing key for a new one, and not replace its value.
   */
  #keyOf({ key, sort }: ItemKey): Key {
    return sort === undefined && !this.bucket.isOrdered ? key : { key, sort: sort ?? "" };
  }

  #pageAfter({ cursor }: ValuePage, prefix: string | undefined): Promise<ValuePage> | undefined {
    return cursor === undefined ? undefined : this.transport.reading(() => this.#page(prefix, cursor));
  }

  #page(prefix = "", cursor: string | undefined): Promise<ValuePage> {
    return listValues(this.raw, this.bucket.name, { prefix, limit: VALUES_LISTED, cursor }, { timeoutMs: LIST_MS });
  }

  async read(key: ItemKey, withHistory: boolean): Promise<readonly StoredValue[]> {
    const { name, isConsistent: consistent } = this.bucket;
    const { siblings, merging } = await this.transport.get(name, key, { trace: this.#counts, consistent });
    const versions = siblings.map(({ stored }) => stored).sort(compareAge);
    return exportedVersions(
      versions,
      withHistory ? historiesOf(versions, { text: nodeText, keyedHash }) : [],
      merging ?? {},
    );
  }

  merged(key: ItemKey): Promise<StoredValue | undefined> {
    return this.http.merged(key);
  }

  close(): Promise<void> {
    return this.transport.close();
  }

  async #contextOf(key: Key): Promise<Uint8Array> {
    const { context } = await this.transport.get(this.bucket.name, key, { trace: this.#counts });
    return context;
  }

  /**
   * Adds the bucket's existing keys to the Bloom filter `#known`, concurrently with the writes, so that new keys can be
   * written without reading their causal context. Until that has finished, and if it fails or the bucket has too many
   * keys, every key is read before it is written.
   */
  async #list(): Promise<void> {
    let keys = 0;
    try {
      for await (const key of allKeys(this.api, this.bucket)) {
        if (++keys > LISTED_MAX) return;
        this.#known.add(this.raw.keyOf(this.bucket.name, key).hash);
      }
      this.#isListed = true;
    } catch {
      // The listing only saves reads, so the import goes on without it. If the cluster has a problem, the writes will
      // report it.
    }
  }
}

function unlessPresent(error: unknown): void {
  if (!(error instanceof KvorumError && (error.code === "exists" || error.code === "condition-failed"))) throw error;
}

function storedValue({ received, contentType, expires }: RawSibling): StoredValue {
  const bytes = Buffer.from(received.buffer, received.byteOffset, received.byteLength);
  const encoding = isUtf8(bytes) ? "utf8" : "base64";
  return { value: bytes.toString(encoding), encoding, contentType, expires };
}
