/**
 * Parses and formats addresses as flags and config files write them: `HOST:PORT`, with IPv6 addresses in brackets, such
 * as `[::1]:7400`.
 */
import { isIPv4, isIPv6 } from "node:net";

export interface Address {
  /** A host name or an IP address, without brackets, as `node:net` expects it. */
  readonly host: string;
  /** 0 to 65535. For an address to listen on, 0 lets the system choose a free port. */
  readonly port: number;
}

const named = /^([A-Za-z0-9._-]{1,253}):(\d{1,5})$/;
const bracketed = /^\[([0-9A-Fa-f:.]{2,45})\]:(\d{1,5})$/;

/** Returns undefined if `text` is not an address. */
export function parseAddress(text: string): Address | undefined {
  const v6 = bracketed.exec(text);
  const match = v6 ?? named.exec(text);
  if (match === null) return undefined;
  const host = match[1] as string;
  const port = Number(match[2]);
  if (port > 65_535 || (v6 !== null && !isIPv6(host))) return undefined;
  return { host, port };
}

export function formatAddress({ host, port }: Address): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Whether only programs on the same machine can connect to this address. */
export function isLoopback({ host }: Address): boolean {
  return (isIPv4(host) && host.startsWith("127.")) || host === "::1" || /^(.+\.)?localhost$/i.test(host);
}

/**
 * Whether this is an address such as 0.0.0.0, which means "all addresses of this machine" and which other machines
 * cannot connect to.
 */
export function isWildcard({ host }: Address): boolean {
  return host === "0.0.0.0" || (isIPv6(host) && /^[0:]+$/.test(host));
}
