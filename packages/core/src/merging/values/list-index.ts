/**
 * An index that finds the elements of a list by names such as `sku=pen`, while a patch is changing the elements. An
 * element's ID is read only once, unless the patch changes it.
 */
import { isJsonObject, memberOf, type Json, type JsonObject } from "./json.js";
import { nameOfStep } from "./paths.js";

/** The index of a list's elements by one of their fields, such as `sku`. */
interface Column {
  /**
   * A patch finds the elements of a list by one of their fields, as in `sku=pen`. These are the positions of the
   * elements whose value of that field is not indexed yet, or may have changed. They are indexed before the next
   * search.
   */
  readonly unread: Set<number>;
  readonly names: Map<number, string>;
  /**
   * Maps a field with its value, such as `sku=pen`, to the positions of the list elements that had that value when they
   * were indexed, in descending order. `find` drops the positions whose element has a different value by now.
   */
  readonly places: Map<string, number[]>;
}

export class ListIndex {
  readonly #columns = new Map<string, Column>();

  constructor(
    private readonly list: readonly Json[],
    private readonly onRead: (id: Json) => void,
  ) {
    for (let at = list.length - 1; at >= 0; at--) {
      const element = list[at];
      if (isJsonObject(element)) for (const by of Object.keys(element)) this.changed(at, by);
    }
  }

  /**
   * Tells the index that a patch may have changed the field `by` of the list element at position `at`. The element is
   * indexed again at the next lookup by that field.
   */
  changed(at: number, by: string): void {
    const column = this.#columns.get(by) ?? { unread: new Set(), names: new Map(), places: new Map() };
    this.#columns.set(by, column);
    column.unread.add(at);
  }

  /** The position of the first element that matches a name such as `sku=pen`, or -1 if none does. */
  find(name: string): number {
    const by = name.slice(0, name.indexOf("="));
    const column = this.#columns.get(by);
    if (column === undefined) return -1;
    for (const at of column.unread) this.#read(column, at, by);
    column.unread.clear();
    const places = column.places.get(name) ?? [];
    while (places.length > 0 && column.names.get(places.at(-1) as number) !== name) places.pop();
    return places.at(-1) ?? -1;
  }

  #read({ names, places }: Column, at: number, by: string): void {
    const id = memberOf(this.list[at] as JsonObject, by);
    if (id === undefined) return;
    this.onRead(id);
    const name = nameOfStep({ by, id });
    const same = places.get(name) ?? [];
    same.splice(same.findLastIndex((other) => other > at) + 1, 0, at);
    places.set(name, same);
    names.set(at, name);
  }
}
