/** The data of a test cluster as a whole: its first content, reset, snapshots. All but the first restart the nodes. */

import { randomBytes } from "node:crypto";
import { cpSync, rmSync } from "node:fs";
import { resultOf } from "../../../protocol/own/messages/json-reply.ts";
import { AlterMirrorMetadata } from "../../../protocol/own/messages/mirrors.ts";
import { alterUserScramCredentials } from "../../broker/apis/51-alter-user-scram-credentials.ts";
import { ownContext } from "../../broker/metadata/controller/channel.ts";
import { isScramMechanism, saltedCredential } from "../../common/security/sasl/salted-credential.ts";
import { ITERATIONS_MIN, scramFacts } from "../../common/security/sasl/scram.ts";
import type { StartupApply } from "../../services/apply/startup.ts";
import { call, eventually, NotYet, succeeded } from "./calls.ts";
import type { TestCluster } from "./cluster.ts";
import { prepareCoordinator } from "./groups.ts";
import { ControlError, type Options } from "./schemas.ts";
import { createTopic, whenUsable } from "./topics.ts";
import { whenTransactionsLoaded } from "./transactions.ts";

export class ClusterData {
  readonly #cluster: TestCluster;
  readonly #options: Options;
  readonly #directory: string;
  readonly #files: StartupApply | null;
  /** The clock offset of each snapshot. */
  readonly #snapshots: number[] = [];
  #nextProducerId = -1;

  /** Snapshots are kept beside `directory`. */
  constructor(cluster: TestCluster, options: Options, directory: string, files: StartupApply | null) {
    this.#cluster = cluster;
    this.#options = options;
    this.#directory = directory;
    this.#files = files;
  }

  /** Creates the users and topics of the options, and what their files declare, in an empty cluster. */
  async populate(): Promise<void> {
    const cluster = this.#cluster;
    const { users, topics } = this.#options;
    await eventually("wait for all nodes", () => {
      const unfenced = [...cluster.image.brokers.values()].filter(({ fenced }) => !fenced);
      if (unfenced.length < cluster.nodeIds.length) throw new NotYet(`${unfenced.length} are unfenced`);
    });
    await createScramUsers(cluster, users);
    for (const topic of topics) await createTopic(cluster, topic);
    await this.#files?.applyAt(cluster.anyNode);
    await this.#whenReady();
  }

  async reset(): Promise<void> {
    await this.#whileStopped(() => {
      rmSync(this.#directory, { recursive: true });
      this.#cluster.clock.offsetMs = 0;
    });
    await this.populate();
  }

  async snapshot(): Promise<number> {
    const id = this.#snapshots.length + 1;
    await this.#whileStopped(() => cpSync(this.#directory, `${this.#directory}-${id}`, { recursive: true }));
    this.#snapshots.push(this.#cluster.clock.offsetMs);
    await this.#whenReady();
    return id;
  }

  async restore(id: number): Promise<void> {
    const offsetMs = this.#snapshots[id - 1];
    if (offsetMs === undefined) throw new ControlError(`There is no snapshot ${id}`);
    await this.#whileStopped(() => {
      rmSync(this.#directory, { recursive: true });
      cpSync(`${this.#directory}-${id}`, this.#directory, { recursive: true });
      this.#cluster.clock.offsetMs = offsetMs;
    });
    await this.#whenReady();
  }

  async #whenReady(): Promise<void> {
    await prepareCoordinator(this.#cluster);
    await whenUsable(this.#cluster);
    await whenTransactionsLoaded(this.#cluster);
  }

  async #whileStopped(change: () => void): Promise<void> {
    const cluster = this.#cluster;
    if (cluster.running.length === 0) await cluster.startAll();
    this.#nextProducerId = Math.max(this.#nextProducerId, cluster.image.nextProducerId);
    await cluster.stopAll();
    change();
    await cluster.startAll();
    await skipProducerIds(cluster, this.#nextProducerId);
  }
}

/** A producer that outlives a reset keeps its id. If a new one got the same id, its records would count as retries. */
async function skipProducerIds(cluster: TestCluster, nextId: number): Promise<void> {
  if (cluster.image.nextProducerId >= nextId) return;
  const change = { change: "producerIds", from: nextId };
  await eventually("skip producer ids", async () => {
    resultOf(await cluster.anyNode.controller.send(AlterMirrorMetadata, change, ownContext(0)));
  });
}

/** One request for each mechanism, because a request may name a user only once. */
async function createScramUsers(cluster: TestCluster, users: Options["users"]): Promise<void> {
  for (const mechanism of Object.keys(scramFacts).filter(isScramMechanism)) {
    const upsertions = Object.entries(users).map(([name, password]) =>
      saltedCredential(name, mechanism, password, ITERATIONS_MIN, { bytes: randomBytes }),
    );
    if (upsertions.length === 0) return;
    await eventually("create the SCRAM users", async () => {
      const { results } = await call(cluster.anyNode, alterUserScramCredentials, { deletions: [], upsertions });
      for (const result of results) succeeded(result);
    });
  }
}
