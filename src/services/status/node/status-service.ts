/** Gathers the facts of the cluster inside a broker, from its metadata and the nodes' reports, and judges them. */

import { compareText } from "../../../../base/compare-text.ts";
import { messageOf } from "../../../../base/message-of.ts";
import { inSlices, type Steps, sortSteps } from "../../../../base/slices.ts";
import { stackOf } from "../../../../base/stack.ts";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { DescribeQuorum } from "../../../../protocol/generated/describe-quorum.ts";
import type { ClusterVerdict, StatusFinding } from "../../../../protocol/own/messages/verdict.ts";
import type { ApplicationOverview, VerdictRequest } from "../../../broker/apis/handler/cluster-status.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import { ownerOf } from "../../../broker/config/own-topics.ts";
import { SKIPPED_EPOCHS } from "../../../broker/identity/repair/skipped-epochs.ts";
import { clockReading } from "../../../broker/lifecycle/health/clocks.ts";
import type { QuorumProgress } from "../../../broker/lifecycle/health/voters.ts";
import { minInsyncOfBroker } from "../../../broker/metadata/candidates.ts";
import { ownContext } from "../../../broker/metadata/controller/channel.ts";
import { hasUncordonedDirectory } from "../../../broker/metadata/controller/state.ts";
import { configOf, type MetadataImage } from "../../../broker/metadata/image.ts";
import { machinesWithVoters } from "../../../broker/metadata/machines.ts";
import { isBeingRestored } from "../../../broker/metadata/state-topics.ts";
import { CLUSTER_METADATA, isInternalTopic, MIRROR_STATE } from "../../../broker/metadata/topic-names.ts";
import type { MirrorResults } from "../../mirror/types.ts";
import { applicationOverview } from "../verdict/application-rules.ts";
import {
  type NodeFacts,
  type NodeStanding,
  type QuorumFacts,
  type StatusFacts,
  seesAllTopics,
  type TopicFacts,
} from "../verdict/facts.ts";
import { idsOf } from "../verdict/finding.ts";
import { judge } from "../verdict/judge.ts";
import { sortedIds } from "../verdict/wording.ts";
import type { Freshness } from "./describe-node.ts";
import { leftoversIn } from "./leftovers.ts";
import { type NodeReporter, type ReporterParts, WORK } from "./node-reporter.ts";
import type { PeerLinks } from "./peer-links.ts";
import type { PolicyWatch } from "./policy-watch.ts";
import { SlowCheck, within } from "./slow-check.ts";
import type { StoredState } from "./stored-state.ts";

/** A fenced node is probably down, and its machine may not even refuse the connection. */
const FENCED_WAIT_MS = 1_000;
/** The share of the wait that a node's own checks get, so that its report still arrives in time. */
const CHECKS_SHARE = 0.6;
const RECENT_MS = 10_000;
const OVERVIEW = { lifetimeMs: 5_000, waitMs: 4_000 };
const MIRRORS_LIFETIME_MS = 10_000;
/** A finding that no verdict has confirmed for this long may have ended and begun again. */
const UNOBSERVED_MS = 600_000;

export interface VerdictSources extends Pick<ReporterParts, "services" | "history"> {
  readonly reporter: Pick<NodeReporter, "report">;
  readonly links: Pick<PeerLinks, "report">;
  readonly state: Pick<StoredState, "list">;
  readonly policies: Pick<PolicyWatch, "findings">;
  /** Undefined if the node does not respond in time. */
  standingOf(id: number, waitMs: number): Promise<NodeStanding | undefined>;
}

export class StatusService {
  readonly #parts: VerdictSources;
  /** A text says why they cannot be listed. */
  readonly #mirrors: SlowCheck<MirrorResults["list"] | string>;
  readonly #overview: SlowCheck<ApplicationOverview>;
  #firstSeenMs = new Map<string, number>();
  #judgedMs = -Infinity;
  #recent: ClusterVerdict | undefined;
  #recentBeganMs = -Infinity;

