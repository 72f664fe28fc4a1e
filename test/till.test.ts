// tier: more
/** `npm run till`, used as its page suggests. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";

const main = fileURLToPath(new URL("../examples/dist/till/main.js", import.meta.url));

it("after a cut, fields merge, stock adds up, a delete holds, a question names both sites, and the till has only its own", async () => {
  const example = spawn(process.execPath, [main, "--port", "0"], { stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void example.kill());
  const url = /http\S+/.exec(String(await once(example.stdout, "data")))?.[0];
  const send = async (method: string, path: string, body = {}, status = 200): Promise<void> => {
    const headers = { "content-type": "application/json" };
    expect((await fetch(`${url}/api/${path}`, { method, headers, body: JSON.stringify(body) })).status).toBe(status);
  };
  const view = async () => (await fetch(`${url}/api`)).json();
  const bothShow = (till: object, office = till) =>
    expect.poll(view, { timeout: 30_000 }).toMatchObject({ office, till });
  expect(await (await fetch(`${url}/`)).text()).toContain("Cut the link");

  await send("PUT", "cable", { isCut: true });
  await bothShow({ link: { state: "offline" } });
  await send("PATCH", "office/shop7%2Fpen", { shelf: "B1" });
  await send("PATCH", "till/shop7%2Fpen", { label: "Red pen" });
  await send("PATCH", "office/shop7%2Fpen", { increment: { "/stock": 10 } });
  await send("PATCH", "till/shop7%2Fpen", { increment: { "/stock": -3 } });
  await send("PATCH", "office/shop7%2Fink", { shelf: "D9" });
  await send("PATCH", "till/shop7%2Fink", { shelf: "D7" });
  await send("DELETE", "office/shop7%2Flamp");
  await send("PUT", "office/shop7%2Fpen/price", { price: 26 });
  await send("PUT", "till/shop7%2Fpen/price", { price: 1 }, 400);
  await send("PATCH", "till/shop8%2Fpen", { shelf: "A1" }, 400);
  expect((await view()).till.products).toHaveLength(3);

  await send("PUT", "cable", { isCut: false });
  const pen = { value: { label: "Red pen", shelf: "B1", stock: 107 }, price: 26, questions: [] };
  const inkIs = (ink: object) => bothShow({ products: [ink, pen] }, { products: [ink, pen, { key: "shop8/pen" }] });
  const candidates = expect.arrayContaining([
    expect.objectContaining({ value: "D9", site: "office" }),
    expect.objectContaining({ value: "D7", site: "shop7" }),
  ]);
  await inkIs({ questions: [{ path: "/shelf", candidates }] });
  const [{ context }] = (await view()).till.products;
  await send("POST", "till/shop7%2Fink/decision", { answers: { "/shelf": "D9" }, context });
  await inkIs({ value: { shelf: "D9" }, questions: [] });
  example.kill("SIGINT");
  expect(await once(example, "exit")).toEqual([0, null]);
});
