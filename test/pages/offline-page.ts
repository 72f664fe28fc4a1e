/** The page of offline.test.ts: a list of dishes in React, on `useListEditor`. */
import { connect, type Kvorum, type ListItem } from "@kvorum/client";
import { useListEditor, type ListEditorState } from "@kvorum/client/react";
import { createElement, memo, StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { indexedDbStore } from "../../packages/client/src/editing/offline/indexed-db.js";
import { STORE_CASES } from "../../packages/client/test/offline/store-suite.js";

export interface Dish {
  readonly cook?: string;
  readonly note?: string;
  /** A sum, so a change that is sent twice counts twice. */
  readonly portions: number;
}

export interface Visit {
  readonly url: string;
  readonly party: string;
  readonly grant: string;
  readonly offline: string | undefined;
}

const Row = memo(({ item: { sort, value } }: { item: ListItem<Dish> }) => {
  app.rendered.add(sort);
  const onChange = ({ target }: { target: HTMLInputElement }): void =>
    app.list?.set(sort, { ...value, cook: target.value });
  return createElement("input", { name: sort, value: value.cook ?? "", onChange });
});

class OfflinePage {
  kv!: Kvorum;
  list: ListEditorState<Dish> | undefined;
  /** What the token function returns. */
  grant = "";
  /** The sort keys of the rows that React has rendered. */
  readonly rendered = new Set<string>();
  /** Set by each render with a change that is not kept. */
  wasAtRisk = false;

  async open({ url, party, grant, offline }: Visit): Promise<void> {
    this.grant = grant;
    this.kv = await connect(url, { token: () => this.grant, offline });
    const dishes = this.kv.documents<Dish>("dishes", { ordered: true, merge: { "/portions": "sum" } });
    const List = () => {
      this.list = useListEditor(dishes.collection(party));
      this.wasAtRisk ||= !this.list.isKept;
      return this.list.items.map((item) => createElement(Row, { key: item.sort, item }));
    };
    createRoot(document.body).render(createElement(StrictMode, null, createElement(List)));
  }

  add(sort: string, portions: number, fields: Partial<Dish> = {}): void {
    this.list?.set(sort, (dish) => ({ ...dish, ...fields, portions: (dish?.portions ?? 0) + portions }));
  }

  runStoreCase(name: string): Promise<unknown> | undefined {
    return STORE_CASES[name]?.run(indexedDbStore(name));
  }

  get state() {
    const { items = [], status, isKept, error } = this.list ?? {};
    const dishes = Object.fromEntries(items.map(({ sort, value }) => [sort, value]));
    return { dishes, status, isKept, code: error?.code, message: error?.message };
  }
}

declare global {
  var app: OfflinePage;
}
globalThis.app = new OfflinePage();
