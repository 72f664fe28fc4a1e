/** The bucket `b` of a test cluster, with JSON documents and the indexes of its settings. */
import type { Outcome } from "../../../src/base/failure.js";
import { isConsistentKind } from "../../../src/base/key-id.js";
import { showDocument } from "../../../src/merging/read/document.js";
import type { BucketChange, BucketConfig } from "../../../src/node/api/api.js";
import type { FindQuery, FoundPage, IndexView } from "../../../src/node/api/bucket-indexes.js";
import type { ItemPage, PageItem } from "../../../src/node/api/ranges.js";
import { spaces } from "../../../src/ordering/spaces.js";
import { spanUnder } from "../../../src/ordering/span.js";
import { CURRENT_CONTEXT } from "../../../src/versions/context-token.js";
import { versionsOf } from "../../../src/versions/key-state.js";
import type { PutCommand } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { valueOf } from "../consensus/register-cluster.js";
import { Shelf } from "../ranges/shelf.js";
import type { Row } from "./plain-find.js";

export type Names = string | Pick<Row, "key" | "sort">;
export type Asked = Omit<FindQuery, "bucket" | "limit"> & { readonly limit?: number };

export class Library extends Shelf {
  configure(change: BucketChange, by = "n1"): Outcome<BucketConfig> {
    return this.cluster.wait((done) => this.cluster.node(by).setBucketConfig("b", change, done));
  }

  idOf(names: Names): Uint8Array {
    return (typeof names === "string" ? this.keyOf(names) : this.keyOf(names.key, names.sort)).id;
  }

  /** Replaces the document, or with undefined deletes it. As in a backup, it need not have the types of its merge rules. */
  save(names: Names, document: unknown, more: Partial<PutCommand> = {}, by = "n1"): void {
    const context = isConsistentKind(this.kind) ? new Uint8Array() : CURRENT_CONTEXT;
    const contentType = document === undefined ? "" : "application/json";
    const command = { id: this.idOf(names), context, contentType, sloppy: false, isRestored: true, ...more };
    valueOf(this.cluster.put(by, "", JSON.stringify(document), command));
  }

  /** Writes each document as an edit of the present one. */
  race(names: Names, documents: readonly unknown[], by = "n1"): void {
    const { context } = valueOf(this.cluster.get(by, "", { id: this.idOf(names) }));
    for (const document of documents) this.save(names, document, { context }, by);
  }

  findPage(asked: Asked, by = "n1", timeoutMs = 5_000): Outcome<FoundPage> {
    const query = { bucket: "b", limit: 100, ...asked };
    return this.cluster.wait((done) => this.cluster.node(by).find(query, { via: "client", timeoutMs }, done));
  }

  /** All pages, each through the next of these members. */
  find(asked: Asked, through: readonly string[] = ["n1"]): Row[] {
    const rows: Row[] = [];
    for (let pages: number = 0, cursor: string | null | undefined = asked.cursor; cursor !== null; pages++) {
      const page: FoundPage = valueOf(this.findPage({ ...asked, cursor }, through[pages % through.length]));
      if (page.items.length > (asked.limit ?? 100) || pages > 5_000)
        throw new Error("a page is too long, or none is the last");
      rows.push(...page.items.map((item) => this.#shown(item)));
      cursor = page.cursor;
    }
    return rows;
  }

  found(asked: Asked, by = "n1"): string[] {
    return this.find(asked, [by]).map(({ key }) => key);
  }

  /** All documents, from a scan. */
  entries(by = "n1"): Row[] {
    const page: ItemPage = valueOf(this.page(by, { limit: 10_000 }));
    if (page.cursor !== null) throw new Error("the scan has a further page");
    return page.items.map((item) => this.#shown(item)).filter(({ value }) => value !== undefined);
  }

  views(by = "n1"): readonly IndexView[] {
    return valueOf(
      this.cluster.wait<Outcome<readonly IndexView[]>>((done) =>
        this.cluster.node(by).listIndexes({ bucket: "b" }, 5_000, done),
      ),
    );
  }

  /** What the member's store has in the space of indexes. */
  storedEntries(name = "n1"): readonly Uint8Array[] {
    const span = spanUnder(Uint8Array.of(spaces.index));
    return this.cluster.wait((done) =>
      this.cluster.member(name).storage.range(span, Infinity, (found) => done(found ?? [])),
    );
  }

  /** As a reader merges it. */
  #shown({ key, sort, got }: PageItem): Row {
    const versions = versionsOf(this.cluster.stateOf({ ok: true, value: got }));
    const { merge = {} } = JSON.parse(got.merging ?? "{}") as BucketConfig;
    const shown = showDocument(versions, merge, testPrimitives);
    return { key, sort, value: shown && (JSON.parse(this.cluster.text(shown.bytes)) as unknown) };
  }
}
