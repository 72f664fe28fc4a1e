/** How an adapter gets its client. A program may start before its cluster, so a connection that has failed is tried again at the next call. */
import { reconnects, type Kvorum } from "../kvorum.js";

type Client = Kvorum<boolean>;
type Connect = () => Client | Promise<Client>;

export interface AdapterOptions {
  /**
   * Connected, embedded or fake; the adapter never closes it. If a promise rejects because `connect` has failed, later calls repeat that `connect`.
   * A function is called at the first call, and again until it has succeeded.
   */
  readonly client: Client | Promise<Client> | Connect;
  /** Default: the name of the library. */
  readonly bucket?: string | undefined;
  /** `true` makes the bucket consistent if it is empty, as `kv.consistentBucket` does. Default: the bucket is used as it is. */
  readonly consistent?: boolean | undefined;
}

/** Adapters with the same source share one client. */
const attempts = new WeakMap<Connect, Promise<Client>>();

export async function clientFrom(source: AdapterOptions["client"]): Promise<Client> {
  if (typeof source === "function") return attempts.get(source) ?? attempt(source);
  try {
    return await source;
  } catch (error) {
    const reconnect = reconnects.get(error as object);
    if (reconnect === undefined) throw error;
    return clientFrom(reconnect);
  }
}

function attempt(connect: Connect): Promise<Client> {
  const connecting = Promise.resolve(connect());
  attempts.set(connect, connecting);
  connecting.catch(() => attempts.delete(connect));
  return connecting;
}
