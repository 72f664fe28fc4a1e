/** Runs `find`, `count` and `explain` with a filter, page by page (decision 127). */
import { Groups, indexNameProblem, type GroupJson, type Json, type QueryAction } from "@kvorum/core/client";
import { msOf } from "../base/durations.js";
import { at } from "../base/error-at.js";
import { ValidationError } from "../base/errors.js";
import type { ItemKey } from "../base/key.js";
import { countOf } from "../calls/count.js";
import { startOf } from "../calls/cursors.js";
import { findList } from "../calls/find.js";
import { pagesOf } from "../calls/lists.js";
import { rangeList, resultsOf, type ValueList } from "../calls/value-lists.js";
import type { FindOptions, RangeOptions } from "../options/buckets.js";
import type { CallOptions } from "../port/request-options.js";
import type { FindPage, PageQuery } from "../port/transport.js";
import { jsonOf, valueOf } from "./json.js";
import { Model } from "./model.js";
import type { Choosing, Explanation, Grouping, Query } from "./options.js";
import type { Said, Scope } from "./source.js";

export type ReadOptions = FindOptions<bigint> & Query & Grouping & Partial<Choosing>;
export type Body = Record<string, Json | undefined>;
type Item = FindPage["items"][number];

const OF_FILTER = ["where", "search", "orderBy", "fields", "groupBy", "sum"] as const;

/** The named options as JSON. This also copies them, so that the program may change its objects between pages. */
export function bodyOf(options: object, names: readonly string[]): Body {
  const given = names
    .map((name) => [name, (options as Record<string, unknown>)[name]] as const)
    .filter(([, value]) => value !== undefined);
  return Object.fromEntries(given.map(([name, value]) => [name, jsonOf(value, name)]));
}

export class Reading<Found extends object> {
  private constructor(
    private readonly scope: Scope<Found>,
    private readonly options: ReadOptions,
    private readonly body: Body,
    private readonly model: Model | undefined,
    /** Set if the query only names a range of an index or of a collection, which a node reads without parsing any item. */
    private readonly plain: ValueList<Item> | undefined,
  ) {}

  static async of<Found extends object>(
    scope: Scope<Found>,
    options: ReadOptions,
    action: QueryAction,
  ): Promise<Reading<Found>> {
    const { index, key, values } = scope;
    const problem = index === undefined ? undefined : indexNameProblem(index);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
    const isPlain = action !== "explain" && OF_FILTER.every((name) => options[name] === undefined);
    const isRange = action === "count" && key !== undefined && options.equal === undefined;
    const plain = !isPlain
      ? undefined
      : index !== undefined
        ? findList(values, index, key, options)
        : isRange
          ? rangeList(values, key, options as RangeOptions<never>)
          : undefined;
    const body = { index, ...bodyOf(options, [...OF_FILTER, "scan", "equal", "start", "end", "reverse"]) };
    const model = await at(scope.name, Model.of(scope, body));
    return new Reading(
      scope,
      options,
      { ...body, model: model?.json },
      model,
      model ? undefined : (plain as ValueList<Item>),
    );
  }

  /** Whole items, or with the option `fields` their chosen parts. */
  async *results(): AsyncGenerator<ItemKey, void> {
    const { scope, options } = this;
    if (options.fields === undefined)
      return yield* resultsOf<Found, ItemKey, Item>(scope.values, this.plain ?? this.#list("find"), options);
    const ask = async (page: PageQuery, each: CallOptions): Promise<[ItemKey[], string | null]> => {
      const { summary, cursor } = await this.#ask("find", page, each);
      return [valueOf(summary["entries"] ?? []) as ItemKey[], cursor];
    };
    for await (const page of pagesOf(scope.name, options, ask, startOf(undefined, options.cursor))) yield* page;
  }

  async count(): Promise<unknown> {
    const { groupBy, sum, limit, signal, timeout } = this.options;
    if (groupBy === undefined && sum === undefined) return countOf(this.plain ?? this.#list("count"), this.options);
    if (limit !== undefined) throw new ValidationError("bad-parameter", "a count with groupBy or sum takes no limit");
    let groups: Groups | undefined;
    for (let cursor: string | null | undefined; cursor !== null;) {
      const each = { timeoutMs: msOf(timeout), signal, isNextStep: cursor !== undefined };
      const said: Said = await at(this.scope.name, this.#ask("count", { cursor }, each));
      groups ??= new Groups((this.body["groupBy"] ?? []) as string[], this.body["sum"] as string[] | undefined);
      groups.addPage((said.summary["groups"] ?? []) as readonly GroupJson[]);
      ({ cursor } = said);
    }
    return valueOf(groups?.toJson() ?? []);
  }

  async explain(): Promise<Explanation> {
    const { signal, timeout } = this.options;
    const { summary } = await at(this.scope.name, this.#ask("explain", {}, { timeoutMs: msOf(timeout), signal }));
    return valueOf(summary) as Explanation;
  }

  #list(action: "find" | "count"): ValueList<Item> {
    return {
      name: undefined,
      place: this.scope.name,
      ask: async ({ limit, cursor }, each) => {
        // A count without a limit is not cut into pages by the number of its matches.
        const isOpen = action === "count" && this.options.limit === undefined;
        const said = await this.#ask(action, { limit: isOpen ? undefined : limit, cursor }, each);
        return [said.items, said.cursor, said.summary["count"] as number | undefined];
      },
      behind:
        ({ cursor }) =>
        () =>
          cursor,
    };
  }

  async #ask(action: QueryAction, page: Parameters<Scope["ask"]>[2], each: CallOptions): Promise<Said> {
    const said = await this.scope.ask(action, this.body, page, each);
    await this.model?.check(said.summary["doubtful"] as string[] | undefined);
    return said;
  }
}
