/** What the hooks share: a store that lasts while the hook's inputs mean the same, and that works only while React subscribes to it. */
import { useInsertionEffect, useState, useSyncExternalStore } from "react";
import { fingerprintOf } from "../buckets/fingerprint.js";

/** Creating one must start nothing: React discards some renders, and a server never subscribes. */
export interface Store<State, Props> {
  readonly loading: State;
  /** `props` gives those of the last render that used this store. Returns the function that stops it. */
  start(show: (state: State) => void, props: () => Props): () => void;
}

/** When `inputs` change, that very render gets a new store, and so never shows the state of the old inputs. */
export function useStore<State, Props>(inputs: unknown[], props: Props, create: () => Store<State, Props>): State {
  const subscription = () => subscriptionTo(create(), inputs, props);
  const [kept, keep] = useState(subscription);
  const isKept = inputs.length === kept.inputs.length && inputs.every((each, at) => isSame(each, kept.inputs[at]));
  const current = isKept ? kept : subscription();
  if (!isKept) keep(current);
  // This kind of effect runs before the subscription, and only for renders that React commits.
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

/** A `Documents` and a collection have a `bucket`, and a bucket has an `owner`. */
interface Handle {
  readonly bucket?: Handle;
  readonly owner?: object;
  readonly name?: string;
  readonly key?: string;
}

/** Equal for all objects that stand for one bucket or collection of one client. Of a program's own wrapper, only `name` and `key` count. */
export function placeOf(source: object | null | undefined): unknown[] {
  if (!source) return [];
  const { bucket, owner, name, key } = source as Handle;
  return bucket ? [...placeOf(bucket), key] : [owner, name, key];
}

/** Literals, buckets and collections are new objects at each render, so they are compared by what they stand for. */
function isSame(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  const print = fingerprintOf(a);
  if (print !== undefined) return print === fingerprintOf(b);
  const first = placeOf(a as object);
  const second = placeOf(b as object);
  return first[0] !== undefined && first.length === second.length && first.every((each, at) => each === second[at]);
}
