/** On Windows, a node says where it runs before it creates anything. */
import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { open } from "../../src/runtime/open.js";

it("open() refuses Windows, and names WSL", async () => {
  const data = join(tmpdir(), `kvorum-windows-${process.pid}`);
  const { platform } = process;
  onTestFinished(() => void Object.defineProperty(process, "platform", { value: platform }));
  Object.defineProperty(process, "platform", { value: "win32" });
  await expect(open({ data })).rejects.toThrow("Linux or macOS; on Windows, use WSL");
  expect(existsSync(data)).toBe(false);
});
