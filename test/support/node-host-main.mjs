/**
 * A host of node-host.ts. Each connection to its socket runs one `kvorum start`. The first line from the test has the arguments and the
 * environment, and each further line is a SIGTERM. Each line to the test is a JSON list: a stream's name and its text, or "exit" and the code.
 */
import { globSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import { Readable, Writable } from "node:stream";
import { run } from "../../packages/server/dist/bundle/main.js";
import { tuneV8 } from "../../packages/server/dist/runtime/tune-v8.js";

const [chunk] = globSync(`${import.meta.dirname}/../../packages/server/dist/bundle/run-node-*.js`);
const { runNode } = await import(chunk);
tuneV8(Infinity);

async function serve(socket) {
  const tell = (...message) => socket.write(`${JSON.stringify(message)}\n`);
  const output = (name) => new Writable({ write: (chunk, _, done) => (tell(name, String(chunk)), done()) });
  const lines = createInterface({ input: socket })
    .on("error", () => {})
    [Symbol.asyncIterator]();
  const { args, env } = JSON.parse((await lines.next()).value);
  // A node also stops when its test has ended, and so has closed the connection.
  const stopRequest = lines.next().catch(() => {});
  const io = {
    stdin: Readable.from([]),
    stdout: output("stdout"),
    stderr: output("stderr"),
    env,
    onSignal(listener) {
      void stopRequest.then(() => listener("SIGTERM"));
      return () => {};
    },
    exitNow: (exit) => process.exit(exit),
  };
  let node;
  const code = await run(args, io, { runNode: async (config, log) => (node = await runNode(config, log)) });
  // The command leaves a node that has failed to the end of its process.
  if (code !== 0) await node?.stop().catch(() => {});
  tell("exit", code);
  socket.end();
}

const [, , path] = process.argv;
rmSync(path, { force: true });
createServer((socket) => void serve(socket.on("error", () => {}))).listen(path, () => console.log("ready"));
process.stdin.resume().on("end", () => process.exit());
