/**
 * Opens and accepts the WebSockets of a node's links to other sites. The package `ws` is loaded only when it is first
 * needed, since most nodes have no link.
 */
import { lookup } from "node:dns";
import type { LookupFunction } from "node:net";
import { LINK_PROTOCOL, linkLimits } from "@kvorum/core";
import type { LinkApi, LinkDialer, LinkListener, LinkSocket, LinkTarget, LinkTargetCheck } from "@kvorum/core";
import { webSocketAcceptor, type Acceptor } from "../http/upgrades.js";
import { Line, SOCKET_OPTIONS, type LineContext } from "./line.js";
import { CONNECT_OPTIONS, proxyFor, Tunnel } from "./proxy.js";
import { endingOfAnswer, endingOfError, offline, refused } from "./reasons.js";
import { checkLinkTarget, isOnLoopback, LINK_PATH } from "./target.js";
import { trustFor } from "./trust.js";

export interface LinkTransportOptions extends Pick<LineContext, "clock" | "faults"> {
  /** Whether the node runs with `--insecure`, which lets links use plain HTTP beyond loopback. */
  readonly insecure: boolean;
}

/**
 * Timeouts for opening a link's WebSocket. `first` runs until the TCP connection is open or, with a proxy, its tunnel.
 * `step` applies to each further step: the TLS handshake and the upgrade.
 */
const OPENING_MS = { first: 10_000, step: linkLimits.silenceMs - 1_000 };
const REFUSAL_CHARS_MAX = 4_096;

/**
 * The DNS lookup for a link to a loopback address, which resolves any name as `localhost`. Some systems ask DNS for
 * names under `.localhost`, and the result could lead to another machine, although such a link may run without TLS.
 */
const lookUpLoopback: LookupFunction = (_, options, found) => lookup("localhost", options, found);

export class LinkTransport {
  readonly #context: LineContext;
  readonly #check: LinkTargetCheck;

  constructor({ clock, faults, insecure }: LinkTransportOptions) {
    this.#context = { clock, faults, lines: new Set(), unsentBytes: 0 };
    this.#check = (target) => checkLinkTarget(target, insecure);
  }

  serve(links: Pick<LinkApi, "dialer" | "checkTarget">): void {
    links.dialer = this.dial;
    links.checkTarget = this.#check;
  }

  /** Opens a WebSocket to another site. Never throws: every failure is reported to the listener. */
  readonly dial: LinkDialer = (target, listener) => {
    const line = new Line(this.#context);
    line.endAfter(OPENING_MS.first, offline(`${target.to} is not responding`));
    line.listen(() => listener);
    this.#call(target, line).catch((error: unknown) =>
      line.end(refused(`${target.to} can't be called: ${String(error)}`)),
    );
    return line;
  };

  async acceptor(): Promise<Acceptor<(socket: LinkSocket) => LinkListener>> {
    const accept = await webSocketAcceptor(LINK_PROTOCOL, SOCKET_OPTIONS);
    return (request, take) =>
      accept(request, (socket) => {
        const line = new Line(this.#context);
        line.attach(socket);
        line.watch(request.socket);
        line.listen(take);
      });
  }

  /**
   * Ends all WebSockets at once, without their closing handshake, so that a site that does not respond cannot keep the
   * process alive.
   */
  close(): void {
    for (const line of this.#context.lines) line.end(offline("a member has stopped"));
  }

  async #call(target: LinkTarget, line: Line): Promise<void> {
    const { WebSocket } = await import("ws");
    const checked = this.#check(target);
    if (!checked.ok) return line.end(refused(checked.failure.detail));
    const { to, token, ca } = checked.value;
    const url = new URL(to + LINK_PATH);
    const proxy = proxyFor(url, process.env);
    if (!proxy.ok) return line.end(refused(proxy.failure.detail));
    const tunnel = proxy.value && (await Tunnel.through(proxy.value, ca));
    if (line.isEnded) return;
    const step = (): void => line.endAfter(OPENING_MS.step, offline(`${to} is not responding`));
    tunnel?.agent.once("proxyConnect", step);
    const socket = new WebSocket(url, LINK_PROTOCOL, {
      ...SOCKET_OPTIONS,
      ...CONNECT_OPTIONS,
      ...trustFor(url, ca),
      ...(isOnLoopback(url) && { lookup: lookUpLoopback }),
      agent: tunnel?.agent,
      headers: { Authorization: `Bearer ${token}` },
      followRedirects: false,
      // The socket is unreferenced, so that a program whose embedded node is idle can exit without calling `close`,
      // even if the node has a link.
      finishRequest: (request) =>
        void request.once("socket", (wire) => wire.unref().once("connect", step).once("secureConnect", step)).end(),
    });
    socket.once("upgrade", (answer) => socket.once("open", () => line.watch(answer.socket)));
    line.attach(socket, (error) => tunnel?.ending(to, error) ?? endingOfError(to, error));
    socket.on("close", () => tunnel?.close());
    socket.on("unexpected-response", (_, answer) => {
      let body = "";
      const end = (): void => line.end(tunnel?.ending(to) ?? endingOfAnswer(to, answer, body));
      answer.setEncoding("utf8").on("end", end).on("error", end);
      answer.on("data", (piece: string) => {
        body += piece;
        if (body.length > REFUSAL_CHARS_MAX) end();
      });
    });
  }
}
