/**
 * The part of the risk report about the members' TLS certificates. Each member sends its status as a JSON report under
 * `CERTIFICATE_TOPIC`.
 */
import { durationText } from "../base/duration-text.js";

export const CERTIFICATE_TOPIC = "certificate";
/** A certificate is reported as a risk from this long before it expires. */
export const CERTIFICATE_WARNING_MS = 30 * 86_400_000;

export interface CertificateReport {
  /** The earliest expiry time in the member's certificate chain, in milliseconds since the epoch. */
  readonly endsAt: number;
  /** Names the certificate that expires first, and its file. */
  readonly what: string;
  /**
   * Why the member has rejected the certificate files that are on its disk now, and keeps its old certificate. Null if
   * it uses the current files.
   */
  readonly refused: string | null;
}

export interface MemberCertificate extends CertificateReport {
  readonly on: string;
}

/**
 * Parses the members' certificate reports, and sorts them by expiry time. `reports` maps each member's name to its
 * JSON. Invalid reports are ignored.
 */
export function certificatesOf(reports: ReadonlyMap<string, string>): MemberCertificate[] {
  const found = [...reports].flatMap(([on, json]) => {
    try {
      const { endsAt, what, refused } = JSON.parse(json) as Record<string, unknown>;
      if (typeof endsAt !== "number" || typeof what !== "string") return [];
      return { on, endsAt, what, refused: typeof refused === "string" ? refused : null };
    } catch {
      return [];
    }
  });
  return found.sort((a, b) => a.endsAt - b.endsAt || (a.on < b.on ? -1 : 1));
}

export function certificateLines({ on, endsAt, what, refused }: MemberCertificate, nowMs: number): string[] {
  const lines: string[] = [];
  const leftMs = endsAt - nowMs;
  if (leftMs < CERTIFICATE_WARNING_MS) {
    const when = leftMs > 0 ? `expires in ${durationText(leftMs)}` : `expired ${durationText(-leftMs)} ago`;
    lines.push(`the certificate of ${on} ${when}: renew ${what}, or no new connection to it works`);
  }
  if (refused !== null) lines.push(`${on} keeps its old certificate, and can't restart with the new files: ${refused}`);
  return lines;
}
