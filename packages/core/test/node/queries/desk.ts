/** The bucket `b` of a test cluster, with queries. */
import type { Outcome } from "../../../src/base/failure.js";
import type { QueryPage, QueryRequest } from "../../../src/node/api/queries.js";
import { valueOf } from "../consensus/register-cluster.js";
import { Library } from "../indexes/library.js";

export type Asked = Partial<Omit<QueryRequest, "body">>;

export class Desk extends Library {
  ask(body: object | string, asked: Asked = {}, by = "n1"): Outcome<QueryPage> {
    const request = {
      bucket: "b",
      action: "find",
      body: typeof body === "string" ? body : JSON.stringify(body),
      ...asked,
    } as const;
    return this.cluster.wait((done) => this.cluster.node(by).query(request, { via: "client", timeoutMs: 5_000 }, done));
  }

  /** All pages, each through the next of these members. */
  pages(body: object, asked: Asked = {}, through: readonly string[] = ["n1"]): QueryPage[] {
    const pages: QueryPage[] = [];
    for (let cursor: string | null | undefined; cursor !== null; cursor = pages.at(-1)?.cursor) {
      if (pages.length > 2_000) throw new Error("no page is the last");
      pages.push(valueOf(this.ask(body, { ...asked, cursor }, through[pages.length % through.length])));
    }
    return pages;
  }

  /** The sum of a number in the summaries of all pages. */
  total(name: string, body: object, asked: Asked, through?: readonly string[]): number {
    return this.pages(body, asked, through).reduce((sum, { summary }) => sum + Number(summary[name]), 0);
  }

  untilBuilt(): void {
    while (!this.views().every(({ ready }) => ready)) this.cluster.timeline.run(200);
  }
}
