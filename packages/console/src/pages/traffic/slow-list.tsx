/** The slow requests, the newest first. */
import { link } from "../../app/router.js";
import { titleOf } from "../../data/names.js";
import { milliseconds } from "../../parts/text.js";
import { Ago } from "../../parts/time.js";
import type { SlowRequest } from "./types.js";

interface Props {
  readonly requests: readonly SlowRequest[];
  readonly isOpen: (request: SlowRequest) => boolean;
}

export function SlowList({ requests, isOpen }: Props) {
  return (
    <ul class="rows">
      {requests.map((request) => (
        <li key={`${request.node} ${request.id}`}>
          <a href={link("traffic", [request.node, request.id])} aria-current={isOpen(request) ? "true" : undefined}>
            <span class="mono cut">
              <span class="dim">{request.operation.toUpperCase()}</span> {titleOf(request)}
            </span>
            <span>{milliseconds(request.trace.answeredMs)}</span>
            <small class="cut">
              {request.result === "ok" ? "" : `${request.result} `}at {request.node},{" "}
              <Ago at={request.at} suffix=" ago" />
            </small>
          </a>
        </li>
      ))}
    </ul>
  );
}
