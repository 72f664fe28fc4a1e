/**
 * One result of a range query, a scan or an index query. Most callers use only some of its fields, so each is computed
 * when it is read.
 */
import { namesOf, sortStartOf } from "../../base/key-id.js";
import { isRegisterBody, valueIn } from "../../consensus/register.js";
import type { KeyState } from "../../versions/key-state.js";
import type { Got } from "../../wire/messages.js";
import type { PageItem } from "../api/ranges.js";
import type { States } from "../replica/states.js";

const NOTHING = new Uint8Array();
const NO_VALUE: Got = { kind: "got", body: NOTHING, context: NOTHING, needed: 0, received: 0, fallbacks: 0 };

export class Item implements PageItem {
  readonly #states: States;
  #got: Got | (() => Got);
  position: Uint8Array | undefined = undefined;

  /**
   * Creates one result of a range query, a scan or an index query. `body` is the item's encoded state, from which
   * everything that clients must not see, such as an expired value, has already been removed.
   */
  constructor(
    states: States,
    readonly id: Uint8Array,
    readonly body: Uint8Array,
    got: Got | (() => Got),
  ) {
    this.#states = states;
    this.#got = got;
  }

  /** Creates an item from the result of a read. Returns null if the read found no value. */
  static of(states: States, id: Uint8Array, got: Got): Item | null {
    return got.body.length > 0 && states.outline(got.body).valued > 0 ? new Item(states, id, got.body, got) : null;
  }

  /** Creates an item that has only its name and no value, for a list of keys. */
  static named(states: States, id: Uint8Array): Item {
    return new Item(states, id, NOTHING, NO_VALUE);
  }

  get bytes(): number {
    return this.id.length + this.body.length;
  }

  get key(): string {
    return namesOf(this.#states.primitives, this.id).key;
  }

  get sort(): string | undefined {
    const start = sortStartOf(this.id);
    return start === 0 ? undefined : this.#states.primitives.text.decode(this.id, start, this.id.length);
  }

  get value(): Uint8Array | undefined {
    if (isRegisterBody(this.body)) return valueIn(this.body);
    const [first, other] = this.#states.decode(this.body).siblings;
    return other === undefined && first?.deleted === false ? first.value : undefined;
  }

  get state(): KeyState {
    return this.#states.decode(this.body);
  }

  get got(): Got {
    return typeof this.#got === "function" ? (this.#got = this.#got()) : this.#got;
  }
}
