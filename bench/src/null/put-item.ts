/** `PutItem` at the null Dynamo: `node:http`, one `JSON.parse` and a put. Nothing is validated, and no request goes to another member first. */
import { createServer, type Server } from "node:http";
import type { NullNode } from "./node.js";

interface PutItem {
  readonly Item: { readonly user: { S: string }; readonly at: { N: string }; readonly note: { S: string } };
}

const HEADERS = { "Content-Type": "application/x-amz-json-1.0", "Content-Length": 2 };

export function servePutItem(node: NullNode, port: number): Server {
  return createServer((request, response) => {
    let body = "";
    request.on("data", (chunk: Buffer) => (body += chunk.toString()));
    request.on("end", () => {
      const { user, at, note } = (JSON.parse(body) as PutItem).Item;
      const client = { send: (): void => void response.writeHead(200, HEADERS).end("{}") };
      node.put(client, 0, `${user.S}/${at.N}`, Buffer.from(note.S));
    });
  }).listen(port, "127.0.0.1");
}
