/** The same load from kafkajs: an idempotent producer, one batch after the other, and a consumer in a group. */

import { type Consumer, Kafka, logLevel, type Producer } from "kafkajs";
import { SHORT_FETCH } from "../kafkajs-consumer.ts";
import { LONG_TIMEOUT_MS, until } from "../wait.ts";
import type { Acknowledged } from "./history.ts";
import type { Target } from "./load.ts";

const BATCH = 10;
const PAUSE_MS = 20;

/** Patient, as an application that rides out a failover is: by default kafkajs gives up after five tries. */
export function clientOf({ bootstrap }: Pick<Target, "bootstrap">, security = {}): Kafka {
  const retry = { initialRetryTime: 50, maxRetryTime: 500, retries: 200 };
  return new Kafka({ brokers: bootstrap.split(","), logLevel: logLevel.NOTHING, retry, ...security });
}

export class KafkajsProducer {
  readonly acknowledged: Acknowledged[] = [];
  private readonly producer: Producer;
  private readonly target: Target;
  private readonly name: string;
  private stopped = false;
  private done: Promise<void> = Promise.resolve();

  constructor(target: Target, name: string) {
    this.target = target;
    this.name = name;
    this.producer = clientOf(target).producer({ idempotent: true, maxInFlightRequests: 1 });
  }

  async start(): Promise<void> {
    await this.producer.connect();
    this.done = this.run();
  }

  /** Rejects where a batch was given up. */
  async stop(): Promise<void> {
    this.stopped = true;
    await this.done;
    await this.producer.disconnect();
  }

  private async run(): Promise<void> {
    const { topic, partitions } = this.target;
    for (let number = 0; !this.stopped;) {
      const partition = (number / BATCH) % partitions;
      const messages = Array.from({ length: BATCH }, () => ({ value: `${this.name}:${number++}`, partition }));
      const [answer] = await this.producer.send({ topic, acks: -1, messages });
      const atMs = Date.now();
      const base = Number(answer?.baseOffset);
      messages.forEach(({ value }, i) => void this.acknowledged.push({ partition, offset: base + i, value, atMs }));
      await Bun.sleep(PAUSE_MS);
    }
  }
}

/** kafkajs stops a consumer for good if every broker that it knows goes away during FindCoordinator. */
function foundNoCoordinator(error: unknown): boolean {
  return (
    error instanceof Error && (error.name === "KafkaJSGroupCoordinatorNotFound" || foundNoCoordinator(error.cause))
  );
}

export class KafkajsConsumer {
  readonly values = new Map<string, number>();
  private readonly consumer: Consumer;
  private readonly topic: string;
  private restarted: Promise<void> = Promise.resolve();
  private stopped = false;
  /** Why it has stopped for good. */
  failure: Error | null = null;

  constructor(target: Target, groupId: string, security = {}) {
    this.topic = target.topic;
    this.consumer = clientOf(target, security).consumer({
      groupId,
      sessionTimeout: 6_000,
      heartbeatInterval: 500,
      ...SHORT_FETCH,
    });
    this.consumer.on(this.consumer.events.CRASH, ({ payload: { error, restart } }) => {
      if (restart || this.stopped) return;
      const fail = (cause: Error): void => {
        this.failure = cause;
      };
      if (foundNoCoordinator(error)) this.restarted = this.restart().catch(fail);
      else fail(error);
    });
  }

  /** The only broker may close a connection again meanwhile. kafkajs's own restarts go on after such an error too. */
  private async restart(): Promise<void> {
    await this.start().catch((error) => (error.retriable && !this.stopped ? this.restart() : Promise.reject(error)));
  }

  async start(): Promise<void> {
    await this.consumer.connect();
    await this.consumer.subscribe({ topic: this.topic, fromBeginning: true });
    await this.consumer.run({
      eachMessage: async ({ message }) => {
        const value = String(message.value);
        this.values.set(value, (this.values.get(value) ?? 0) + 1);
      },
    });
  }

  /** Resolves when it has seen every one of them. Rejects if the consumer has stopped with an error. */
  async hasSeen(values: readonly string[]): Promise<void> {
    await until(
      () => {
        if (values.every((value) => this.values.has(value))) return true;
        if (this.failure !== null) throw this.failure;
        return false;
      },
      { intervalMs: 50, timeoutMs: LONG_TIMEOUT_MS },
    );
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await this.restarted;
    await this.consumer.disconnect();
  }
}
