/** What the background jobs of one member wait for. The members are asked only while the section is open. */
import type { JobsView, JobView } from "@kvorum/core";
import { useState } from "preact/hooks";
import { get } from "../../data/api.js";
import { useResource } from "../../data/resource.js";
import { Loading, sentence } from "../../parts/states.js";
import { Ago } from "../../parts/time.js";

const EVERY_MS = 2_000;

export function Jobs({ members }: { readonly members: readonly string[] }) {
  const [shown, setShown] = useState<string>();
  return (
    <div class="jobs">
      <p role="group" aria-label="Background jobs">
        <span class="dim">Background jobs of</span>
        {members.map((name) => (
          <button
            key={name}
            type="button"
            class="btn"
            aria-pressed={name === shown}
            onClick={() => setShown(name === shown ? undefined : name)}
          >
            {name}
          </button>
        ))}
      </p>
      {shown !== undefined && members.includes(shown) && <JobsOf name={shown} />}
    </div>
  );
}

function JobsOf({ name }: { readonly name: string }) {
  const { value, error } = useResource((signal) => get<JobsView>("v1/jobs", { signal }), [], { everyMs: EVERY_MS });
  if (error !== undefined) return <p role="alert">{sentence(error.message)}</p>;
  if (value === undefined) return <Loading what="jobs" rows={3} />;
  const { state = "unreachable", jobs = [] } = value.members.find(({ node }) => node === name) ?? {};
  if (state !== "reported") return <p>{`${name} is not responding.`}</p>;
  const shown = jobs.filter(({ waitsFor, lastFailure }) => waitsFor !== null || lastFailure !== null);
  if (shown.length === 0) return <p>{`All ${jobs.length} jobs of ${name} are idle.`}</p>;
  return (
    <div class="scroll" tabIndex={0} role="region" aria-label={`Jobs of ${name}`}>
      <table class="grid">
        <thead>
          <tr>
            <th>Job</th>
            <th>Waits for</th>
            <th>Since</th>
            <th>Last failure</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((job) => (
            <Row key={job.name} job={job} />
          ))}
        </tbody>
      </table>
      <p class="dim">All other jobs are idle.</p>
    </div>
  );
}

function Row({ job: { name, waitsFor, since, tasks, lastFailure } }: { readonly job: JobView }) {
  return (
    <tr>
      <th scope="row">{name}</th>
      <td class="words">
        {waitsFor ?? <span class="dim">idle</span>}
        {tasks > 1 && <span class="dim"> (the oldest of {tasks} waits)</span>}
      </td>
      <td>{since === null ? "–" : <Ago at={since} suffix=" ago" />}</td>
      <td class="words">
        {lastFailure === null ? (
          "–"
        ) : (
          <>
            <Ago at={lastFailure.at} suffix=" ago" />: {lastFailure.reason}
          </>
        )}
      </td>
    </tr>
  );
}
