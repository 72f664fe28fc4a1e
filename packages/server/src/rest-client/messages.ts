/** What the commands send over HTTP, and what they get back. */
import type { Readable } from "node:stream";

/** A body that is opened only when it is sent, such as a file. */
export interface LazyBody {
  readonly bytes: number;
  open(): Readable;
}

export interface HttpRequest {
  readonly method: "GET" | "HEAD" | "PUT" | "PATCH" | "POST" | "DELETE";
  /** The path, percent-encoded, with its leading slash and its query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | LazyBody;
  /**
   * Send the headers first, and the body only if the server does not refuse them (`Expect: 100-continue`), so that a
   * large body is not uploaded in vain. A {@link LazyBody} is always sent this way.
   */
  readonly offer?: boolean;
  /**
   * Raises the client's idle timeout (how long the server may stay silent) to at least this value, for a request that
   * the server may take long to answer.
   */
  readonly patienceMs?: number | undefined;
  /**
   * Replaces the client's idle timeout (how long the server may stay silent), even by a shorter one, for a request
   * whose response is of no use after this time.
   */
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
