/** The items of one table, over HTTP. Storing an item again changes nothing, so requests are simply repeated. */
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

/** Of one request. With one more item of any size, it is still below the limit for a batch. */
const BATCH_ITEMS = 500;
const BATCH_CHARS = 1024 * 1024;

export class TableStore {
  retries = 0;
  readonly #path: string;
  /** Its id before the first request. Undefined if the token may not see the members. */
  #cluster: Promise<string | undefined> | undefined;

  constructor(
    readonly api: KvorumApi,
    readonly name: string,
  ) {
    this.#path = `/v1/tables/${segment(name)}`;
  }

  /** What has the name. An import needs no right to list, so a bucket beside the table counts only if the token sees it. */
  async named(): Promise<"table" | "bucket" | "both"> {
    const unlessUnreachable = (error: unknown): void => {
      if (!(error instanceof CliError)) throw error;
    };
    const table = await persisting(() => tableNamed(this.api, this.name), unlessUnreachable);
    if (table === undefined) return "bucket";
    return table.hasNamesake === true ? "both" : "table";
  }

  /** `items` are JSON texts. */
  put(items: readonly string[]): Promise<readonly Refused[]> {
    return this.#persist(() => this.#post("items", `{"items":[${items.join()}]}`));
  }

  /** `writes` are the JSON texts of those in a `TableWrites`. */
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

  /** A restored cluster has the table too, but not the items stored since its backup. @throws CliError */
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
