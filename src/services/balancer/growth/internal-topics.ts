/** With `odradek.balancer.growth.enable`, the active controller grows the internal topics and the defaults. */
import { GROWTH_SETTING } from "../../../broker/config/replication-defaults.ts";
import { machinesIn } from "../../../broker/metadata/machines.ts";
import { isStateTopic } from "../../../broker/metadata/state-topics.ts";
import { byMachine } from "../../../common/config/machines.ts";
import type { AutomaticOptions, Proposal } from "../automatic.ts";
import { Rejected } from "../cluster/access.ts";
import { planFor } from "../job.ts";
import { checkPolicies } from "../policy-check.ts";
import {
  GROWN_FACTOR,
  GROWN_MIN_ISR,
  growDefaults,
  hasGrownDefaults,
  needsReplicas,
  raiseMinIsr,
  readReplication,
} from "./steps.ts";

const CHECK_MS = 1_000;
/** After a plan that could not run. Planning asks every broker for the sizes of its logs. */
const RETRY_MS = 15_000;

export class InternalTopicGrowth {
  readonly #options: AutomaticOptions;
  #nextCheckMs = -Infinity;
  /** The topics and settings of the last image in which there was nothing to do. */
  #settled: readonly unknown[] = [];

  constructor(options: AutomaticOptions) {
    this.#options = options;
  }

  /** Balancing would spread single replicas over two machines, and the loss of either would then stop clients. */
  get awaitsBrokers(): boolean {
    const { config, image } = this.#options;
    if (!config.get(GROWTH_SETTING)) return false;
    const ids = [...image().brokers.keys()];
    return ids.length < 2 || new Set(ids.map(machinesIn(image()))).size === 2;
  }

  /** After a user has cancelled a job. */
  rest(): void {
    const { access, config } = this.#options;
    this.#nextCheckMs = access.clock.ticksMs() + config.get("odradek.balancer.interval.ms");
  }

  /** Changes the settings that are due, and returns the moves that are. @throws Rejected */
  async check(): Promise<Proposal | null> {
    const { access, config, image, logger } = this.#options;
    const nowMs = access.clock.ticksMs();
    if (!config.get(GROWTH_SETTING) || nowMs < this.#nextCheckMs) return null;
    this.#nextCheckMs = nowMs + CHECK_MS;
    const current = image();
    const watched = [current.topicsByName, current.configs];
    if (watched.every((part, index) => part === this.#settled[index])) return null;
    const usable = (await access.brokers()).filter(({ isLive, isCordoned }) => isLive && !isCordoned);
    if (byMachine(usable).length < GROWN_FACTOR) return null;

    this.#nextCheckMs = nowMs + RETRY_MS;
    const names = [...current.topicsByName.keys()].filter((topic) => isStateTopic(current, topic));
    const hasDefaults = (await hasGrownDefaults(access)) || (await this.#growDefaults(names));
    const internal = await readReplication(access, names);
    const raised = await raiseMinIsr(access, internal);
    if (raised.length > 0) logger.info(`Raised min.insync.replicas of ${raised.join(", ")} to ${GROWN_MIN_ISR}`);
    const small = internal.filter(needsReplicas);
    const proposal = small.length === 0 ? null : await this.#propose(small.map(({ topic }) => topic));
    if (proposal === null && hasDefaults) this.#settled = watched;
    if (proposal !== null || hasDefaults) this.#nextCheckMs = nowMs + CHECK_MS;
    return proposal;
  }

  /** Returns false if the defaults have to wait. */
  async #growDefaults(internal: readonly string[]): Promise<boolean> {
    const { access, config, logger } = this.#options;
    const awaited = await growDefaults(access, config.get("min.insync.replicas"), new Set(internal));
    logger.info(
      awaited === null
        ? `New topics now get ${GROWN_FACTOR} replicas. For existing ones, run: odradek cluster grow`
        : `New topics will get ${GROWN_FACTOR} replicas once ${awaited} has ${GROWN_MIN_ISR} replicas in sync`,
    );
    return awaited === null;
  }

  async #propose(topics: readonly string[]): Promise<Proposal> {
    const { access, config } = this.#options;
    const goal = { kind: "replication-factor", topics, factor: GROWN_FACTOR } as const;
    const plan = await planFor(access, goal, config.get("odradek.balancer.disk.max.percent"));
    if (plan.moves.length === 0) {
      throw new Rejected(`Cannot add replicas to internal topics: ${plan.problems[0] ?? "They are being reassigned."}`);
    }
    await checkPolicies(access, plan);
    return { goal, plan, trigger: "the cluster has three brokers", added: [], outdated: () => null };
  }
}
