/** A head office with HTTP, and folders for the tills that call it. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { open, type EmbeddedKvorum, type LinkOptions, type OpenOptions } from "kvorum";

export class Sites {
  readonly #opened: EmbeddedKvorum[] = [];
  #root = "";
  hq!: EmbeddedKvorum;

  async start(): Promise<void> {
    this.#root = await mkdtemp(join(tmpdir(), "kvorum-links-"));
    this.hq = await this.open("hq", { http: "127.0.0.1:0" });
  }

  folder(name: string): string {
    return join(this.#root, name);
  }

  async open(folder: string, options: Partial<OpenOptions> = {}): Promise<EmbeddedKvorum> {
    const kv = await open({ data: this.folder(folder), partitions: 64, log: () => {}, ...options });
    this.#opened.push(kv);
    return kv;
  }

  async invite(
    name: string,
    buckets = [name],
    narrowing: Pick<LinkOptions, "prefix" | "readOnly"> = {},
  ): Promise<LinkOptions> {
    const to = `http://${this.hq.http}`;
    const headers = { "content-type": "application/json" };
    const answer = await fetch(`${to}/v1/links/${name}`, {
      method: "PUT",
      headers,
      body: JSON.stringify({ buckets, ...narrowing }),
    });
    if (!answer.ok) throw new Error(await answer.text());
    return { to, buckets, ...narrowing, token: ((await answer.json()) as { token: string }).token };
  }

  async close(): Promise<void> {
    await Promise.all(this.#opened.map((kv) => kv.close()));
    await rm(this.#root, { recursive: true, force: true });
  }
}
