/** The kinds of run that have a world of their own, by their flags: how a seed is run, and what a batch of them must have met. */
import {
  administrationEvents,
  applicationEvents,
  linkedEvents,
  offlineEvents,
  queryEvents,
  slowEvents,
} from "@kvorum/simulator";
import { runAdministration, runApplications, runLinked, runOffline, runQueries, runSlow } from "@kvorum/simulator";

export const ownWorlds = {
  links: { run: runLinked, events: linkedEvents },
  applications: { run: runApplications, events: applicationEvents },
  offline: { run: runOffline, events: offlineEvents },
  administration: { run: runAdministration, events: administrationEvents },
  queries: { run: runQueries, events: queryEvents },
  slow: { run: runSlow, events: slowEvents },
};

export type OwnWorld = keyof typeof ownWorlds;
