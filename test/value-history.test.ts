// tier: more
/** Overwritten values and discarded candidates can be viewed and restored, also after every node was killed and started again. */
import { connect } from "@kvorum/client";
import { expect, onTestFinished, test } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { kvorum } from "./support/program.js";

useProcesses();

const cluster = useCluster();

interface History {
  readonly versions: readonly { readonly value: string; readonly dot: string; readonly bytes: number }[];
}

test("overwritten and deleted values are listed and restored, by the command line and over HTTP", async () => {
  const { http } = cluster().node(0);
  const url = ["--url", http.url];
  expect((await kvorum(["bucket", "sessions", "--conflicts", "lww", ...url])).code).toBe(0);
  for (const value of ["first", "second", "third"])
    expect((await http.put(`${kv("sessions", "s17")}?w=all`, value)).status).toBe(204);
  for (const node of [0, 1, 2]) await cluster().node(node).kill();
  await Promise.all([0, 1, 2].map((node) => cluster().node(node).start()));

  const listed = await kvorum(["history", "sessions", "s17", ...url]);
  expect(listed.code, listed.stderr).toBe(0);
  expect(listed.stdout.toString()).toMatch(/^1 .* second\n2 .* first$/m);
  // The command that is printed restores what was listed, also if the key was written since.
  const [, newest] = /--restore (\S+)/.exec(listed.stderr) ?? [];
  expect((await http.put(`${kv("sessions", "s17")}?w=all`, "fourth")).status).toBe(204);
  expect((await kvorum(["history", "sessions", "s17", "--show", "3", ...url])).stdout.toString()).toBe("first");
  const byNumber = await kvorum(["history", "sessions", "s17", "--restore", "1", ...url]);
  expect([byNumber.code, byNumber.stderr]).toEqual([2, expect.stringContaining("numbers change")]);

  const restored = await kvorum(["history", "sessions", "s17", "--restore", newest ?? "", ...url]);
  expect(restored.code, restored.stderr).toBe(0);
  expect((await http.get(kv("sessions", "s17"))).body.toString()).toBe("second");

  expect((await http.send("DELETE", `${kv("sessions", "s17")}?w=all`)).status).toBe(204);
  const { versions } = JSON.parse((await http.get(`${kv("sessions", "s17")}/history`)).body.toString()) as History;
  expect(versions.map(({ value }) => value)).toEqual(["second", "fourth", "third", "second", "first"]);
  const order = JSON.stringify({ dot: versions[2]?.dot });
  const headers = { "Content-Type": "application/json" };
  expect((await http.send("POST", `${kv("sessions", "s17")}/restore`, headers, order)).status).toBe(200);
  expect((await cluster().node(1).http.get(kv("sessions", "s17"))).body.toString()).toBe("third");
  const unknown = await http.send("POST", `${kv("sessions", "s17")}/restore`, headers, '{"dot":"x:1"}');
  expect(unknown.status).toBe(404);
});

test.each([10, 300_000])("a discarded candidate of a document with %i bytes is listed and restored", async (size) => {
  const seeds = [cluster().node(0).peer];
  const ada = await connect(seeds, { name: "ada" });
  const bob = await connect(seeds, { name: "bob" });
  onTestFinished(async () => void (await Promise.all([ada.close(), bob.close()])));
  const hers = ada.documents<object>("trips");
  const his = bob.documents<object>("trips");
  const key = `k${size}`;
  const pad = "x".repeat(size);
  await hers.put(key, { title: "Trip", pad });
  const first = await hers.get(key);
  const second = await his.get(key);
  await hers.put(key, { title: "Rome", pad }, { context: first!.context });
  await his.put(key, { title: "Paris", pad }, { context: second!.context });
  await his.update(key, () => ({ pad }));
  await his.patch(key, { budget: 900 });

  const url = ["--url", cluster().node(1).http.url];
  const listed = await kvorum(["history", "trips", key, ...url]);
  expect(listed.stdout.toString()).toMatch(/^1 .* ada .* \/title +"Rome"\n$/m);
  const [, name = ""] = /--restore (\S+)/.exec(listed.stderr) ?? [];
  const restored = await kvorum(["history", "trips", key, "--restore", name, ...url]);
  expect(restored.code, restored.stderr).toBe(0);
  expect(await hers.get(key)).toMatchObject({ value: { title: "Rome", pad, budget: 900 }, questions: [] });
});
