/** Broker 1's replica manager with the log directories /a and /b, whose ids are "id-a" and "id-b". */
import { Prng } from "../../../../base/prng.ts";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { MemoryDisk } from "../../../../base/testing/memory-disk.ts";
import { LogDirectory } from "../../../../storage/log-dir/log-dir.ts";
import { finish, silent } from "../../../../storage/testing/log-fixture.ts";
import { cleanerSettings, taskTimes } from "../../../node/settings.ts";
import { registration } from "../../apis/testing/data-plane.ts";
import { LiveConfig } from "../../config/live.ts";
import { parseStatic } from "../../config/static.ts";
import { changesBetween } from "../../metadata/changes.ts";
import {
  type BrokerRegistration,
  emptyImage,
  type MetadataImage,
  type PartitionRegistration,
  UNASSIGNED_DIRECTORY,
} from "../../metadata/image.ts";
import { logSettings, topicRules } from "../configs/topic-settings.ts";
import { ReplicaManager } from "../replica-manager.ts";
import type { ReplicationOptions } from "../replica-manager-options.ts";
import { ReplicationQuota } from "../replication-quota.ts";
import { TOPIC_ID } from "./lone-replica.ts";

const never = (): Promise<never> => new Promise(() => {});

export class TwoDirectories {
  readonly clock = new FakeClock();
  readonly disk: MemoryDisk;
  readonly cordoned = new Set<string>();
  readonly directoryIds = new Map([
    ["/a", "id-a"],
    ["/b", "id-b"],
  ]);
  readonly lostDirectoryIds: string[] = [];
  /** The directory of each report to the controller. */
  readonly assignments: (string | undefined)[] = [];
  /** The requests that fetchers have sent, and the ISR changes that leaders have proposed. */
  readonly sent = { fetches: 0, closes: 0, proposals: 0 };
  /** The controller's response to an assignment. */
  assigned: Promise<void> = Promise.resolve();
  replicas!: ReplicaManager;
  image: MetadataImage = emptyImage();

  static async open(disk = new MemoryDisk()): Promise<TwoDirectories> {
    const broker = new TwoDirectories(disk);
    const config = new LiveConfig(parseStatic({ file: null, overrides: [], workingDirectory: "/" }), silent);
    const ports = { disk, clock: broker.clock, random: new Prng(1), logger: silent };
    const settingsFor = (topic: string) => logSettings(config.topic(topic), () => 86_400_000);
    const onOffline = (directory: LogDirectory) => broker.replicas.directoryFailed(directory);
    const opening = ["/a", "/b"].map((path) => LogDirectory.open({ ...ports, path, settingsFor, onOffline }));
    broker.replicas = new ReplicaManager({
      ...ports,
      ...taskTimes(config),
      nodeId: 1,
      directories: await finish(broker.clock, Promise.all(opening)),
      directoryIds: broker.directoryIds,
      lostDirectoryIds: broker.lostDirectoryIds,
      isCordoned: (path) => broker.cordoned.has(path),
      rulesFor: (topic) => topicRules(config.topic(topic), 1),
      flushBeforeAck: () => true,
      cleaner: cleanerSettings(config),
      assignDirectory: (_, partition) => {
        broker.assignments.push(broker.replicas.moves.directoryOf("orders", partition)?.path);
        return broker.assigned;
      },
      replication: broker.replication(),
    });
    return broker;
  }

  private constructor(disk: MemoryDisk) {
    this.disk = disk;
  }

  private replication(): ReplicationOptions {
    const { sent } = this;
    const quota = new ReplicationQuota(this.clock, { rate: Infinity, windowMs: 1_000, windows: 11 });
    const counted = (what: keyof typeof sent) => () => {
      sent[what]++;
      return never();
    };
    const sizes = { minBytes: 1, responseMaxBytes: 1 << 20, partitionMaxBytes: 1 << 20 };
    return {
      lagTimeMaxMs: () => 30_000,
      brokerEpoch: () => 1,
      proposals: { propose: counted("proposals") },
      leaderQuota: quota,
      moveQuota: quota,
      fetching: {
        quota,
        listener: "PLAINTEXT",
        settings: { ...sizes, waitMaxMs: 500, backoffMs: 1_000, timeoutMs: 30_000 },
        connect: () => ({ send: counted("fetches"), reconnect: () => {}, close: () => void sent.closes++ }),
      },
    };
  }

  /** Replaces the topic "orders". Null deletes it. */
  setTopic(roles: readonly Partial<PartitionRegistration>[] | null, id = TOPIC_ID): Promise<void> {
    const { topicsById, topicsByName } = emptyImage();
    if (roles === null) return this.apply({ topicsById, topicsByName });
    const directories = [UNASSIGNED_DIRECTORY, UNASSIGNED_DIRECTORY];
    const partitions = new Map(roles.map((role, index) => [index, registration({ directories, ...role })]));
    const topic = { name: "orders", id, partitions };
    return this.apply({ topicsById: topicsById.with(id, topic), topicsByName: topicsByName.with("orders", topic) });
  }

  registerSecondBroker(changes: Partial<BrokerRegistration> = {}): Promise<void> {
    const endpoints = new Map([["PLAINTEXT", { host: "second", port: 1 }]]);
    const broker = { epoch: 20, fenced: false, directories: [], endpoints, ...changes } as BrokerRegistration;
    return this.apply({ brokers: new Map([[2, broker]]) });
  }

  private async apply(changes: Partial<MetadataImage>): Promise<void> {
    const before = this.image;
    this.image = { ...before, ...changes };
    await finish(this.clock, Promise.resolve(this.replicas.apply(changesBetween(before, this.image))));
    await this.run();
  }

  run(): Promise<void> {
    return this.clock.run(60, 1);
  }

  /** The paths of the partitions' directories, without the random part of a marked name. */
  logs(): string[] {
    return ["/a", "/b"]
      .flatMap((path) => this.disk.list(path).flatMap(({ name, directory }) => (directory ? [`${path}/${name}`] : [])))
      .map((path) => path.replace(/\.[0-9a-f]{32}/, ""))
      .sort();
  }

  /** Takes the directory offline with a failed write. */
  async fail(path: string): Promise<void> {
    this.disk.fault = (_, file) => (file.startsWith(`${path}/`) ? "EIO" : null);
    const directory = this.replicas.directories.find((each) => each.path === path) as LogDirectory;
    await finish(this.clock, directory.create("failing", 0, TOPIC_ID)).catch(() => {});
    this.disk.fault = () => null;
  }
}