  constructor(parts: VerdictSources) {
    const { services } = parts;
    this.#parts = parts;
    this.#mirrors = new SlowCheck(
      services.clock,
      () => listMirrors(services),
      () => MIRRORS_LIFETIME_MS,
    );
    this.#overview = new SlowCheck(
      services.clock,
      () => this.#gatherOverview(),
      () => OVERVIEW.lifetimeMs,
    );
  }

  applications(waitMs: number): Promise<ApplicationOverview | undefined> {
    return this.#overview.result({ isFresh: false, waitMs });
  }

  async #gatherOverview(): Promise<ApplicationOverview> {
    const { clock, image } = this.#parts.services;
    const running = [...image().brokers.values()].filter(({ fenced }) => !fenced);
    const nodes = await Promise.all(
      running.map(({ id }) => this.#ask(id, { isFresh: false, waitMs: OVERVIEW.waitMs })),
    );
    return applicationOverview({ nodes, nowMs: clock.nowMs(), mayDescribe: () => true });
  }

  async verdict(request: VerdictRequest): Promise<ClusterVerdict> {
    const facts = await this.#facts(request);
    const verdict = await inSlices(this.#parts.services.clock, WORK, judge(facts));
    const isComplete = request.skipsMirrors !== true && seesAllTopics(facts);
    return this.#dated(verdict, isComplete);
  }

  recent(): ClusterVerdict | undefined {
    const { clock, logger } = this.#parts.services;
    const ageMs = clock.ticksMs() - this.#recentBeganMs;
    if (ageMs > UNOBSERVED_MS) this.#recent = undefined;
    if (ageMs >= RECENT_MS) {
      this.#recentBeganMs = clock.ticksMs();
      const judging = this.verdict({ isFresh: false, waitMs: RECENT_MS / 2, connection: "" });
      void judging
        .catch((bug: unknown) => void logger.error(`Failed to judge the cluster (a bug in Odradek): ${stackOf(bug)}`))
        .then((verdict) => {
          this.#recent = verdict;
        });
    }
    return this.#recent;
  }

  async #facts(request: VerdictRequest): Promise<StatusFacts> {
    const { services, history, state, policies } = this.#parts;
    const { clock, clusterId, nodeId } = services;
    const { connection, mayDescribe = () => true, seesSettings = true } = request;
    const voters = services.quorum().voters.map(({ id }) => id);
    const ids = sortedIds([nodeId, ...services.image().brokers.keys(), ...voters]);
    const former = formerVoters(services, voters);
    const seesPolicies = seesSettings && services.config.static.isBroker;
    const [outsiders, policyFindings, reports, mirrors = "their coordinator did not respond in time"] =
      await Promise.all([
        this.#standings(former, Math.min(request.waitMs, FENCED_WAIT_MS)),
        seesPolicies ? policies.findings(request, (topic) => mayDescribe("TOPIC", topic)) : [],
        Promise.all(ids.map((id) => this.#ask(id, request))),
        request.skipsMirrors ? { mirrors: [] } : this.#mirrors.result(request),
      ]);
    const quorum = await quorumFacts(services, voters, reports, request.waitMs);
    const image = services.image();
    const machineOf = machinesWithVoters(image, services.quorum().voters);
    const nodes = reports.map((each): NodeFacts => {
      const broker = image.brokers.get(each.id);
      return {
        ...each,
        host: hostOf(services, each.id),
        machine: machineOf(each.id),
        isBroker: broker !== undefined,
        isController: voters.includes(each.id) || each.report?.faults?.hasNoVote === true,
        rack: broker?.rack ?? each.report?.rack ?? null,
        isFenced: broker?.fenced ?? false,
        isCordoned: broker !== undefined && !hasUncordonedDirectory(broker),
        fencedSinceMs: history.fencedSinceMs.get(each.id),
        minInsync: minInsyncOfBroker(image, each.id),
      };
    });
    const topics = await inSlices(clock, WORK, topicFacts(services, image, mayDescribe));
    const gaps: StatusFacts["gaps"][number][] = [];
    if (topics.topics.length < image.topicsByName.size) {
      gaps.push({ code: "hidden-topics", subject: "all topics", reason: "this user may describe only some" });
    }
    if (quorum.hasLeader && quorum.progress === null) {
      gaps.push({ code: "quorum", subject: "the metadata quorum", reason: "its leader has not described it" });
    }
    if (policyFindings === null)
      gaps.push({ code: "check-unfinished", subject: "the masking rules", reason: "their check is still running" });
    if (typeof mirrors === "string") gaps.push({ code: "mirrors", subject: "the mirrors", reason: mirrors });
    return {
      clusterId,
      judgedBy: nodeId,
      nowMs: clock.nowMs(),
      nodes,
      quorum: {
        ...quorum,
        outsiders,
        possiblyRecoveredWithout: former,
        // Controllers do not register below metadata.version 3.7-IV0.
        unregistered: image.controllers.size === 0 ? [] : voters.filter((id) => !image.controllers.has(id)),
        stopNotices: state.list("stopped"),
      },
      backups: state.list("backup"),
      silences: state.list("silence"),
      policyFindings,
      leftovers: seesSettings ? await inSlices(clock, WORK, leftoversIn(image)) : undefined,
      ...topics,
      mirrors: typeof mirrors === "string" ? [] : mirrors.mirrors,
      gaps,
      connection,
      mayDescribe,
      seesSettings,
    };
  }

  async #standings(ids: readonly number[], waitMs: number): Promise<(NodeStanding & { readonly id: number })[]> {
    const standings = await Promise.all(ids.map((id) => this.#parts.standingOf(id, waitMs)));
    return standings.flatMap((standing, index) => (standing ? { ...standing, id: ids[index] as number } : []));
  }

  async #ask(id: number, { isFresh, waitMs }: Freshness): Promise<NodeResponse> {
    const { clock, nodeId, image } = this.#parts.services;
    const limitMs = image().brokers.get(id)?.fenced ? Math.min(waitMs, FENCED_WAIT_MS) : waitMs;
    const freshness = { isFresh, waitMs: Math.floor(limitMs * CHECKS_SHARE) };
    const sentMs = clock.nowMs();
    const response =
      id === nodeId
        ? { report: await this.#parts.reporter.report(freshness) }
        : await within(clock, limitMs, this.#parts.links.report(id, freshness));
    const timeMs = response?.report?.nowMs;
    const reading = timeMs === undefined ? undefined : clockReading(id, timeMs, sentMs, clock.nowMs());
    return { id, report: null, ...response, clock: reading };
  }

  /** Only a verdict on the whole cluster shows that a finding has ended. */
  #dated(verdict: ClusterVerdict, isComplete: boolean): ClusterVerdict {
    const keyOf = (finding: StatusFinding): string => idsOf(finding).join();
    if (verdict.timeMs - this.#judgedMs > UNOBSERVED_MS) this.#firstSeenMs.clear();
    const findings = verdict.findings.map((each) => ({
      ...each,
      firstSeenMs: this.#firstSeenMs.get(keyOf(each)) ?? verdict.timeMs,
    }));
    if (isComplete) {
      this.#firstSeenMs = new Map(findings.map((each) => [keyOf(each), each.firstSeenMs]));
      this.#judgedMs = verdict.timeMs;
    }
    return { ...verdict, findings };
  }
}

/** At which the other nodes reach it. */
export function hostOf(
  { image, quorum, config }: Pick<Services, "image" | "quorum" | "config">,
  id: number,
): string | undefined {
  const endpoints = image().brokers.get(id)?.endpoints;
  const ofVoter = quorum().voters.find((voter) => voter.id === id)?.endpoints[0];
  return (endpoints?.get(config.static.interBrokerListenerName) ?? ofVoter ?? [...(endpoints?.values() ?? [])][0])
    ?.host;
}

/** The controllers without a vote, if `controllers recover` has made this quorum. */
const formerVoters = ({ image, quorum }: Services, voters: readonly number[]): number[] =>
  quorum().epoch >= SKIPPED_EPOCHS ? [...image().controllers.keys()].filter((id) => !voters.includes(id)) : [];

type NodeResponse = Pick<NodeFacts, "id" | "report" | "failure" | "clock">;

async function listMirrors({ mirrors, image }: Services): Promise<MirrorResults["list"] | string> {
  if (mirrors === undefined) return { mirrors: [] };
  if (!image().topicsByName.has(MIRROR_STATE)) {
    return mirrors.lags().length === 0 ? { mirrors: [] } : `${MIRROR_STATE} is missing, so nothing is copied`;
  }
  return (mirrors.command({ action: "list" }) as Promise<MirrorResults["list"]>).catch(messageOf);
}

async function quorumFacts(
  services: Services,
  voters: readonly number[],
  responses: readonly NodeResponse[],
  waitMs: number,
): Promise<QuorumFacts> {
  if (!services.reachesController()) return { hasLeader: false, voters, progress: null };
  const { leaderId } = services.quorum();
  const reported = responses.find(({ id }) => id === leaderId)?.report?.quorum;
  const progress = reported ?? (await within(services.clock, waitMs / 2, describeQuorum(services))) ?? null;
  return { hasLeader: progress !== null || services.reachesController(), voters, progress };
}

/** For a leader that gives no report, such as Apache Kafka's. Null if the request fails, which the verdict says. */
async function describeQuorum({ controller }: Services): Promise<QuorumProgress | null> {
  const topics = [{ topicName: CLUSTER_METADATA, partitions: [{ partitionIndex: 0 }] }];
  const response = await controller.send(DescribeQuorum, { topics }, ownContext(2)).catch(() => null);
  const quorum = response?.topics[0]?.partitions[0];
  return quorum?.errorCode === 0 ? quorum : null;
}

function* topicFacts(
  { config }: Services,
  image: MetadataImage,
  mayDescribe: StatusFacts["mayDescribe"],
): Steps<Pick<StatusFacts, "topics" | "coordinatorTopics">> {
  const topics: TopicFacts[] = [];
  const coordinatorTopics: TopicFacts[] = [];
  for (const { name, partitions } of image.topicsByName.values()) {
    const settings = config.topic(name);
    const topic: TopicFacts = {
      name,
      partitions,
      owner: ownerOf(name, configOf(image, configResourceTypes.topic, name)),
      minIsr: settings.get("min.insync.replicas"),
      isTiered: settings.get("remote.storage.enable"),
      isBeingRestored: isBeingRestored(image, name),
      validatesSchemas: (["key", "value"] as const).some(
        (part) =>
          settings.get(`confluent.${part}.schema.validation`) ||
          settings.get(`odradek.${part}.schema.validation`) !== "none",
      ),
    };
    if (mayDescribe("TOPIC", name)) topics.push(topic);
    if (isInternalTopic(name)) coordinatorTopics.push(topic);
    yield;
  }
  return { topics: yield* sortSteps(topics, (a, b) => compareText(a.name, b.name)), coordinatorTopics };
}
