/**
 * Reads and writes the items of one DynamoDB table in bulk, over HTTP. A write stores a whole item, so sending it twice
 * gives the same item, and a request with a temporary error is retried without an idempotency key.
 */
import type { KvorumApi } from "../../rest-client/api.js";
import { CliError } from "../../terminal/exit.js";
import { ConnectionError } from "../../rest-client/connection-error.js";
import { expect, jsonOf } from "../../rest-client/replies.js";
import { query, segment } from "../../rest-client/paths.js";
import { tableNamed } from "../../rest-client/table-names.js";
import { persisting } from "../http-store.js";
import { refuseOtherCluster } from "../same-cluster.js";

export interface Refused {
  readonly index: number;
  readonly reason: string;
}

/**
 * A batch of a table's items is sent when it has `BATCH_ITEMS` items or `BATCH_CHARS` characters of JSON. The latter is
 * far below the server's limit for the size of a batch, because the last item may add several megabytes.
 */
const BATCH_ITEMS = 500;
const BATCH_CHARS = 1024 * 1024;

export class TableStore {
  retries = 0;
  readonly #path: string;
  /**
   * The cluster's id, read before the first request for items, to detect later that another cluster has taken over the
   * URL. It resolves to undefined if it cannot be read, for example because the token may not see the members.
   */
  #cluster: Promise<string | undefined> | undefined;

  constructor(
    readonly api: KvorumApi,
    readonly name: string,
  ) {
    this.#path = `/v1/tables/${segment(name)}`;
  }

  /**
   * Whether `name` is that of a DynamoDB table, of a bucket, or of both. The result is "bucket" if there is no such
   * table, or the token may not see it. If too few members respond to look for the table, the result is "bucket" too,
   * but this throws if the list of buckets shows that none has the name. If the token may not list the buckets, "both"
   * is reported as "table".
   */
  async named(): Promise<"table" | "bucket" | "both"> {
    const unlessUnreachable = (error: unknown): void => {
      if (!(error instanceof CliError)) throw error;
    };
    const table = await persisting(() => tableNamed(this.api, this.name), unlessUnreachable);
    if (table === undefined) return "bucket";
    return table.hasNamesake === true ? "both" : "table";
  }

  /** Stores a batch of items, given as JSON texts. Returns those that the node has refused. */
  put(items: readonly string[]): Promise<readonly Refused[]> {
    return this.#persist(() => this.#post("items", `{"items":[${items.join()}]}`));
  }

  /**
   * Writes a batch of items from a backup into the table. Each of `writes` is the JSON text of an item's versions or of
   * its deletion (`TableWrites` in api/rest/tables/schemas.ts). With `ifAbsent`, existing items are kept. Returns the
   * writes that the node has refused.
   */
  restore(writes: readonly string[], ifAbsent: boolean): Promise<readonly Refused[]> {
    return this.#persist(() => this.#post("restore", `{"writes":[${writes.join()}],"ifAbsent":${ifAbsent}}`));
  }

  async *pages(): AsyncGenerator<readonly object[]> {
    let cursor: string | undefined;
    do {
      const from = cursor;
      const page = await this.#persist(() => this.#page(from));
      yield page.items;
      cursor = page.cursor ?? undefined;
    } while (cursor !== undefined);
    await this.refuseOtherCluster();
  }

  /**
   * Checks that the cluster was not replaced during the command. The requests would not notice: a cluster restored from
   * a backup has the table too, but lacks the items that were stored since that backup.
   * @throws CliError
   */
  async refuseOtherCluster(): Promise<void> {
    await refuseOtherCluster(this.api, await this.#cluster);
  }

  async #post(route: string, json: string): Promise<readonly Refused[]> {
    const headers = { "content-type": "application/json" };
    const body = Buffer.from(json);
    const reply = await this.api.http.send({ method: "POST", path: `${this.#path}/${route}`, headers, body });
    return jsonOf(expect(reply, 200))["refused"] as Refused[];
  }

  async #page(cursor: string | undefined): Promise<{ items: object[]; cursor: string | null }> {
    const reply = await this.api.http.send({ method: "GET", path: `${this.#path}/items${query({ cursor })}` });
    return jsonOf(expect(reply, 200)) as { items: object[]; cursor: string | null };
  }

  async #persist<T>(work: () => Promise<T>): Promise<T> {
    await (this.#cluster ??= this.api.cluster().then(
      ({ cluster }) => cluster,
      () => undefined,
    ));
    return persisting(work, async (error) => {
      this.retries++;
      if (error instanceof ConnectionError) await this.refuseOtherCluster();
    });
  }
}

export function* batchesOf<Item extends { readonly json: string }>(items: readonly Item[]): Generator<readonly Item[]> {
  let batch = [] as Item[];
  let chars = 0;
  for (const item of items) {
    chars += item.json.length;
    if (batch.push(item) < BATCH_ITEMS && chars < BATCH_CHARS) continue;
    yield batch;
    batch = [];
    chars = 0;
  }
  if (batch.length > 0) yield batch;
}
