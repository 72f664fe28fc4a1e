/** One node in memory, and clients of it whose requests a test can watch, delay and fail. They do not retry, so a failure reaches the provider at once. */
import { bytes, UnreachableError } from "@kvorum/client";
import { KvorumProvider, loadDoc, type ProviderOptions } from "@kvorum/client/yjs";
import { expect, onTestFinished } from "vitest";
import * as Y from "yjs";
import { Kvorum } from "../../src/handles/kvorum.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";
import { TransportAround } from "../../src/port/around.js";
import { ClientState } from "../../src/port/client-state.js";
import type { Transport } from "../../src/port/transport.js";
import { OwnWritesTransport } from "../../src/transports/own-writes.js";

export const BUCKET = "texts";
export const KEY = "minutes";
export const PATIENT = { timeout: 60_000, interval: 10 };
export const OFFLINE = new UnreachableError("the test has cut the line");

export interface Request {
  readonly name: "put" | "delete" | "range" | "watch" | "bucketConfig";
  readonly sort: string;
  readonly bytes: number;
}

export interface Line {
  readonly kv: Kvorum;
  readonly transport: Transport;
  readonly requests: Request[];
  /** Runs in place of each request, which `send` makes. */
  around: (request: Request, send: () => Promise<unknown>) => Promise<unknown>;
  /** Fails all requests with this error, also the watches that wait. Undefined ends that. */
  fail(error: Error | undefined): void;
}

export interface User extends Line {
  readonly provider: KvorumProvider;
  readonly text: Y.Text;
  readonly errors: Error[];
}

export async function openRoom() {
  const node = await startMemoryNode();
  const providers: KvorumProvider[] = [];
  onTestFinished(async () => {
    await node.close();
    await Promise.allSettled(providers.map((provider) => provider.destroy()));
    // A destroyed provider outlasts an outage until its client is closed.
    await admin.close().catch(() => {});
  });
  const admin = Kvorum.over(node, { timeout: PATIENT.timeout });
  await admin.configure(BUCKET, { ordered: true });
  const items = admin.bucket(BUCKET, { codec: bytes() }).collection(KEY);

  /** With `hasOwnState`, the client shares neither its offline store nor its open providers with the node's others. */
  function line(hasOwnState = false): Line {
    let failure: Error | undefined;
    const waiting = new Set<(error: Error) => void>();
    const transport = new TransportAround(node);
    if (hasOwnState) Object.defineProperty(transport, "state", { value: new ClientState() });
    const made: Line = {
      kv: new Kvorum(new OwnWritesTransport(transport), { timeout: PATIENT.timeout }),
      transport,
      requests: [],
      around: (_, send) => send(),
      fail(error) {
        failure = error;
        if (error !== undefined) for (const reject of waiting) reject(error);
      },
    };
    for (const name of ["put", "delete", "range", "watch", "bucketConfig"] as const) {
      const send = node[name].bind(node) as (...given: unknown[]) => Promise<never>;
      transport[name] = (...given: unknown[]) =>
        new Promise<never>((resolve, reject) => {
          const [, key, value] = given as [string, { sort?: string }, Uint8Array];
          const request = { name, sort: key.sort ?? "", bytes: name === "put" ? value.length : 0 };
          made.requests.push(request);
          if (failure !== undefined) return reject(failure);
          waiting.add(reject);
          const sent = made.around(request, () => send(...given)) as Promise<never>;
          sent.finally(() => waiting.delete(reject)).then(resolve, reject);
        });
    }
    return made;
  }

  function user(doc = new Y.Doc(), own = line(), bucket = BUCKET, options: ProviderOptions = {}): User {
    const provider = new KvorumProvider(own.kv, bucket, KEY, doc, options);
    const errors = [] as Error[];
    providers.push(provider);
    provider.on("error", (error) => errors.push(error));
    return Object.assign(own, { provider, errors, text: doc.getText() });
  }

  const stored = () => items.range({ prefix: "u1/" }).toArray();
  return {
    admin,
    items,
    line,
    user,
    stored,
    async synced(doc?: Y.Doc): Promise<User> {
      const made = user(doc);
      await made.provider.whenSynced;
      return made;
    },
    loaded: async (kv = admin): Promise<string> => (await loadDoc(kv, BUCKET, KEY, new Y.Doc())).getText().toJSON(),
    /** Stores each update as an item of its own, in the documented format. */
    async store(updates: readonly Uint8Array[]): Promise<void> {
      const sort = (): string => `u1/0000000000/${crypto.randomUUID().replaceAll("-", "")}`;
      await Promise.all(updates.map((update) => items.put(sort(), update)));
    },
  };
}

/** The updates of typing each character at the end of the document's text. */
export function keystrokes(characters: string, doc = new Y.Doc()): Uint8Array[] {
  return characters.split("").map((each) => updateOf(doc, (text) => text.insert(text.length, each)));
}

export function updateOf(doc: Y.Doc, change: (text: Y.Text) => void): Uint8Array {
  let made: Uint8Array | undefined;
  doc.once("update", (update: Uint8Array) => (made = update));
  change(doc.getText());
  return made as Uint8Array;
}

export async function expectText({ text }: User, expected: string): Promise<void> {
  await expect.poll(() => text.length === expected.length && text.toJSON() === expected, PATIENT).toBe(true);
}

export const until = (look: () => unknown) => expect.poll(look, PATIENT).toBeTruthy();

export async function disconnect(user: User, error: Error = OFFLINE): Promise<void> {
  user.fail(error);
  await until(() => !user.provider.synced);
}

/** Holds back the line's requests of a kind, or their responses, until the returned function is called. */
export function hold(line: Line, fits: (request: Request) => boolean, what: "request" | "response"): () => void {
  let release = (): void => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  line.around = async (request, send) => {
    if (!fits(request)) return send();
    if (what === "request") await released;
    const response = await send();
    await released;
    return response;
  };
  return release;
}

export const isUpdate = ({ name, sort }: Request): boolean => name === "put" && sort.startsWith("u1/");
