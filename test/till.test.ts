// tier: more
/** `npm run till`, used as its page suggests. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";

const main = fileURLToPath(new URL("../examples/dist/till/main.js", import.meta.url));

it("after a cut, fields merge, stock adds up, a delete holds, and a question names both sites", async () => {
  const example = spawn(process.execPath, [main, "--port", "0"], { stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void example.kill());
  const url = /http\S+/.exec(String(await once(example.stdout, "data")))?.[0];
  const send = async (method: string, path: string, body = {}): Promise<void> => {
    const headers = { "content-type": "application/json" };
    expect((await fetch(`${url}/api/${path}`, { method, headers, body: JSON.stringify(body) })).status).toBe(200);
  };
  const view = async () => (await fetch(`${url}/api`)).json();
  const bothShow = (site: object) => expect.poll(view, { timeout: 30_000 }).toMatchObject({ office: site, till: site });
  expect(await (await fetch(`${url}/`)).text()).toContain("Cut the link");

  await send("PUT", "cable", { isCut: true });
  await bothShow({ link: { state: "offline" } });
  await send("PATCH", "office/pen", { price: 26 });
  await send("PATCH", "till/pen", { label: "Red pen" });
  await send("PATCH", "office/pen", { increment: { "/stock": 10 } });
  await send("PATCH", "till/pen", { increment: { "/stock": -3 } });
  await send("PATCH", "office/ink", { price: 9 });
  await send("PATCH", "till/ink", { price: 7 });
  await send("DELETE", "office/lamp");
  expect((await view()).till.products).toHaveLength(3);

  await send("PUT", "cable", { isCut: false });
  const pen = { value: { label: "Red pen", price: 26, stock: 107 }, questions: [] };
  const candidates = expect.arrayContaining([
    expect.objectContaining({ value: 9, site: "office" }),
    expect.objectContaining({ value: 7, site: "till" }),
  ]);
  await bothShow({ products: [{ questions: [{ path: "/price", candidates }] }, pen] });
  const [{ context }] = (await view()).till.products;
  await send("POST", "till/ink/decision", { answers: { "/price": 9 }, context });
  await bothShow({ products: [{ value: { price: 9 }, questions: [] }, pen] });
  example.kill("SIGINT");
  expect(await once(example, "exit")).toEqual([0, null]);
});
