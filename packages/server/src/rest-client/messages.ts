/** What the commands send over HTTP, and what they get back. */
import type { Readable } from "node:stream";

/** A body that is opened only when it is sent, such as a file. */
export interface LazyBody {
  readonly bytes: number;
  open(): Readable;
}

export interface HttpRequest {
  readonly method: "GET" | "HEAD" | "PUT" | "PATCH" | "POST" | "DELETE";
  /** Percent-encoded, with the leading slash and the query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | LazyBody;
  /**
   * Send the headers first, and the body only if the server does not refuse them. A {@link LazyBody} is always sent so.
   */
  readonly offer?: boolean;
  /** The server may need so long for its answer, even if that is more than the usual silence. */
  readonly patienceMs?: number | undefined;
  /** Replaces the usual silence, for a request whose answer is of no use later. */
  readonly silenceMs?: number | undefined;
}

export interface HttpReply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Buffer;
}

export interface Download extends Omit<HttpReply, "body"> {
  readonly body: Readable;
}
