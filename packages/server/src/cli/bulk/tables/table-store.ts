/** The items of one table, over HTTP. Storing an item again changes nothing, so requests are simply repeated. */
import type { KvorumApi } from "../../api.js";
import { CliError } from "../../exit.js";
import { expect, jsonOf } from "../../http/replies.js";
import { query, segment } from "../../http/paths.js";
import { persisting } from "../http-store.js";

export interface Refused {
  readonly index: number;
  readonly reason: string;
}

export class TableStore {
  retries = 0;
  readonly #path: string;

  constructor(
    readonly api: KvorumApi,
    readonly name: string,
  ) {
    this.#path = `/v1/tables/${segment(name)}/items`;
  }

  /** What has the name. A table counts if the token has a right on it, and a bucket beside it if the token sees that. */
  async named(use: "import" | "export"): Promise<"table" | "bucket" | "both"> {
    const isThere = async (): Promise<boolean> => {
      try {
        await (use === "import" ? this.#post([]) : this.#page(undefined));
        return true;
      } catch (error) {
        // A busy table must not be taken for an empty bucket.
        if (!(error instanceof CliError) || error.problem.status === 503) throw error;
        // Also a node of an earlier release says 404.
        if (error.problem.status !== 403) return false;
        // The missing right is the error to show, and not that the input is wrong for a bucket.
        return (await this.api.http.send({ method: "GET", path: `/v1/tables/${segment(this.name)}` })).status === 200;
      }
    };
    const unlessUnreachable = (error: unknown): void => {
      if (!(error instanceof CliError)) throw error;
    };
    if (!(await persisting(isThere, unlessUnreachable))) return "bucket";
    const reply = await this.api.http.send({ method: "GET", path: "/v1/buckets" });
    // An import needs no right to list.
    if (reply.status === 403) return "table";
    const { buckets } = jsonOf(expect(reply, 200)) as { buckets: { name: string }[] };
    return buckets.some(({ name }) => name === this.name) ? "both" : "table";
  }

  /** `items` are JSON texts. */
  put(items: readonly string[]): Promise<readonly Refused[]> {
    return this.#persist(() => this.#post(items));
  }

  async *pages(): AsyncGenerator<readonly object[]> {
    let cursor: string | undefined;
    do {
      const from = cursor;
      const page = await this.#persist(() => this.#page(from));
      yield page.items;
      cursor = page.cursor ?? undefined;
    } while (cursor !== undefined);
  }

  async #post(items: readonly string[]): Promise<readonly Refused[]> {
    const [headers, body] = [{ "content-type": "application/json" }, Buffer.from(`{"items":[${items.join()}]}`)];
    const reply = await this.api.http.send({ method: "POST", path: this.#path, headers, body });
    return jsonOf(expect(reply, 200))["refused"] as Refused[];
  }

  async #page(cursor: string | undefined): Promise<{ items: object[]; cursor: string | null }> {
    const reply = await this.api.http.send({ method: "GET", path: this.#path + query({ cursor }) });
    return jsonOf(expect(reply, 200)) as { items: object[]; cursor: string | null };
  }

  #persist<T>(work: () => Promise<T>): Promise<T> {
    return persisting(work, () => void this.retries++);
  }
}
