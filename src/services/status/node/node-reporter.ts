/** Collects what this node knows of itself. A new fact needs a field in `NodeReport`, and a line in `report`. */

import { StoreError } from "../../../../base/object-store.ts";
import { DiskError, type Ports } from "../../../../base/ports.ts";
import { eachFew, inSlices } from "../../../../base/slices.ts";
import { version } from "../../../../package.json";
import type { ServerCheck } from "../../../../protocol/own/messages/check-directory.ts";
import { progressOf } from "../../../broker/apis/55-describe-quorum.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import { overriddenSettings } from "../../../broker/config/overridden.ts";
import { isNearlyFull, usabilitySettings } from "../../../broker/config/usability.ts";
import { faultsOf } from "../../../broker/lifecycle/health/faults.ts";
import { leaderlessReplicas } from "../../../broker/lifecycle/health/leaderless.ts";
import { repairReport } from "../../../broker/lifecycle/health/repairs.ts";
import { countProducerIds } from "../../../broker/partition/producer-id-count.ts";
import { isTurnedOff } from "../../../common/config/fail-closed.ts";
import type { ApplicationReport } from "../verdict/application-facts.ts";
import {
  type DeliveryFailure,
  type DiskFacts,
  FILES_CHECK,
  type NodeReport,
  type NodeStanding,
  type RemoteTierFacts,
} from "../verdict/facts.ts";
import type { Freshness } from "./describe-node.ts";
import { MetadataDigests } from "./digests.ts";
import type { MetadataHistory } from "./metadata-history.ts";
import type { PeerLinks } from "./peer-links.ts";
import { SlowCheck } from "./slow-check.ts";

const MISSING_LOGS_MAX = 5;

export const WORK = "cluster status";
const LIFETIME_MS = 30_000;
/** Object stores charge for listings. */
const LISTING_LIFETIME_MS = 3_600_000;
const FAILED_LISTING_LIFETIME_MS = 120_000;
const APPLICATIONS_LIFETIME_MS = 20_000;
const DIRECTORY = { lifetimeMs: 120_000, timeoutMs: 2_500 };

export interface ReporterParts {
  readonly services: Services;
  readonly disk: Ports["disk"];
  readonly history: MetadataHistory;
  /** By the clock's ticks. */
  readonly startedMs: number;
  /** Why the node would not start with its files as they are now; null if it would. */
  startupError(): Promise<string | null>;
}

/** What the other parts of the status add to a report. */
export interface ReportSources {
  applications(): Promise<ApplicationReport>;
  standing(): NodeStanding;
  deliveryFailures(): DeliveryFailure[];
}

type Listing = Omit<RemoteTierFacts, "location">;

export class NodeReporter {
  readonly #parts: ReporterParts;
  readonly #links: PeerLinks;
  readonly #digests = new MetadataDigests();
  readonly #files: SlowCheck<string | null>;
  readonly #groups: SlowCheck<Record<number, number>>;
  /** Null while the metadata of tiered storage is not loaded. */
  readonly #listing: SlowCheck<Listing | null>;
  readonly #sources: ReportSources;
  readonly #applications: SlowCheck<ApplicationReport>;
  readonly #directory: SlowCheck<ServerCheck[]>;

