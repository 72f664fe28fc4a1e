// tier: more
/** Tokens and TLS are turned on in a running cluster, one member after the other, while programs read and write (I163). */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, resolvers, text, type Kvorum, type TlsOptions } from "@kvorum/client";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { jsonOf } from "./support/http.js";
import { DEADLINE_MS, until } from "./support/until.js";

const cluster = useCluster();
const PAUSE_MS = 5;
/** So many requests must be served while each member is down. */
const REQUESTS_MIN = 40;

/** A program that writes and reads its own key until it is stopped, and expects every request to succeed. */
class Program {
  requests = 0;
  readonly failures: unknown[] = [];
  readonly #end = new AbortController();
  readonly #lanes: Promise<void>[];

  constructor(
    readonly kvorum: Kvorum,
    readonly name: string,
  ) {
    this.#lanes = [1, 2, 3].map((lane) => this.#run(`${name}-${lane}`));
  }

  static async start(name: string, options: { readonly token: string; readonly tls?: TlsOptions }): Promise<Program> {
    const seeds = cluster().nodes.map(({ peer }) => peer);
    return new Program(await connect(seeds, { ...options, timeout: DEADLINE_MS }), name);
  }

  async stop(): Promise<void> {
    this.#end.abort();
    await Promise.all(this.#lanes);
    await this.kvorum.close();
  }

  async #run(key: string): Promise<void> {
    const bucket = this.kvorum.bucket("rollout", { codec: text(), resolve: resolvers.lww() });
    for (let turn = 1; !this.#end.signal.aborted; turn++) {
      try {
        await bucket.put(key, `${turn}`);
        const found = await bucket.get(key);
        if (found?.value !== `${turn}`) throw new Error(`${key} is ${found?.value}, not ${turn}`);
        this.requests += 2;
      } catch (error) {
        this.failures.push(error);
      }
      await sleep(PAUSE_MS);
    }
  }
}

it("turning on tokens and TLS by restarting one member after the other loses no request", async () => {
  const rights = ["read", "write", "observe", "administer"];
  const created = await cluster()
    .node(0)
    .http.send("POST", "/v1/tokens", {}, JSON.stringify({ name: "all", rights }));
  const { token } = jsonOf<{ token: string }>(created);
  await cluster().certify("init");
  await cluster().certify("node", "n1", "n2", "n3");
  const tls = { ca: await readFile(cluster().authority) };
  for (const { http } of cluster().nodes) http.token = token;

  /** Restarts all members with these flags. The other ones are up each time. */
  const restart = async (program: Program, ...flags: readonly string[]): Promise<void> => {
    for (const node of cluster().nodes) {
      await node.stop();
      const served = program.requests;
      await until(`the program goes on without ${node.name}`, () => program.requests > served + REQUESTS_MIN);
      const certificates = join(cluster().folder, "certs", node.name);
      await node.start({ flags: [...cluster().flags, "--auth", "--tls", certificates, ...flags] });
      if (flags.length === 0) node.http.secure(tls);
      await cluster().settled();
    }
  };

  const before = await Program.start("before", { token });
  await restart(before, "--tls-optional");
  const after = await Program.start("after", { token, tls });
  await before.stop();
  await restart(after);
  await after.stop();

  expect([before.failures, after.failures]).toEqual([[], []]);
  const seeds = cluster().nodes.map(({ peer }) => peer);
  await expect(connect(seeds, { token, timeout: 500 })).rejects.toThrow();
  await expect(connect(seeds, { tls })).rejects.toMatchObject({ code: "unauthorized" });
});
