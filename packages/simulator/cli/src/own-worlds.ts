/** The kinds of run that have a world of their own, by their flags: how a seed is run, and what a batch of them must have met. */
import { administrationEvents, applicationEvents, linkedEvents, slowEvents } from "@kvorum/simulator";
import { runAdministration, runApplications, runLinked, runSlow } from "@kvorum/simulator";

export const ownWorlds = {
  links: { run: runLinked, events: linkedEvents },
  applications: { run: runApplications, events: applicationEvents },
  administration: { run: runAdministration, events: administrationEvents },
  slow: { run: runSlow, events: slowEvents },
};

export type OwnWorld = keyof typeof ownWorlds;
