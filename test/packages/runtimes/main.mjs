/** A program for Node.js, Bun and Deno. Its arguments are seeds. */
import process from "node:process";
import { exercise } from "./exercise.mjs";

// CommonJS has no top-level await.
async function main() {
  for (const seed of process.argv.slice(2)) console.log(await exercise(seed, `${process.pid} ${seed}`));
}
void main();
