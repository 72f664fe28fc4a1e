/** `node bare-http-process.js PORT VALUE_BYTES`: answers every GET with the same value, and drops the body of every PUT. */
import { createServer } from "node:http";

const [port, valueBytes = 0] = process.argv.slice(2).map(Number);
const value = Buffer.alloc(valueBytes, "v");
createServer({ keepAliveTimeout: 0 }, (request, response) => {
  if (request.method === "GET") response.writeHead(200, { "content-length": value.length }).end(value);
  else request.resume().on("end", () => response.writeHead(204).end());
}).listen({ port, host: "127.0.0.1" }, () => console.log("ready"));
