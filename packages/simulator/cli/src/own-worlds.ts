/** The kinds of run that have a world of their own, by their flags: how a seed is run, and what a batch of them must have met. */
import { administrationEvents, applicationEvents, linkedEvents, offlineEvents, slowEvents } from "@kvorum/simulator";
import { runAdministration, runApplications, runLinked, runOffline, runSlow } from "@kvorum/simulator";

export const ownWorlds = {
  links: { run: runLinked, events: linkedEvents },
  applications: { run: runApplications, events: applicationEvents },
  offline: { run: runOffline, events: offlineEvents },
  administration: { run: runAdministration, events: administrationEvents },
  slow: { run: runSlow, events: slowEvents },
};

export type OwnWorld = keyof typeof ownWorlds;
