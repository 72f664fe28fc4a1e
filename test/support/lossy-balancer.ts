/** A balancer that loses answers: the node does the work, and the client's connection is reset. */
import { once } from "node:events";
import { Agent, createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";

export interface LossyBalancer {
  readonly url: string;
  /** How many answers it has thrown away. */
  readonly lost: () => number;
  close(): void;
}

/** An SDK makes three attempts. One may meet a node that dies, so a call loses no more than one answer here. */
export async function lossyBalancer(targets: () => readonly string[], losesOneIn: number): Promise<LossyBalancer> {
  const agent = new Agent({ keepAlive: true });
  let turn = 0;
  let lost = 0;
  const server = createServer((asked, answer) => {
    const { headers } = asked;
    const isFirst = String(headers["amz-sdk-request"]).includes("attempt=1;");
    const loses = isFirst && Math.random() < 1 / losesOneIn;
    const forward = (body: Buffer): void => {
      const urls = targets();
      const onward = request(urls[turn++ % urls.length] as string, { method: "POST", headers, agent }, (got) => {
        got.on("error", () => answer.destroy());
        if (!loses) return void got.pipe(answer.writeHead(got.statusCode ?? 502, got.headers));
        lost++;
        got.resume();
        answer.destroy();
      });
      onward.on("error", () => answer.destroy()).end(body);
    };
    buffer(asked).then(forward, () => {});
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    lost: () => lost,
    close() {
      server.close().closeAllConnections();
      agent.destroy();
    },
  };
}