  constructor(parts: ReporterParts, links: PeerLinks, sources: ReportSources) {
    const { services } = parts;
    this.#parts = parts;
    this.#links = links;
    this.#sources = sources;
    this.#applications = new SlowCheck(services.clock, sources.applications, () => APPLICATIONS_LIFETIME_MS);
    const testDirectory = async (): Promise<ServerCheck[]> =>
      services.directory?.check(null, DIRECTORY.timeoutMs) ?? [];
    this.#directory = new SlowCheck(services.clock, testDirectory, () => DIRECTORY.lifetimeMs);
    this.#files = new SlowCheck(services.clock, parts.startupError, () => LIFETIME_MS);
    this.#groups = new SlowCheck(
      services.clock,
      () => countGroups(services),
      () => LIFETIME_MS,
    );
    this.#listing = new SlowCheck(services.clock, () => listRemoteTier(services), listingLifetimeMs);
  }

  async report(freshness: Freshness): Promise<NodeReport> {
    const { services, history, startedMs } = this.#parts;
    const { clock, config, replicas, nodeId } = services;
    const { isBroker, interBrokerListenerName, controllerListenerNames } = config.static;
    const [ofBroker, links, startupError, listing, groupCounts, digests, space] = await Promise.all([
      isBroker ? this.#brokerReport(freshness) : null,
      this.#links.probe(freshness),
      this.#files.result(freshness),
      this.#listing.result(freshness),
      this.#groups.result(freshness),
      inSlices(clock, WORK, this.#digests.of(services.image(), history)),
      freshness.isFresh ? services.space?.describe() : services.space?.recent(),
      freshness.isFresh ? services.routing?.check() : null,
    ]);
    const quorum = services.quorum();
    const store = replicas.tier?.status;
    const missing = replicas.missingLogs();
    const lostLogs = missing.filter(({ directoryId }) => directoryId === null);
    return {
      release: version,
      uptimeMs: Math.round(clock.ticksMs() - startedMs),
      nowMs: clock.nowMs(),
      heldJumpMs: services.clusterClock.heldJumpMs?.(),
      rack: config.get("broker.rack"),
      hasController: services.reachesController(),
      quorum: quorum.leaderId === nodeId ? progressOf(quorum) : undefined,
      disks: this.#disks(),
      missingDirectories: [...new Set(missing.flatMap(({ directoryId }) => directoryId ?? []))],
      missingLogs: { count: lostLogs.length, first: lostLogs.slice(0, MISSING_LOGS_MAX) },
      space,
      faults: faultsOf(services),
      leaderless: leaderlessReplicas(services),
      ...repairReport(services, () => true),
      audit: services.audit?.queue?.status() ?? null,
      ...(isBroker && { settings: Object.fromEntries(usabilitySettings.map((name) => [name, config.get(name)])) }),
      certificates: (services.certificates?.() ?? []).map((each) => ({
        ...each,
        isBetweenNodes: [interBrokerListenerName, ...controllerListenerNames].includes(each.listener),
      })),
      ...(config.get("odradek.certificates.dir") && {
        certificateLifetimeMs: config.get("odradek.certificates.lifetime.ms"),
      }),
      linkFailures: links.failures,
      pendingLinks: links.pending,
      startupError,
      digests,
      groupCounts,
      remoteTier: store && { ...store, error: store.error ?? listing?.error ?? null, missing: listing?.missing ?? [] },
      standing: this.#sources.standing(),
      duplicates: services.brokerWatch.duplicates.current(services.image().brokers, clock.ticksMs()),
      deliveryFailures: this.#sources.deliveryFailures(),
      ...ofBroker,
      unfinished: [
        ...(ofBroker?.unfinished ?? []),
        ...(startupError === undefined ? [FILES_CHECK] : []),
        ...(listing ? [] : ["the objects in tiered storage"]),
      ],
    };
  }

  async #brokerReport(freshness: Freshness): Promise<NodeReport> {
    const { clock, config, replicas, directory } = this.#parts.services;
    const { isServing } = this.#sources.standing();
    const [applications, directoryServers, producerIds] = await Promise.all([
      isServing ? this.#applications.result(freshness) : undefined,
      this.#directory.result(freshness),
      inSlices(
        clock,
        WORK,
        countProducerIds(replicas.all(), () => true),
      ),
    ]);
    return {
      applications,
      hasDirectory: directory !== undefined,
      directoryServers,
      report: clock.loop?.report(),
      producerIds,
      turnedOff: config.static.notes.filter(isTurnedOff),
      overridden: overriddenSettings(config),
      unfinished: [
        ...(isServing && applications === undefined ? ["its transactions, groups and connectors"] : []),
        ...(directoryServers === undefined ? ["the LDAP directory"] : []),
      ],
    };
  }

  /** Measured now: a directory itself notices a change only at its next append. */
  #disks(): DiskFacts[] {
    const { services, disk } = this.#parts;
    const { health, replicas, config } = services;
    return health.directories.map(({ path }) => {
      const logs = replicas.directories.find((each) => each.path === path);
      const offline = { path, totalBytes: 0, usableBytes: 0, isOffline: true, isFull: false };
      if (logs !== undefined && logs.offline !== null) return offline;
      try {
        const space = logs?.space() ?? disk.space(path);
        const takesRecords = logs !== undefined && config.static.isBroker;
        const isFull = takesRecords && isNearlyFull(space, config.get("odradek.disk.reserve.bytes"));
        return { path, ...space, isOffline: false, isFull };
      } catch (cause) {
        if (cause instanceof DiskError) return offline;
        throw cause;
      }
    });
  }
}

async function countGroups({ groups, clock }: Services): Promise<Record<number, number>> {
  const counts: Record<number, number> = {};
  const listed = await groups.listGroups({ statesFilter: [], typesFilter: [] });
  const steps = eachFew(listed.groups, ({ groupId }) => {
    const partition = groups.partitionFor(groupId);
    counts[partition] = (counts[partition] ?? 0) + 1;
  });
  await inSlices(clock, WORK, steps);
  return counts;
}

async function listRemoteTier({ replicas: { tier } }: Services): Promise<Listing | null> {
  try {
    const missing = tier === undefined ? [] : await tier.missingSegments();
    return missing && { error: null, missing };
  } catch (cause) {
    if (cause instanceof StoreError) return { error: cause.message, missing: [] };
    throw cause;
  }
}

function listingLifetimeMs(listing: Listing | null): number {
  if (listing === null) return 0;
  if (listing.error !== null) return 5_000;
  return listing.missing.length > 0 ? FAILED_LISTING_LIFETIME_MS : LISTING_LIFETIME_MS;
}
