// tier: more
/** What V8 does to an idle process that has a node's flags. It waits half a minute before it shrinks a heap. */
import { spawn } from "node:child_process";
import { expect, it, onTestFinished, vi } from "vitest";

const TUNE = new URL("../../dist/runtime/tune-v8.js", import.meta.url).href;
const PATIENCE = { timeout: 150_000, interval: 200 };

/** Starts a process that fills its heap and then idles. The result counts the collections that shrink its heap. */
async function idleAfterLoad(budgetMiB: number) {
  const program = `
    import { tuneV8 } from "${TUNE}";
    tuneV8(${budgetMiB} * 2 ** 20);
    let kept;
    for (let round = 0; round < 4; round++) kept = Array.from({ length: 500_000 }, (_, at) => ({ at }));
    console.log("idle");
    setInterval(() => (kept = undefined), 500);`;
  const child = spawn(process.execPath, ["--trace-gc", "--input-type=module", "-e", program]);
  onTestFinished(() => void child.kill());
  let output = "";
  child.stdout.on("data", (chunk) => (output += chunk));
  await vi.waitUntil(() => output.includes("idle"), PATIENCE);
  return () => output.slice(output.indexOf("idle")).split("(reduce)").length - 1;
}

it("an idle node keeps its heap and so its optimized code, unless its budget is small", async () => {
  const roomy = await idleAfterLoad(1_024);
  const tight = await idleAfterLoad(128);
  await vi.waitUntil(() => tight() >= 2, PATIENCE);
  expect(roomy()).toBe(0);
}, 200_000);
