/**
 * The common base of the hooks: a source of state outside React (a store, in the sense of `useSyncExternalStore`) that
 * is kept while the hook's inputs stay equivalent, and that runs only while React is subscribed to it.
 */
import { useInsertionEffect, useState, useSyncExternalStore } from "react";
import { fingerprintOf } from "../calls/fingerprint.js";

/**
 * The source of a hook's state. Creating a store must have no side effects, because React discards some renders, and
 * never subscribes when it renders on a server.
 */
export interface Store<State, Props> {
  readonly loading: State;
  /**
   * Starts the store, which passes each new state to `show`. `props` returns the props of the last render that used
   * this store. The returned function stops the store.
   */
  start(show: (state: State) => void, props: () => Props): () => void;
}

/**
 * Subscribes to the store that `create` returns, and returns its state. When `inputs` change, the same render already
 * gets a new store, so it never shows the state for the old inputs.
 */
export function useStore<State, Props>(inputs: unknown[], props: Props, create: () => Store<State, Props>): State {
  const subscription = () => subscriptionTo(create(), inputs, props);
  const [kept, keep] = useState(subscription);
  const isKept = inputs.length === kept.inputs.length && inputs.every((each, at) => isSame(each, kept.inputs[at]));
  const current = isKept ? kept : subscription();
  if (!isKept) keep(current);
  // Give the store this render's props. An insertion effect is used because it runs before React subscribes, and only
  // for renders that React commits.
  useInsertionEffect(() => void (current.props = props));
  return useSyncExternalStore(current.subscribe, current.state, current.loading);
}

function subscriptionTo<State, Props>(store: Store<State, Props>, inputs: unknown[], props: Props) {
  let state = store.loading;
  const subscription = {
    inputs,
    props,
    state: () => state,
    loading: () => store.loading,
    subscribe: (notify: () => void) => {
      const show = (next: State): void => {
        state = next;
        notify();
      };
      const stop = store.start(show, () => subscription.props);
      return () => {
        stop();
        state = store.loading;
      };
    },
  };
  return subscription;
}

/**
 * The properties by which `placeOf` recognizes the same bucket or collection across renders, although each render may
 * create a new object for it. A bucket has a `name`, and an `owner` that identifies its client. The results of
 * `kv.documents()` and `collection(key)` refer to their `bucket`, and the latter also has its `key`.
 */
interface Handle {
  readonly bucket?: Handle;
  readonly owner?: object;
  readonly name?: string;
  readonly key?: string;
}

/**
 * Returns a list that identifies a bucket or a collection. It has equal elements for all objects that stand for the
 * same one in the same client. A hook compares these lists, so that it does not restart when a render creates a new
 * such object. For a program's own wrapper without the properties `bucket` and `owner`, only its `name` and `key`
 * count.
 */
export function placeOf(source: object | null | undefined): unknown[] {
  if (!source) return [];
  const { bucket, owner, name, key } = source as Handle;
  return bucket ? [...placeOf(bucket), key] : [owner, name, key];
}

/**
 * Whether two inputs of a hook are equivalent. Literals, buckets and collections are new objects at each render, so
 * they are compared by their content or by what they refer to.
 */
function isSame(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  const print = fingerprintOf(a);
  if (print !== undefined) return print === fingerprintOf(b);
  const first = placeOf(a as object);
  const second = placeOf(b as object);
  return first[0] !== undefined && first.length === second.length && first.every((each, at) => each === second[at]);
}
